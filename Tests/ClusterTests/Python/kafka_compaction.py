"""A compacted topic equals a map.

    kafka_compaction.py KEYS FIRST END     makes the writes with these numbers, then reads "prices" through Kafka and gRPC
"""

import json
import sys

import kafka
from confluent_kafka import Producer

from kafka_support import TIMEOUT, logctl, python_consumer, read, settings

KEYS, FIRST, END = map(int, sys.argv[1:])
PARTITIONS = 2


def change(number):
    """Low keys are written often and high ones seldom, so that every batch has survivors. Every seventh write deletes."""
    mixed = number * 0x9E3779B97F4A7C15 % 2**64
    key = mixed % KEYS if number % 50 == 0 else (mixed >> 20) % (KEYS // 2)
    return f"k{key}", None if number % 7 == 0 else f"{number:040}"


def as_map(changes):
    return {key: value for key, value in dict(changes).items() if value is not None}


def text(data):
    return None if data is None else data.decode()


def write():
    errors = []
    for part, codec in enumerate(["none", "lz4"]):
        producer = Producer(settings(enable_idempotence=True, compression_type=codec, batch_size=16384),
                            on_delivery=lambda error, _: error and errors.append(error))
        for number in range(FIRST + (END - FIRST) * part // 2, FIRST + (END - FIRST) * (part + 1) // 2):
            key, value = change(number)
            producer.produce("prices", value, key)
            if number % 20_000 == 0:
                producer.flush(TIMEOUT)
        assert producer.flush(TIMEOUT) == 0 and not errors, errors[:3]


def read_with_kafka_python():
    consumer, places = python_consumer(), [kafka.TopicPartition("prices", p) for p in range(PARTITIONS)]
    consumer.assign(places)
    consumer.seek_to_beginning()
    ends = consumer.end_offsets(places)
    while any(consumer.position(place) < ends[place] for place in places):
        for messages in consumer.poll(100).values():
            yield from ((text(m.key), text(m.value)) for m in messages)
    consumer.close()


if __name__ == "__main__":
    write()
    by_kafka = [(text(m.key()), text(m.value())) for messages in read("prices", PARTITIONS, check_crcs=True) for m in messages]
    by_grpc = map(json.loads, logctl("consume", "--topic", "prices", "--format", "json").splitlines())
    expected = as_map(map(change, range(END)))
    assert as_map(by_kafka) == expected, "librdkafka reads another map"
    assert as_map((record["key"], record.get("value")) for record in by_grpc) == expected, "gRPC reads another map"
    assert as_map(read_with_kafka_python()) == expected, "kafka-python reads another map"
    print(len(by_kafka) - len(expected))
