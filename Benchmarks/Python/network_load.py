"""The load of NetworkBenchmark: librdkafka's clients at three nodes whose links have a limit or a delay.

The argument is a folder for the nodes' data. WORK is a regular expression that chooses works by name.
"""

import contextlib
import functools
import json
import os
import re
import statistics
import sys
import time
from collections.abc import Callable

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import TIMEOUT
from network_rig import Rig, isolate, settings

LINK_BYTES_A_SECOND = 2_000_000
ROUND_TRIP_MILLISECONDS = 40
PARTITIONS = 12
RECORD = os.urandom(1000)
# The producer stays this many records ahead of the slowest consumer, so that the rate is one that all can keep.
LEAD = 4000
WARM_UP_SECONDS = 20
MEASURED_SECONDS = 40
STARTS = 5
# The values by name and unit.
Figures = dict[tuple[str, str], float]


def create(partitions: dict[str, int]) -> None:
    admin = AdminClient(settings())
    for future in admin.create_topics([NewTopic(name, count) for name, count in partitions.items()]).values():
        future.result(TIMEOUT)


def open_consumer(topic: str, partitions: int) -> contextlib.closing[Consumer]:
    consumer = Consumer(settings(group_id=topic, enable_auto_commit=False))
    consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING) for index in range(partitions)])
    return contextlib.closing(consumer)


def fill_links(rig: Rig, readers: int) -> Figures:
    create({"load": PARTITIONS})
    rig.limit(LINK_BYTES_A_SECOND)
    producer = Producer(settings(enable_idempotence=True))
    rig.callback(producer.purge)
    consumers = [rig.enter_context(open_consumer("load", PARTITIONS)) for _ in range(readers)]
    counts = [0] * readers
    produced = 0

    def work(seconds: float) -> float:
        """Returns the bytes that the average consumer has got."""
        nonlocal produced
        before = statistics.mean(counts)
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            while produced < min(counts) + LEAD:
                producer.produce("load", RECORD, partition=produced % PARTITIONS)
                produced += 1
            producer.poll(0.01)
            for number, consumer in enumerate(consumers):
                counts[number] += sum(not message.error() for message in consumer.consume(LEAD, 0))
        return (statistics.mean(counts) - before) * len(RECORD)

    work(WARM_UP_SECONDS)
    before = rig.sent_bytes()
    delivered = work(MEASURED_SECONDS)
    sent = [after - earlier for after, earlier in zip(rig.sent_bytes(), before, strict=True)]
    return {
        ("rate", "MB/s"): delivered / MEASURED_SECONDS / 1e6,
        ("sent by the busiest member", "bytes a byte"): max(sent) / delivered,
        ("sent by all members", "bytes a byte"): sum(sent) / delivered,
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
    rig.delay(ROUND_TRIP_MILLISECONDS)
    figures = {
        (f"a consumer starts on {partitions} partitions", "s"): statistics.median(
            read_every_partition(topic, partitions) for _ in range(STARTS)
        )
        for topic, partitions in topics.items()
    }
    start = time.monotonic()
    create({f"new-{number}": 1 for number in range(200)})
    return figures | {("200 topics are created", "s"): time.monotonic() - start}


WORKS: dict[str, Callable[[Rig], Figures]] = {
    "2 MB/s, 3 consumers": functools.partial(fill_links, readers=3),
    "2 MB/s, 12 consumers": functools.partial(fill_links, readers=12),
    "40 ms": count_round_trips,
}


def measure(work: Callable[[Rig], Figures], logd: str) -> Figures:
    with Rig() as rig:
        rig.start(logd, sys.argv[1])
        return work(rig)


def main() -> None:
    isolate()
    earlier = os.environ.get("EARLIER_LOGD")
    for name, work in WORKS.items():
        if not re.search(os.environ.get("WORK", ""), name):
            continue
        ours = measure(work, os.environ["LOGD"])
        theirs = measure(work, earlier) if earlier else None
        for (figure, unit), value in ours.items():
            row = {"name": f"{name}: {figure}", "unit": unit, "peer": "earlier release", "ours": [value]}
            print(json.dumps(row | {"theirs": [theirs[figure, unit]] if theirs else None}), flush=True)


if __name__ == "__main__":
    main()
