"""The loads of beside_kafka.py that go through Java's client or librdkafka.

A writer connects first, and then gives the function to measure. A reader is measured whole, with its connecting.
"""

import contextlib
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple, Protocol

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from cluster import TIMEOUT, eventually
from mirror_clusters import Cluster
from perf_clients import RECORD_BYTES, SOURCES

# Kafka's brokers would ask for the clients' metrics only if they had a plugin for them.
NO_TELEMETRY = {"enable.metrics.push": "false"}


def is_too_early(error: Exception) -> bool:
    """A broker of Kafka answers so for a new partition that another broker has heard of first."""
    return isinstance(error, KafkaException) and error.args[0].code() == KafkaError.UNKNOWN_LEADER_EPOCH


class Topic(NamedTuple):
    cluster: Cluster
    name: str
    partitions: int

    def ends(self) -> list[int]:
        partitions = [(self.name, index) for index in range(self.partitions)]
        ends = eventually("the leaders know the topic", lambda: self.cluster.ends(partitions), tolerating=is_too_early)
        return [ends[partition] for partition in partitions]


class Amount(NamedTuple):
    """The work that a load has done. Aborted records do not count."""

    records: int
    record_bytes: int
    transactions: int = 0


class Backlog(NamedTuple):
    """The records that a writer's last turn has added to a topic."""

    topic: Topic
    starts: list[int]
    ends: list[int]
    amount: Amount


Load = Callable[[], Amount]
Reader = Callable[[Backlog], Amount]


class Writer(Protocol):
    def connect(self, topic: Topic, scale: float, haste: int = 1) -> contextlib.AbstractContextManager[Load]:
        """`scale` multiplies the records. `haste` multiplies both the rate and the records of a paced writer."""


class JavaProcess:
    """Costs.java, which describes the commands. It starts with the first one, and again after a failure."""

    def __init__(self) -> None:
        self.process: subprocess.Popen[str] | None = None

    def run(self, *words: object) -> int:
        if self.process is None:
            # The second compiler would take a core from the servers for minutes.
            jvm = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xms1g", "-Dslf4j.internal.verbosity=ERROR"]
            command = ["java", *jvm, "-cp", f"{sys.prefix}/java/*", str(SOURCES / "Costs.java")]
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.process.stdin and self.process.stdout
        print(*words, file=self.process.stdin, flush=True)
        if answer := self.process.stdout.readline():
            return int(answer)
        self.stop()
        raise AssertionError(f"Java's client has failed in '{words[0]}'")

    def stop(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None


JAVA = JavaProcess()


def java_settings(topic: Topic, settings: Mapping[str, str]) -> list[str]:
    chosen = {"bootstrap.servers": topic.cluster.brokers, **NO_TELEMETRY, **settings}
    return [f"{name}={value}" for name, value in chosen.items()]


class JavaWriter(NamedTuple):
    records: int
    record_bytes: int = RECORD_BYTES
    # Records a second; 0: as fast as it can.
    rate: int = 0
    # The number of different keys; 0: records have none.
    keys: int = 0
    # These read the records as they come.
    consumers: int = 0
    # A transaction's records go to the partitions in turn.
    transaction_records: int = 0
    abort_every: int = 0
    settings: Mapping[str, str] = {}

    @contextlib.contextmanager
    def connect(self, topic: Topic, scale: float, haste: int = 1) -> Iterator[Load]:
        step = self.transaction_records or 1
        steps = max(1, round(self.records * scale * (haste if self.rate else 1) / step))
        transactional = {"transactional.id": topic.name} if self.transaction_records else {}

        def send() -> Amount:
            shape = self.record_bytes, self.rate * haste, self.keys, self.transaction_records, self.abort_every
            return Amount(JAVA.run("send", steps * step, *shape), self.record_bytes, steps if transactional else 0)

        JAVA.run("open", topic.name, self.consumers, *java_settings(topic, {**transactional, **self.settings}))
        yield send
        JAVA.run("close")


def read_spans(backlog: Backlog, spans: list[tuple[int, list[int]]], settings: Mapping[str, str] = {}) -> Amount:
    """Each span has a Java consumer's number of records, and its first offsets."""
    words = [f"{records}:{','.join(map(str, starts))}" for records, starts in spans]
    read = JAVA.run("read", backlog.topic.name, *words, *java_settings(backlog.topic, settings))
    assert read == sum(records for records, _ in spans), f"{read} records were read"
    return Amount(read, backlog.amount.record_bytes)


def read_with_java(backlog: Backlog, settings: Mapping[str, str] = {}) -> Amount:
    return read_spans(backlog, [(backlog.amount.records, backlog.starts)], settings)


def read_with_groups(backlog: Backlog, groups: int) -> Amount:
    """They catch up at the same time. Their lags rise in even steps, up to the whole backlog."""
    spans = []
    for group in range(1, groups + 1):
        offsets = zip(backlog.starts, backlog.ends, strict=True)
        starts = [end - (end - start) * group // groups for start, end in offsets]
        spans.append((sum(backlog.ends) - sum(starts), starts))
    return read_spans(backlog, spans)


class LibrdkafkaWriter(NamedTuple):
    """Writes records of 1 KiB, each with a key of its own."""

    records: int

    @contextlib.contextmanager
    def connect(self, topic: Topic, scale: float, haste: int = 1) -> Iterator[Load]:
        # It stays at half of the queue's default size, so that no record is refused.
        most_queued, checked_every = 50_000, 1000
        records = max(1, round(self.records * scale))
        value = os.urandom(RECORD_BYTES)
        failures: list[object] = []
        reports = {"delivery.report.only.error": True, "on_delivery": lambda error, _: failures.append(error)}
        producer = Producer({**topic.cluster.settings(), **NO_TELEMETRY, **reports})
        producer.list_topics(topic.name, TIMEOUT)

        def send() -> Amount:
            for number in range(records):
                producer.produce(topic.name, value, str(number))
                while number % checked_every == 0 and len(producer) > most_queued:
                    producer.poll(0.01)
            assert producer.flush(TIMEOUT) == 0 and not failures, failures[:1]
            return Amount(records, RECORD_BYTES)

        yield send


def read_with_librdkafka(backlog: Backlog) -> Amount:
    topic, left, at_once = backlog.topic, backlog.amount.records, 5000
    # By default it pauses for a second whenever its queue has been full.
    settings = topic.cluster.settings(group_id=topic.name, enable_auto_commit=False, fetch_queue_backoff_ms=10)
    deadline = time.monotonic() + TIMEOUT
    with contextlib.closing(Consumer({**settings, **NO_TELEMETRY})) as consumer:
        consumer.assign([TopicPartition(topic.name, index, start) for index, start in enumerate(backlog.starts)])
        while left > 0:
            assert time.monotonic() < deadline, f"{left} records are missing"
            left -= sum(message.error() is None for message in consumer.consume(min(left, at_once), 1))
    return backlog.amount
