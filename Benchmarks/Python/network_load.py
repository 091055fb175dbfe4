"""The load of NetworkBenchmark: librdkafka's clients at three nodes whose links have a limit or a delay.

The argument is a folder for the nodes' data. WORK is a regular expression that chooses works by name.
KAFKA_HOME and EARLIER_LOGD name the peers, and each gets its own rows. KAFKA_WARM_UP is in seconds.
"""

import contextlib
import functools
import itertools
import json
import os
import re
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Message, Producer, TopicPartition

from cluster import TIMEOUT
from network_kafka import KafkaRig
from network_rig import ProgLogRig, Rig, create, isolate, settings

LINK_BYTES_A_SECOND = 2_000_000
FAR_ROUND_TRIP_MILLISECONDS = 40
NEAR_ROUND_TRIP_MILLISECONDS = 2
PARTITIONS = 12
STREAM_PARTITIONS = 100
RECORD = os.urandom(1000)
# The producer stays this many records ahead of the slowest consumer, so that the rate is one that all can keep.
LEAD = 4000
WARM_UP_SECONDS = 20
MEASURED_SECONDS = 40
# Without a limit, no queue takes long to fill.
SHORT_WARM_UP_SECONDS = 2
SHORT_MEASURED_SECONDS = 8
KAFKA_WARM_UP_SECONDS = int(os.environ.get("KAFKA_WARM_UP") or 60)
POLL_SECONDS = 0.01
STARTS = 5
BACKLOG_BYTES = 100_000_000
BACKLOG_CONSUMERS = 6
STEADY_BYTES_A_SECOND = 500_000
# The values by name and unit.
Figures = dict[tuple[str, str], float]


def open_consumer(topic: str, partitions: int) -> contextlib.closing[Consumer]:
    consumer = Consumer(settings(group_id=topic, enable_auto_commit=False))
    consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING) for index in range(partitions)])
    return contextlib.closing(consumer)


@contextlib.contextmanager
def open_consumers(topic: str, count: int) -> Iterator[list[Consumer]]:
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(open_consumer(topic, PARTITIONS)) for _ in range(count)]


@contextlib.contextmanager
def open_producer(topic: str, partitions: int, **more: Any) -> Iterator[Producer]:
    """Creates the topic and writes to each partition, because Kafka makes their files after it has answered."""
    create({topic: partitions})
    producer = Producer(settings(enable_idempotence=True, **more))
    try:
        for index in range(partitions):
            producer.produce(topic, RECORD, partition=index, on_delivery=expect_success)
        assert producer.flush(TIMEOUT) == 0
        yield producer
    finally:
        producer.purge()
        producer.poll(0)


def expect_success(error: KafkaError | None, _: Message) -> None:
    assert error is None, error


def take_records(consumer: Consumer) -> int:
    return sum(not message.error() for message in consumer.consume(LEAD, 0))


def p99(values: list[float]) -> float:
    return statistics.quantiles(values, n=100, method="inclusive")[-1]


@contextlib.contextmanager
def open_flow(readers: int) -> Iterator[Callable[[float], float]]:
    """Yields a function that produces and consumes for some seconds, and returns the average consumer's bytes."""
    counts = [0] * readers
    produced = PARTITIONS

    def flow(seconds: float) -> float:
        nonlocal produced
        before = statistics.mean(counts)
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            while produced < min(counts) + LEAD:
                producer.produce("load", RECORD, partition=produced % PARTITIONS)
                produced += 1
            producer.poll(POLL_SECONDS)
            for number, consumer in enumerate(consumers):
                counts[number] += take_records(consumer)
        return (statistics.mean(counts) - before) * len(RECORD)

    with open_producer("load", PARTITIONS) as producer, open_consumers("load", readers) as consumers:
        yield flow


def fill_links(rig: Rig, readers: int) -> Figures:
    with open_flow(readers) as flow, rig.limit(LINK_BYTES_A_SECOND):
        flow(WARM_UP_SECONDS)
        before = rig.sent_bytes()
        delivered = flow(MEASURED_SECONDS)
        sent = [after - earlier for after, earlier in zip(rig.sent_bytes(), before, strict=True)]
    return {
        ("rate", "MB/s"): delivered / MEASURED_SECONDS / 1e6,
        ("sent by the busiest member", "bytes a byte"): max(sent) / delivered,
        ("sent by all members", "bytes a byte"): sum(sent) / delivered,
    }


def write_beside_readers(producer: Producer, consumers: list[Consumer]) -> Figures:
    produced_at: list[float] = []
    acknowledged_at: dict[int, float] = {}
    consumed = 0

    def note(number: int, error: KafkaError | None, _: Message) -> None:
        if error is None:
            acknowledged_at[number] = time.monotonic()

    start = time.monotonic()
    while (now := time.monotonic()) < start + MEASURED_SECONDS:
        due = int((now - start) * STEADY_BYTES_A_SECOND / len(RECORD))
        for number in range(len(produced_at), due):
            produced_at.append(now)
            producer.produce(
                "backlog", RECORD, partition=number % PARTITIONS, on_delivery=functools.partial(note, number)
            )
        producer.poll(POLL_SECONDS)
        consumed += sum(map(take_records, consumers))
    # A record without an acknowledgement counts with its age, or a producer that is stuck would look quick.
    latencies = [acknowledged_at.get(number, now) - produced for number, produced in enumerate(produced_at)]
    return {
        ("the producer's rate", "MB/s"): len(acknowledged_at) * len(RECORD) / (now - start) / 1e6,
        ("the producer's p99", "ms"): p99(latencies) * 1e3,
        ("the rate of all readers", "MB/s"): consumed * len(RECORD) / (now - start) / 1e6,
    }


def read_backlog(rig: Rig) -> Figures:
    records = BACKLOG_BYTES // len(RECORD)
    with open_producer("backlog", PARTITIONS, queue_buffering_max_messages=records) as producer:
        for number in range(records):
            producer.produce("backlog", RECORD, partition=number % PARTITIONS, on_delivery=expect_success)
        assert producer.flush(TIMEOUT) == 0
        before = rig.leader_changes()
        with rig.limit(LINK_BYTES_A_SECOND), open_consumers("backlog", BACKLOG_CONSUMERS) as consumers:
            figures = write_beside_readers(producer, consumers)
    if changes := [after - earlier for after, earlier in zip(rig.leader_changes(), before, strict=True)]:
        figures["changes of leader", "changes"] = max(changes)
    return figures


def time_single_records() -> list[float]:
    """Returns latencies in seconds. The partitions take turns, so that it does not matter who leads which."""
    latencies = []
    with open_producer("single", PARTITIONS, linger_ms=0, socket_nagle_disable=True) as producer:
        partitions = itertools.cycle(range(PARTITIONS))
        warm = time.monotonic() + SHORT_WARM_UP_SECONDS
        while (start := time.monotonic()) < warm + SHORT_MEASURED_SECONDS:
            producer.produce("single", RECORD, partition=next(partitions), on_delivery=expect_success)
            assert producer.flush(TIMEOUT) == 0
            if start >= warm:
                latencies.append(time.monotonic() - start)
    return latencies


def stream() -> float:
    """Returns the acknowledged bytes a second of a producer that writes as fast as it can."""
    partitions = itertools.cycle(range(STREAM_PARTITIONS))
    acknowledged = 0

    def note(error: KafkaError | None, _: Message) -> None:
        nonlocal acknowledged
        acknowledged += error is None

    def write(seconds: float) -> float:
        before = acknowledged
        start = time.monotonic()
        while (elapsed := time.monotonic() - start) < seconds:
            try:
                for index in itertools.islice(partitions, STREAM_PARTITIONS):
                    producer.produce("stream", RECORD, partition=index, on_delivery=note)
                producer.poll(0)
            except BufferError:
                producer.poll(POLL_SECONDS)
        return (acknowledged - before) * len(RECORD) / elapsed

    with open_producer("stream", STREAM_PARTITIONS) as producer:
        write(SHORT_WARM_UP_SECONDS)
        return write(SHORT_MEASURED_SECONDS)


def write_nearby(rig: Rig) -> Figures:
    with rig.delay_all(NEAR_ROUND_TRIP_MILLISECONDS):
        round_trip = rig.round_trip_seconds()
        latencies = time_single_records()
        rate = stream()
    return {
        ("the measured round trip", "ms"): round_trip * 1e3,
        ("single records, median", "ms"): statistics.median(latencies) * 1e3,
        ("single records, p99", "ms"): p99(latencies) * 1e3,
        (f"one producer, {STREAM_PARTITIONS} partitions", "MB/s"): rate / 1e6,
    }


def read_every_partition(topic: str, partitions: int) -> float:
    start = time.monotonic()
    with open_consumer(topic, partitions) as consumer:
        assert len(consumer.consume(partitions, TIMEOUT)) == partitions
        return time.monotonic() - start


def count_round_trips(rig: Rig) -> Figures:
    topics = {"narrow": 4, "wide": 500}
    create(topics)
    producer = Producer(settings())
    for topic, partitions in topics.items():
        for index in range(partitions):
            producer.produce(topic, b"x", partition=index)
    assert producer.flush(TIMEOUT) == 0
    with rig.delay_members(FAR_ROUND_TRIP_MILLISECONDS):
        figures = {
            (f"a consumer starts on {partitions} partitions", "s"): statistics.median(
                read_every_partition(topic, partitions) for _ in range(STARTS)
            )
            for topic, partitions in topics.items()
        }
        start = time.monotonic()
        create({f"new-{number}": 1 for number in range(200)})
        return figures | {("200 topics are created", "s"): time.monotonic() - start}


class Work(NamedTuple):
    load: Callable[[Rig], Figures]
    reading_members: int = 0


TWELVE_CONSUMERS = functools.partial(fill_links, readers=12)
WORKS = {
    "2 MB/s, 3 consumers": Work(functools.partial(fill_links, readers=3)),
    "2 MB/s, 12 consumers": Work(TWELVE_CONSUMERS),
    "2 MB/s, 12 consumers, 3 reading members": Work(TWELVE_CONSUMERS, reading_members=3),
    "2 MB/s, a backlog is read": Work(read_backlog),
    "2 ms": Work(write_nearby),
    "40 ms": Work(count_round_trips),
}


# One work is the peer of another, and need not run twice.
@functools.cache
def measure(work: Work, logd: str) -> Figures:
    with ProgLogRig() as rig:
        rig.start(logd, sys.argv[1], work.reading_members)
        return work.load(rig)


def measure_kafka(works: list[Work], home: str) -> dict[Work, Figures]:
    figures = {}
    with KafkaRig() as rig:
        rig.start(home, sys.argv[1])
        # The JVM compiles what is called often, so the links are free meanwhile.
        warm = time.monotonic() + KAFKA_WARM_UP_SECONDS
        while time.monotonic() < warm:
            time_single_records()
            stream()
            with open_flow(readers=1) as flow:
                flow(SHORT_MEASURED_SECONDS)
            rig.clear()
        for work in works:
            figures[work] = work.load(rig)
            if work != works[-1]:
                rig.clear()
    return figures


def print_rows(name: str, ours: Figures, peers: dict[str, Figures]) -> None:
    for (figure, unit), value in ours.items():
        row: dict[str, object] = {
            "name": f"{name}: {figure}",
            "unit": unit,
            "peer": "",
            "ours": [value],
            "theirs": None,
        }
        compared = [
            row | {"peer": peer, "theirs": [theirs[figure, unit]]}
            for peer, theirs in peers.items()
            if (figure, unit) in theirs
        ]
        for line in compared or [row]:
            print(json.dumps(line), flush=True)


def main() -> None:
    isolate()
    logd = os.environ["LOGD"]
    earlier = os.environ.get("EARLIER_LOGD")
    kafka_home = os.environ.get("KAFKA_HOME")
    works = {name: work for name, work in WORKS.items() if re.search(os.environ.get("WORK", ""), name)}
    for_kafka = [work for work in works.values() if not work.reading_members]
    kafka = measure_kafka(for_kafka, kafka_home) if kafka_home and for_kafka else {}
    for name, work in works.items():
        ours = measure(work, logd)
        peers = {"Kafka": kafka[work]} if work in kafka else {}
        if work.reading_members:
            peers["three voters"] = measure(Work(work.load), logd)
        elif earlier:
            peers["earlier release"] = measure(work, earlier)
        print_rows(name, ours, peers)


if __name__ == "__main__":
    main()
