"""Compares three nodes with three of Apache Kafka's brokers, as a client with an unknown name sees them.

kafka_cluster_answers.txt has what Kafka 4.3 answered. With KAFKA_HOME, brokers are started and asked too, and RECORD=1
writes the file anew."""

import json
import os
import pathlib
import socket
import time

import pytest
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import NewTopic
from kafka.record.memory_records import MemoryRecords

from cluster import TIMEOUT, eventually
from kafka_wire import Connection
from mirror_clusters import Kafka, ProgLog, Site, results

RECORDING = pathlib.Path(__file__).with_name("kafka_cluster_answers.txt")
# Kafka 4 serves no Fetch before 4.
FETCH_VERSIONS = range(4, 17)
METADATA_VERSIONS = range(13)
GAPS = ["compacted", "aborted", "mirrored", "trimmed"]
COMPACTION = {
    "cleanup.policy": "compact",
    "segment.ms": "1",
    "min.cleanable.dirty.ratio": "0",
    "delete.retention.ms": "1",
}
RESTARTS = 3


def connect(port):
    connection = Connection("127.0.0.1", port, client_id="billing")
    connection.ask("ApiVersions", 3, client_software_name="next-year", client_software_version="1.0")
    return connection


def ports_of(cluster):
    return [int(address.rpartition(":")[2]) for address in cluster.brokers.split(",")]


class Reader:
    """Reads partition 0 of a topic from its leader, by the rules of Kafka's consumer with read_committed."""

    def __init__(self, cluster, topic):
        self.topic = topic
        self.start = cluster.starts([(topic, 0)])[topic, 0]
        self.end = cluster.ends([(topic, 0)])[topic, 0]
        metadata = connect(ports_of(cluster)[0]).ask("Metadata", 12, name=topic)
        self.id = metadata.topics[0].topic_id
        leader = metadata.topics[0].partitions[0].leader_id
        self.connection = connect(next(broker.port for broker in metadata.brokers if broker.node_id == leader))

    def fetch(self, version, offset, limit, wait=0):
        asked = {"topic": self.topic, "topic_id": self.id, "fetch_offset": offset, "partition_max_bytes": limit}
        answer = self.connection.ask(
            "Fetch", version, **asked, isolation_level=1, max_wait_ms=wait, min_bytes=1, forgotten_topics_data=[]
        )
        result = answer.responses[0].partitions[0]
        assert result.error_code == 0, result
        records = MemoryRecords(bytes(result.records or b""))
        return list(iter(records.next_batch, None)), result.aborted_transactions or []

    def read(self, version, position, limit):
        seen = {"values": [], "empty batches": 0, "markers": 0}
        while position < self.end:
            before = position
            batches, aborts = self.fetch(version, position, limit)
            aborted = set()
            for batch in batches:
                assert batch.validate_crc()
                aborted |= {abort.producer_id for abort in aborts if abort.first_offset < batch.next_offset}
                aborts = [abort for abort in aborts if abort.first_offset >= batch.next_offset]
                records = list(batch)
                seen["empty batches"] += not records
                records = [record for record in records if record.offset >= position]
                if batch.is_control_batch:
                    seen["markers"] += len(records)
                    aborted.discard(batch.producer_id)
                elif batch.producer_id not in aborted:
                    seen["values"] += [record.value.decode() for record in records if record.value]
                position = max(position, batch.next_offset)
            if position == before:
                break
        return seen | {"reaches the end": position == self.end}


def write_transactions(cluster, topic):
    cluster.create([NewTopic(topic, 1)])
    producer = Producer(cluster.settings(transactional_id=topic))
    producer.init_transactions(TIMEOUT)
    for value in ["first", "aborted", "aborted", "aborted", "second", "aborted"]:
        producer.begin_transaction()
        producer.produce(topic, value)
        assert producer.flush(TIMEOUT) == 0
        (producer.abort_transaction if value == "aborted" else producer.commit_transaction)(TIMEOUT)
    eventually("the last marker is written", lambda: cluster.ends([(topic, 0)])[topic, 0] == 12)


def make_gaps(cluster):
    """The topic "mirrored" is left to the caller."""
    cluster.create([NewTopic("compacted", 1, config=COMPACTION), NewTopic("trimmed", 1)])
    producer = Producer(cluster.settings(linger_ms=10))
    for key, value in [("a", "first"), *[("b", "replaced")] * 4, ("b", "second"), ("c", None)]:
        producer.produce("compacted", value, key)
        assert producer.flush(TIMEOUT) == 0
    for value in ["trimmed", "trimmed", "first", "second"]:
        producer.produce("trimmed", value)
    assert producer.flush(TIMEOUT) == 0
    results(cluster.admin.delete_records([TopicPartition("trimmed", 0, 2)], request_timeout=TIMEOUT))
    write_transactions(cluster, "aborted")
    reader = Reader(cluster, "compacted")
    eventually("compaction", lambda: reader.read(11, 0, 1 << 20)["values"] == ["first", "second"])


def answers_across_gaps(cluster):
    answers = {}
    for topic in GAPS:
        reader = Reader(cluster, topic)
        ways = {
            "at once": (reader.start, 1 << 20),
            "batch by batch": (reader.start, 1),
            "last offset": (reader.end - 1, 1),
        }
        for version in FETCH_VERSIONS:
            answers[f"Fetch {version}: {topic}"] = {way: reader.read(version, *how) for way, how in ways.items()}
    return answers


def describe_brokers(connection, names):
    """`names` has a word for each broker's ID."""

    def named(ids):
        return sorted(names[number] for number in ids or [])

    def partition_of(answer):
        partition = answer.topics[0].partitions[0]
        lists = ("replica_nodes", "isr_nodes", "offline_replicas")
        return {"error": partition.error_code, "leader": names.get(partition.leader_id)} | {
            name: named(getattr(partition, name)) for name in lists
        }

    answers = {}
    for version in METADATA_VERSIONS:
        answer = connection.ask("Metadata", version, name="trimmed")
        brokers = named(broker.node_id for broker in answer.brokers)
        answers[f"Metadata {version}: one down"] = {"brokers": brokers, **partition_of(answer)}
        for case, topics in [("no topics", []), ("all topics", None)] if version else []:
            answer = connection.ask("Metadata", version, topics=topics)
            answers[f"Metadata {version}: one down, {case}"] = named(broker.node_id for broker in answer.brokers)
    for version in range(3):
        brokers = connection.ask("DescribeCluster", version).brokers
        answers[f"DescribeCluster {version}: one down"] = named(broker.broker_id for broker in brokers)
    answer = connection.ask("DescribeTopicPartitions", 0, name="trimmed", cursor=None)
    answers["DescribeTopicPartitions 0: one down"] = partition_of(answer)
    return answers


def answers_with_one_down(cluster, nodes):
    ports = ports_of(cluster)
    metadata = connect(ports[0]).ask("Metadata", 12, name="trimmed")
    leader = metadata.topics[0].partitions[0].leader_id
    names = {broker.node_id: "down" if broker.node_id == leader else "up" for broker in metadata.brokers}
    port = next(broker.port for broker in metadata.brokers if broker.node_id == leader)
    node = nodes[ports.index(port)]
    survivors = set(ports) - {port}

    def settled(survivor):
        # A member closes connections while it has no leader.
        answers = describe_brokers(connect(survivor), names)
        partition = answers["Metadata 0: one down"]
        return partition["leader"] == "up" and "down" not in partition["isr_nodes"] and answers

    def first_brokers():
        socket.create_connection(("127.0.0.1", port)).close()
        answer = connect(port).ask("Metadata", 12, topics=[])
        return {broker.port for broker in answer.brokers}

    node.kill()
    closed = (AssertionError, ConnectionError)
    first, second = (eventually("a survivor leads", lambda at=at: settled(at), tolerating=closed) for at in survivors)
    assert first == second
    lists_survivors = []
    for _ in range(RESTARTS):
        node.kill()
        node.start()
        brokers = eventually("the member answers", first_brokers, every=0.001, tolerating=closed)
        lists_survivors.append(brokers >= survivors)
    return first | {"Metadata 12: a restarted member's first lists the others": lists_survivors}


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    def read():
        return {case: json.loads(text) for case, text in (line.split("\t") for line in RECORDING.open())}

    if not os.environ.get("KAFKA_HOME"):
        return read()
    with Site(tmp_path_factory.mktemp("kafka")) as site:
        cluster = Kafka(site, 3)
        make_gaps(cluster)
        write_transactions(cluster, "mirrored")
        live = answers_across_gaps(cluster) | answers_with_one_down(cluster, cluster.nodes)
    if os.environ.get("RECORD"):
        RECORDING.write_text("".join(f"{case}\t{json.dumps(answer)}\n" for case, answer in live.items()))
    assert live == read(), "run again with RECORD=1"
    return live


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Site(tmp_path_factory.mktemp("proglog")) as site, Site(tmp_path_factory.mktemp("source")) as other:
        ours = ProgLog(site, 3, flags=["--retention-interval=100ms", "--election-timeout=2s"])
        for node in ours.nodes.values():
            eventually("all vote", lambda node=node: node.metric("proglog_raft_voters") == 3)
        make_gaps(ours)
        source = ProgLog(other, 1)
        write_transactions(source, "mirrored")
        copier = ours.copier("old", "--from", source.brokers, "--topics", "mirrored")
        eventually("the mirror has all", lambda: copier.check() or ours.ends([("mirrored", 0)])["mirrored", 0] == 12)
        copier.kill()
        reader = Reader(ours, "compacted")
        eventually("the last tombstone expires", lambda: reader.read(11, reader.end - 1, 1)["markers"])
        yield ours


def test_fetch_across_gaps(recorded, cluster):
    for case, ways in answers_across_gaps(cluster).items():
        version, topic = case.removeprefix("Fetch ").split(": ")
        for way, ours in ways.items():
            kafkas = recorded[case][way]
            # The one difference: a mirror has no markers, but from version 11 one stands at the end of a gap.
            if topic == "mirrored" or topic == "compacted" and int(version) >= 11:
                assert (ours["markers"] > 0) == (int(version) >= 11), (case, way)
                ours["markers"] = kafkas["markers"]
            assert ours == kafkas, (case, way)


@pytest.mark.parametrize("topic", ["compacted", "mirrored"])
def test_old_versions_pass_a_gap_and_wait_behind_the_last(cluster, topic):
    reader = Reader(cluster, topic)
    for version in 2, 3:
        batches, _ = reader.fetch(version, 1, 1)
        assert [record.value for batch in batches for record in batch] == [b"second"]
    for version in 2, 10:
        began = time.monotonic()
        reader.fetch(version, reader.end - 1, 1, wait=200)
        assert time.monotonic() - began >= 0.19


def test_a_broker_that_is_down_or_has_restarted(recorded, cluster):
    ours = answers_with_one_down(cluster, list(cluster.nodes.values()))
    kafkas = {case: answer for case, answer in recorded.items() if not case.startswith("Fetch")}
    # The one difference: in version 0, Kafka omits the replica and reports REPLICA_NOT_AVAILABLE.
    kafkas["Metadata 0: one down"] = kafkas["Metadata 1: one down"]
    assert ours == kafkas
