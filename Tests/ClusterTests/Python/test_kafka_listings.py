"""The epochs that ListOffsets gives, the topics that Kafka's clients find, and the names that they cannot use."""

import pytest
from kafka.record.memory_records import MemoryRecords

from kafka_cases import TIME, batch
from kafka_wire import Connection
from programs import PROGRAMS
from queue_clients import Node, Refused

LATEST, EARLIEST, NEWEST, EARLIEST_LOCAL = -1, -2, -3, -4
UNKNOWN_TOPIC, INVALID_TOPIC = 3, 17


@pytest.fixture
def node():
    with Node(PROGRAMS, "--kafka-auto-create=1") as started:
        started.await_ready()
        yield started


def ask(node, *request, **fields):
    return Connection(node.host, node.ports["kafka"]).ask(*request, **fields)


def produce(node, topic, time=TIME):
    answer = ask(node, "Produce", 9, name=topic, acks=-1, records=batch([time], key=None))
    return answer.responses[0].partition_responses[0].error_code


def test_an_offset_is_listed_with_the_epoch_of_its_record(node):
    def listed(topic, time):
        found = ask(node, "ListOffsets", 8, name=topic, timestamp=time).topics[0].partitions[0]
        return found.offset, found.leader_epoch

    def fetched_epoch(topic, offset):
        answer = ask(node, "Fetch", 11, topic=topic, fetch_offset=offset, partition_max_bytes=1, max_bytes=1)
        return MemoryRecords(answer.responses[0].partitions[0].records).next_batch().leader_epoch

    node.logctl("topics", "create", "orders")
    node.logctl("topics", "create", "empty")
    for time in (TIME, TIME + 10):
        assert [produce(node, topic, time) for topic in ("orders", "log")] == [0, 0]
        node.stop()
        node.start()
        node.await_ready()
    first, second = (fetched_epoch("orders", offset) for offset in (0, 1))
    today = ask(node, "Metadata", 9, name="orders").topics[0].partitions[0].leader_epoch
    assert first < second < today
    expected = {
        EARLIEST: (0, first),
        EARLIEST_LOCAL: (0, first),
        TIME: (0, first),
        TIME + 1: (1, second),
        NEWEST: (1, second),
        LATEST: (2, today),
        TIME + 11: (-1, -1),
    }
    assert {time: listed("orders", time) for time in expected} == expected
    assert [listed("log", time) for time in (EARLIEST, TIME)] == [(0, first)] * 2
    assert listed("empty", EARLIEST) == (0, today)
    # Java validates a position that it has found in this way. An end before it would mean that records were lost.
    end = ask(node, "OffsetForLeaderEpoch", 4, topic="orders", leader_epoch=first).topics[0].partitions[0]
    assert (end.leader_epoch, end.end_offset) == (first, 1)
    for start, epoch in [(1, second), (2, today)]:
        ask(node, "DeleteRecords", 2, name="orders", offset=start)
        assert listed("orders", EARLIEST) == (start, epoch)


def test_topic_log_is_internal_until_it_has_had_a_record(node):
    def listings():
        answers = ask(node, "Metadata", 12, topics=None), ask(node, "DescribeTopicPartitions", 0, topics=[])
        return [{topic.name: topic.is_internal for topic in answer.topics} for answer in answers]

    node.logctl("topics", "create", "orders")
    assert listings() == [dict(log=True, orders=False)] * 2
    assert produce(node, "log") == 0
    assert listings() == [dict(log=False, orders=False)] * 2


def test_nobody_creates_or_writes_kafkas_internal_topics(node):
    for name, refusal in [
        ("__consumer_offsets", INVALID_TOPIC),
        ("__transaction_state", INVALID_TOPIC),
        ("__share_group_state", INVALID_TOPIC),
        ("__cluster_metadata", UNKNOWN_TOPIC),
    ]:
        assert ask(node, "Metadata", 12, name=name, allow_auto_topic_creation=True).topics[0].error_code == refusal
        assert produce(node, name) == refusal
        with pytest.raises(Refused, match="INVALID_TOPIC.*internal topic"):
            node.admin("Topics/CreateTopic", name=name)
        assert (
            ask(node, "Metadata", 12, name=name, allow_auto_topic_creation=False).topics[0].error_code == UNKNOWN_TOPIC
        )
    node.logctl("topics", "create", "__debezium-heartbeat")
    assert produce(node, "__debezium-heartbeat") == 0
    node.logctl("topics", "delete", "__debezium-heartbeat", "--yes")
    with pytest.raises(Exception, match="internal topic"):
        node.logctl("topics", "undelete", "__debezium-heartbeat", "--as=__consumer_offsets")
