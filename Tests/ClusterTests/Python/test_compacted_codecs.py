"""Compaction of compressed topics by a real node, as Kafka's clients see it."""

import json
import pathlib
import random

import confluent_kafka
import kafka
import pytest

from cluster import TIMEOUT, eventually
from programs import PROGRAMS
from queue_clients import Node

CODECS = ["gzip", "snappy", "lz4", "zstd"]
RECORDS = 2000


def produce_changelog(address, topic, codec):
    """Every fiftieth record updates a key. Returns the newest value of each key."""
    producer = confluent_kafka.Producer({"bootstrap.servers": address, "compression.type": codec, "linger.ms": 100})
    dice = random.Random(1)
    table = {}
    for number in range(RECORDS):
        key = b"%d" % (dice.randrange(number) if number % 50 == 49 else number)
        table[key] = json.dumps([{"order": number, "state": "open", "currency": "EUR"}] * 4).encode()
        producer.produce(topic, table[key], key)
    assert producer.flush(TIMEOUT) == 0
    return table


def read_with_librdkafka(address, topic):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": address, "group.id": "reader", "check.crcs": True})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, confluent_kafka.OFFSET_BEGINNING)])
    records = []

    def has_all():
        records.extend(consumer.consume(RECORDS, 0.05))
        return records and records[-1].offset() == RECORDS - 1

    eventually("librdkafka reads the topic", has_all, every=0)
    consumer.close()
    return [(record.key(), record.value()) for record in records]


def read_with_kafka_python(address, topic):
    consumer = kafka.KafkaConsumer(
        bootstrap_servers=address, auto_offset_reset="earliest", consumer_timeout_ms=TIMEOUT * 1000
    )
    consumer.assign([kafka.TopicPartition(topic, 0)])
    records = []
    for record in consumer:
        records.append((record.key, record.value))
        if record.offset == RECORDS - 1:
            break
    consumer.close()
    return records


@pytest.fixture
def node():
    with Node(PROGRAMS, "--retention-interval=100ms") as started:
        yield started


def test_a_short_segment_time_compacts_each_codec_without_growth(node):
    address = node.addresses["kafka_addr"]
    tables = {}
    for codec in CODECS:
        node.logctl("topics", "create", codec, "--cleanup=compact", "--config=segment.ms=100")
        tables[codec] = produce_changelog(address, codec, codec)
    for codec, table in tables.items():
        eventually(f"{codec} is compacted", lambda: len(read_with_librdkafka(address, codec)) == len(table))  # noqa: B023
        assert sorted(read_with_librdkafka(address, codec)) == sorted(table.items())
        assert sorted(read_with_kafka_python(address, codec)) == sorted(table.items())
    merged_bytes = sum(path.stat().st_size for path in pathlib.Path(node.folder.name).glob("data/*.merged"))
    assert 0 < merged_bytes < sum(len(value) for table in tables.values() for value in table.values()) / 4
