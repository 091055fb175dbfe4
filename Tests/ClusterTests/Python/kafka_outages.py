"""Clients while members are down or cut off. The test that runs this causes each fault that it prints, and then sends SIGUSR1."""

import asyncio
import concurrent.futures
import faulthandler
import json
import os
import signal
import time
import unittest
import urllib.request

import aiokafka
from confluent_kafka import Consumer, Producer, TopicPartition

from kafka_probe import error_codes as codes_in
from kafka_support import BROKERS, HOSTS, TIMEOUT, eventually, logctl, new_topic, run, settings, unique, values, write
from kafka_wire import Connection

PRODUCERS = 8
JAVA = dict(client_software_name="apache-kafka-java", client_software_version="1")


def fault(kind, host):
    print("fault", kind, host, flush=True)
    signal.sigwait({signal.SIGUSR1})


def asks(connection, api, version, **given):
    """False: the connection was closed."""
    try:
        connection.send(api, version, **given)
    except ConnectionError:
        return False
    return connection.frame() is not None


def answers(host, api, version, **given):
    return asks(Connection(host), api, version, **given)


def named(host):
    """A connection of librdkafka, which is sent away by a member without a leader."""
    connection = Connection(host)
    connection.ask("ApiVersions", 3, client_software_name="librdkafka", client_software_version="1")
    return connection


def serves(host):
    connection = Connection(host)
    return asks(connection, "ApiVersions", 3, **JAVA) and asks(connection, "Metadata", 1)


def error_codes(host, api, version, **given):
    return codes_in(Connection(host).ask(api, version, **given).to_dict(json=False)) - {0}


def roles():
    """The leader's host, and those of the followers, once each of them knows all."""
    for host in HOSTS:
        eventually(f"{host} serves", lambda: serves(host) and brokers(host, "apache-kafka-java") == set(HOSTS))
    leader = Connection(HOSTS[0]).ask("FindCoordinator", 0, key="g").host
    return leader, [host for host in HOSTS if host != leader]


def brokers(host, software, topics=[]):
    connection = Connection(host)
    connection.ask("ApiVersions", 3, client_software_name=software, client_software_version="1")
    return {broker.host for broker in connection.ask("Metadata", 12, topics=topics).brokers}


class MembersDown(unittest.TestCase):
    def test_one_after_the_other(self):
        topic, (first, rest) = new_topic(), roles()
        connections = [named(host) for host in rest]
        fault("kill", first)
        # librdkafka 2.4 never recovers from "no leader" with the new epoch, nor any version from a third "no coordinator".
        deadline, leader = time.monotonic() + TIMEOUT, first
        while leader == first:
            self.assertLess(time.monotonic(), deadline)
            try:
                connections = connections or [named(host) for host in rest]
                partition = connections[0].ask("Metadata", 12, name=topic).topics[0].partitions[0]
                coordinator = connections[1].ask("FindCoordinator", 0, key="g")
            except (AssertionError, ConnectionError):
                # A slow election looks like a lost quorum.
                connections = None
                continue
            self.assertEqual((partition.error_code, coordinator.error_code), (0, 0))
            leader = coordinator.host

        for host in rest:
            eventually("Java is not sent to the dead member", lambda: brokers(host, "apache-kafka-java") == set(rest))
            self.assertEqual({broker.host for broker in Connection(host).ask("DescribeCluster", 1).brokers}, set(rest))
            members = Connection(host).ask("DescribeCluster", 2, include_fenced_brokers=True).brokers
            self.assertEqual({broker.host: broker.is_fenced for broker in members}, {member: member == first for member in HOSTS})
            partition = Connection(host).ask("DescribeTopicPartitions", 0, name="log").topics[0].partitions[0]
            self.assertEqual(partition.offline_replicas, [broker.broker_id for broker in members if broker.is_fenced])
            self.assertEqual(brokers(host, "librdkafka"), set(rest))
            self.assertEqual(brokers(host, "librdkafka", topics=None), set(HOSTS))
            self.assertEqual(brokers(host, "apache-kafka-java", topics=None), set(rest if host == leader else HOSTS))

        idle = named(leader)
        nameless = Connection(leader)
        fault("kill", next(host for host in rest if host != leader))
        self.assertIsNone(idle.frame())
        self.assertEqual(nameless.ask("FindCoordinator", 1, key="g").error_code, 15)
        # The leader may not have stepped down yet.
        eventually("no leader is named", lambda: error_codes(leader, "Metadata", 5, name=topic) == {5})
        for api, version, given, code in [
                ("Fetch", 11, dict(topic=topic), 6), ("ListOffsets", 2, dict(name=topic), 6), ("ListGroups", 2, {}, 15),
                ("Heartbeat", 1, dict(group_id="g"), 16), ("EndTxn", 1, dict(transactional_id="t"), 16)]:
            self.assertEqual(error_codes(leader, api, version, **given), {code}, api)
        self.assertFalse(answers(leader, "Metadata", 5, topics=None))
        self.assertFalse(answers(leader, "DescribeConfigs", 1))
        self.assertFalse(answers(leader, "ApiVersions", 3, client_software_name="librdkafka", client_software_version="1"))
        metrics = urllib.request.urlopen(f"http://{leader}:8402/metrics").read().decode()
        self.assertIn('proglog_kafka_refusals_total{reason="no_quorum"}', metrics)
        fault("restart", first)
        write(topic, ["again"])


class Leaderless(unittest.TestCase):
    def check_who_stays(self, host, topic):
        default, renamed, consumer, insisting = Connection(host, client_id="aiokafka-producer-1"), *(Connection(host) for _ in range(3))
        for connection in (default, renamed, consumer):
            connection.ask("Metadata", 1, name=topic)
        eventually("a client that insists is sent away", lambda: not asks(insisting, "Metadata", 1))
        # The others began to ask before it, so their time is over too.
        for connection, key_type in [(renamed, 1), (consumer, 0)]:
            connection.socket.sendall(connection.encode("Metadata", 1, name=topic) + connection.encode("FindCoordinator", 1, key="k", key_type=key_type))
        renamed.receive("Metadata", 1)
        self.assertEqual(renamed.receive("FindCoordinator", 1).error_code, 15)
        self.assertIsNone(consumer.frame())
        default.ask("Metadata", 1, name=topic)

    def test_transactions_of_aiokafka_outlast_a_lost_quorum(self):
        topic = new_topic()

        def interrupt():
            leader, (paused, sound) = roles()
            fault("pause", paused)
            fault("kill", leader)
            eventually("Java is sent away", lambda: not serves(sound))
            return paused, sound

        def lookups(host):
            lines = urllib.request.urlopen(f"http://{host}:8402/metrics").read().decode().splitlines()
            return sum(float(line.split()[1]) for line in lines if line.startswith('proglog_kafka_requests_total{api="FindCoordinator"}'))

        def look_up_at(host, producer):
            node = next(broker.nodeId for broker in producer.client.cluster.brokers() if broker.host == host)
            producer.client.get_random_node = lambda: node
            producer._sender._coordinators.clear()

        def resume(paused, sound, before):
            eventually("some ask the sound member for their coordinator", lambda: lookups(sound) >= before + 3)
            self.check_who_stays(sound, topic)
            fault("resume", paused)

        async def transact(producer, value):
            # After a failed check, `async with` would wait for its abort for ever.
            await producer.begin_transaction()
            # aiokafka commits even if a record has expired, and only the record's future says so.
            await producer.send_and_wait(topic, value.encode())
            await producer.commit_transaction()

        async def scenario():
            # A record expires when it has had no leader for the request timeout.
            timeouts = dict.fromkeys(["request_timeout_ms", "transaction_timeout_ms"], 3 * TIMEOUT * 1000)
            producers = [aiokafka.AIOKafkaProducer(bootstrap_servers=BROKERS, transactional_id=unique(), **timeouts) for _ in range(3 * PRODUCERS)]
            for producer in producers:
                await producer.start()
                await transact(producer, "before")
                # Or it would do nothing else while it dials the paused member.
                for broker in producer.client.cluster.brokers():
                    await producer.client.ready(broker.nodeId)
            paused, sound = await asyncio.to_thread(interrupt)
            # The others ask a random member, and all of them may wait for the paused one.
            for producer in producers[:PRODUCERS]:
                look_up_at(sound, producer)
            before = lookups(sound)
            outcomes = asyncio.gather(*(transact(producer, "after") for producer in producers), return_exceptions=True)
            await asyncio.to_thread(resume, paused, sound, before)
            errors = {repr(error.__cause__ or error) for error in await asyncio.wait_for(outcomes, TIMEOUT) if error}
            self.assertFalse(errors)
            await asyncio.gather(*(producer.stop() for producer in producers))

        asyncio.run(scenario())
        self.assertEqual(values(topic), ["before"] * 3 * PRODUCERS + ["after"] * 3 * PRODUCERS)


class Removal(unittest.TestCase):
    def test_transactions_of_librdkafka_outlast_their_former_coordinator(self):
        topic, (former, rest) = new_topic(), roles()
        group = Consumer(settings(group_id=topic)).consumer_group_metadata()
        producers = [Producer(settings(transactional_id=unique())) for _ in range(PRODUCERS)]

        def transact(producer, with_offsets=True):
            producer.begin_transaction()
            producer.produce(topic, "x")
            self.assertEqual(producer.flush(TIMEOUT), 0)
            if with_offsets:
                producer.send_offsets_to_transaction([TopicPartition(topic, 0, 1)], group, TIMEOUT)
            producer.commit_transaction(TIMEOUT)

        def knows_only_the_rest(producer):
            return {broker.host for broker in producer.list_topics(topic, TIMEOUT).brokers.values()} == set(rest)

        # When librdkafka hangs here, it ignores the timeout of the call.
        faulthandler.dump_traceback_later(TIMEOUT, exit=True)
        self.addCleanup(faulthandler.cancel_dump_traceback_later)
        with concurrent.futures.ThreadPoolExecutor(PRODUCERS) as threads:
            list(threads.map(lambda producer: producer.init_transactions(TIMEOUT), producers))
            list(threads.map(transact, producers))
            members = map(json.loads, logctl("members", "--format", "json").splitlines())
            name = next(member["name"] for member in members if member["address"].startswith(former + ":"))
            logctl("cluster", "remove", name)
            for producer in producers:
                eventually("the producer retires the former leader", lambda: knows_only_the_rest(producer))
            # Any connection that opens or closes would end the hang, so they settle first.
            list(threads.map(lambda producer: transact(producer, with_offsets=False), producers))
            list(threads.map(transact, producers))


class Paused(unittest.TestCase):
    def test_logctl_does_not_wait_for_a_paused_leader(self):
        leader, rest = roles()
        fault("pause", leader)
        self.addCleanup(fault, "resume", leader)
        addresses = ",".join(f"{host}:8400" for host in [leader, *rest])
        for command in (["groups", "list"], ["topics", "create", unique()], ["topics", "list"], ["members"]):
            began = time.monotonic()
            run(os.environ["LOGCTL"], *command, "--addr", addresses, "--timeout", str(2 * TIMEOUT))
            self.assertLess(time.monotonic() - began, TIMEOUT, command)


class CutOff(unittest.TestCase):
    """The cut lasts until the clients have gone on."""

    def test_transactions_leave_the_leader(self):
        topic, (leader, _) = new_topic(), roles()
        group = Consumer(settings(group_id=topic)).consumer_group_metadata()

        def begin(number):
            producer = Producer(settings(bootstrap_servers=leader, transactional_id=f"{topic}-{number}"))
            producer.init_transactions(TIMEOUT)
            producer.begin_transaction()
            producer.produce(topic, "before")
            self.assertEqual(producer.flush(TIMEOUT), 0)
            return producer

        def commit(producer):
            producer.send_offsets_to_transaction([TopicPartition(topic, 0, 1)], group, TIMEOUT)
            producer.produce(topic, "after")
            producer.commit_transaction(TIMEOUT)

        # Several, because one that happens to be connected to a follower finds its way in any case.
        with concurrent.futures.ThreadPoolExecutor(PRODUCERS) as threads:
            producers = list(threads.map(begin, range(PRODUCERS)))
            fault("cut", leader)
            self.addCleanup(fault, "heal", leader)
            # When librdkafka hangs here, it ignores the timeout of the call.
            faulthandler.dump_traceback_later(TIMEOUT, exit=True)
            self.addCleanup(faulthandler.cancel_dump_traceback_later)
            list(threads.map(commit, producers))

    def test_a_reader_leaves_the_follower(self):
        topic, (leader, followers) = new_topic(), roles()
        write(topic, ["before"])
        statistics = []
        consumer = Consumer(settings(group_id=unique(), client_rack="elsewhere", statistics_interval_ms=50), stats_cb=statistics.append)
        self.addCleanup(consumer.close)
        consumer.assign([TopicPartition(topic, 0, 0)])
        self.assertEqual(consumer.poll(TIMEOUT).value(), b"before")

        def source():
            consumer.poll(0.1)
            known = json.loads(statistics[-1])["brokers"].values() if statistics else []
            return next((host for broker in known if broker["toppars"] and (host := broker["nodename"].split(":")[0]) in followers), None)

        follower = eventually("it reads from a follower", source)
        fault("cut", follower)
        self.addCleanup(fault, "heal", follower)
        write(topic, ["after"], bootstrap_servers=leader)
        # Any reader that waits for records is sent on after 15 seconds without a leader.
        self.assertEqual(consumer.poll(10).value(), b"after")


if __name__ == "__main__":
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
    unittest.main()
