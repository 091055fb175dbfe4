"""A consumer without a rack gets its records from a follower only if the nodes are told so."""

import json

from confluent_kafka import Consumer, TopicPartition

from kafka_cluster import ClusterCase
from kafka_support import HOSTS, TIMEOUT, eventually, new_topic, settings, unique, write
from kafka_wire import Connection


class ByDefault(ClusterCase):
    source = "leader"

    def test_a_consumer_without_a_rack_reads_from_the_expected_member(self):
        topic, statistics, values = new_topic(), [], []
        write(topic, ["first"])
        leader = Connection(HOSTS[0]).ask("FindCoordinator", 0, key="g").host
        consumer = Consumer(settings(group_id=unique(), statistics_interval_ms=50), stats_cb=statistics.append)
        self.addCleanup(consumer.close)
        consumer.assign([TopicPartition(topic, 0, 0)])

        def is_as_expected():
            """A follower is chosen only once the leader knows that it has the records, and its address."""
            if message := consumer.poll(0.1):
                values.append(message.value())
            brokers = json.loads(statistics[-1])["brokers"].values() if statistics else []
            sources = {"leader" if broker["nodename"].split(":")[0] == leader else "follower" for broker in brokers if broker["toppars"]}
            return values == [b"first"] and sources == {self.source}

        eventually(f"it reads from the {self.source}", is_as_expected)
        write(topic, ["second"])
        assert consumer.poll(TIMEOUT).value() == b"second"


class WithFollowerReads(ByDefault):
    flags = (*ByDefault.flags, "--kafka-follower-reads=true")
    source = "follower"
