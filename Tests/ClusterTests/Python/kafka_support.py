"""What the tests of Kafka's clients share. LOGCTL in the environment names the program.

A script finds its cluster in the variable BROKERS. Under pytest, `ClusterCase` of kafka_cluster.py fills HOSTS instead."""

import os
import subprocess
import uuid

import confluent_kafka
import kafka
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import TIMEOUT, eventually  # noqa: F401

BROKERS = os.environ.get("BROKERS", "")
HOSTS = [broker.split(":")[0] for broker in BROKERS.split(",") if broker]
CODECS = ["gzip", "snappy", "lz4", "zstd"]


def bootstrap_servers():
    return BROKERS or ",".join(f"{host}:9092" for host in HOSTS)


def settings(**more):
    return {"bootstrap.servers": bootstrap_servers(), "log_level": 0, **{name.replace("_", "."): value for name, value in more.items()}}


def python_consumer(*topics, **more):
    """A consumer of kafka-python. Its 3.0 forgets to ask about a topic that is named while its first request for metadata is under
    way, whatever the broker, and would then wait five minutes for the next one."""
    return kafka.KafkaConsumer(*topics, **{"bootstrap_servers": bootstrap_servers(), "metadata_max_age_ms": 1000, **more})


def unique(prefix="t"):
    return f"{prefix}-{uuid.uuid4().hex[:8]}"


def only(futures):
    (future,) = futures.values()
    return future.result(TIMEOUT)


def new_topic(partitions=1, name=None):
    name, admin = name or unique(), AdminClient(settings())
    only(admin.create_topics([NewTopic(name, partitions)]))
    return name


def write(topic, values, **more):
    errors, producer = [], confluent_kafka.Producer(settings(**more))
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: error and errors.append(error))
    assert producer.flush(TIMEOUT) == 0
    if errors:
        raise confluent_kafka.KafkaException(errors[0])


def read(topic, partitions=1, **more):
    """All messages that a topic has now, by partition."""
    consumer = confluent_kafka.Consumer(
        settings(group_id=topic, enable_auto_commit=False, enable_partition_eof=True, fetch_wait_max_ms=10, **more))
    consumer.assign([confluent_kafka.TopicPartition(topic, number, confluent_kafka.OFFSET_BEGINNING) for number in range(partitions)])
    messages, ended = [[] for _ in range(partitions)], set()
    try:
        while len(ended) < partitions:
            message = consumer.poll(TIMEOUT)
            assert message is not None, f"the end of {topic} was not reached"
            if not message.error():
                messages[message.partition()].append(message)
            elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                ended.add(message.partition())
            else:
                raise confluent_kafka.KafkaException(message.error())
    finally:
        consumer.close()
    return messages


def values(topic, **more):
    return [message.value().decode() for message in read(topic, **more)[0]]


def run(*command, **options):
    """What a program prints; an AssertionError with its errors if it fails."""
    result = subprocess.run(command, capture_output=True, text=True, timeout=5 * TIMEOUT, **options)
    assert result.returncode == 0, result.stdout[-2000:] + result.stderr[-4000:]
    return result.stdout


def logctl(*arguments):
    return run(os.environ["LOGCTL"], *arguments, "--timeout", str(TIMEOUT), "--addr", ",".join(f"{host}:8400" for host in HOSTS))
