"""Consumer groups of librdkafka at their limits, on one node whose limits name the teams shop.* and bank.*."""

import urllib.request
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from kafka_cluster import ClusterCase
from kafka_support import HOSTS, TIMEOUT, eventually, logctl, new_topic, settings, unique


def metrics():
    return urllib.request.urlopen(f"http://{HOSTS[0]}:8402/metrics").read().decode()


class Member:
    """A consumer that counts its rebalances."""

    def __init__(self, group, topics, **more):
        self.rebalances, self.errors = 0, []
        self.consumer = Consumer(settings(group_id=group, **more))
        self.consumer.subscribe(topics, on_assign=self.count)

    def count(self, *_):
        self.rebalances += 1

    def partitions(self):
        if (message := self.consumer.poll(0)) and message.error():
            self.errors.append(message.error().code())
        return {(found.topic, found.partition) for found in self.consumer.assignment()}


def settle(members, each):
    """The partitions of the members, once they all have so many."""
    def attempt():
        found = [member.partitions() for member in members]
        return all(len(partitions) == each for partitions in found) and found
    return eventually(f"each member has {each} partitions", attempt)


def close(members):
    with ThreadPoolExecutor(len(members)) as threads:
        list(threads.map(lambda member: member.consumer.close(), members))


class Groups(ClusterCase):
    size = 1
    files = {"limits-file": "topics: {shop.*: {}, bank.*: {}}"}

    def test_fifty_consumers_of_300_topics_form_a_group(self):
        admin, topics = AdminClient(settings()), [f"billing.invoices.europe.changelog.v2-{number:03}" for number in range(300)]
        for created in admin.create_topics([NewTopic(topic, 1) for topic in topics]).values():
            created.result(TIMEOUT)
        members = [Member("large", topics) for _ in range(50)]

        def is_formed():
            return sum([len(member.partitions()) for member in members]) == 300 and all(member.rebalances for member in members)
        eventually("all have their assignments", is_formed)
        self.assertEqual([error for member in members for error in member.errors], [])
        close(members)

    def test_static_members_restart_without_a_rebalance(self):
        group, topic = unique(), new_topic(4)

        def start(name):
            return Member(group, [topic], group_instance_id=name, partition_assignment_strategy="cooperative-sticky", heartbeat_interval_ms=100)
        # One after the other, so that the leader's metadata has the partitions that it owns.
        members = [start("0")]
        settle(members, 4)
        members.append(start("1"))
        assigned = settle(members, 2)
        for number in (0, 1):
            other = members[1 - number]
            before = other.rebalances
            members[number].consumer.close()
            members[number] = start(str(number))
            self.assertEqual((settle(members, 2), other.rebalances), (assigned, before))
        close(members)

    def test_a_team_that_fills_its_share_stops_no_other(self):
        """By its name it runs first, while no other group takes space."""
        logctl("cluster", "limits", "--group-bytes", "4MiB")
        topic = new_topic(390)

        def commit(group, partitions):
            consumer = Consumer(settings(group_id=group))
            try:
                consumer.commit(offsets=[TopicPartition(topic, number, 0, "m" * 4095) for number in partitions], asynchronous=False)
            finally:
                consumer.close()
        for number in range(3):
            commit(f"shop.{number}", range(200))
        self.assertRaisesRegex(KafkaException, "INVALID_COMMIT_OFFSET_SIZE", commit, "shop.3", range(200))
        # A group that exists may still grow, into the part of the share that new ones do not get.
        commit("shop.0", range(200, 390))
        refused = Member("shop.4", [topic])
        eventually("the consumer is told", lambda: refused.partitions() or KafkaError.GROUP_MAX_SIZE_REACHED in refused.errors)
        commit("bank.0", range(100))
        eventually("both teams are shown", lambda: 'proglog_groups_bytes{store="log",team="topics bank.*"}' in metrics())
        self.assertIn('proglog_groups_refused{reason="log_share",team="topics shop.*"} 1', metrics())
        self.assertIn('proglog_groups_share_bytes{store="log",team="topics shop.*"}', metrics())
        close([refused])
        for group in ("bank.0", "shop.0", "shop.1", "shop.2"):
            logctl("groups", "delete", group, "--yes")
        eventually("teams without groups are not shown", lambda: "proglog_groups_bytes{" not in metrics())
