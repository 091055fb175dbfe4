"""The works of beside_kafka.py, and their targets."""

from collections.abc import Callable, Mapping
from functools import partial
from typing import NamedTuple

from cost_clients import (
    Amount,
    JavaWriter,
    LibrdkafkaWriter,
    Reader,
    Writer,
    read_with_groups,
    read_with_java,
    read_with_librdkafka,
)
from cost_wire import WireWriter, read_by_wire

# The rows that a work can have. ProgLog has not sorted the records of READING.
WRITING, READING, READING_SORTED = "writing", "reading", "reading sorted"
# ProgLog was not tuned to the works with this target. They show that it has no cliff beside the others.
UNTUNED = 2.0
BOTH_UNTUNED = {WRITING: UNTUNED, READING: UNTUNED}
KEYS = 1_000_000
NO_LINGER = {"linger.ms": "0"}


class Unit(NamedTuple):
    name: str
    # Processor seconds are divided by this.
    of: Callable[[Amount], float]


PER_GIGABYTE = Unit("s/GB", lambda amount: amount.records * amount.record_bytes / 1e9)
PER_RECORD = Unit("µs/record", lambda amount: amount.records / 1e6)
PER_COMMIT = Unit("µs/commit", lambda amount: amount.transactions / 1e6)


class Work(NamedTuple):
    name: str
    # For each row, the most that ProgLog's processor time should be of Kafka's.
    targets: Mapping[str, float]
    writer: Writer
    reader: Reader = read_with_java
    partitions: int = 12
    unit: Unit = PER_GIGABYTE
    # Several servers have mutual TLS.
    servers: int = 1
    # Only ProgLog takes these.
    flags: tuple[str, ...] = ()


# Each work finds Kafka warmer for those before it.
WORKS = [
    Work(
        "three servers with TLS",
        {WRITING: 0.35, READING: 0.35},
        LibrdkafkaWriter(150_000),
        read_with_librdkafka,
        servers=3,
    ),
    Work("Java's default producer", {WRITING: 0.5}, JavaWriter(100_000)),
    Work("librdkafka's default producer", {WRITING: 0.5}, LibrdkafkaWriter(150_000)),
    Work(
        "single records with a consumer",
        {WRITING: 0.5},
        JavaWriter(500, rate=200, consumers=1, settings=NO_LINGER),
        partitions=1,
        unit=PER_RECORD,
    ),
    Work(
        "small records with a consumer",
        {WRITING: 0.3},
        JavaWriter(12_500, 256, rate=5000, keys=KEYS, consumers=1),
        partitions=200,
        # At this rate it would take a minute to fill a segment of the default size, and so to cause any sorting.
        flags=("--max-store-bytes=3MiB",),
    ),
    Work(
        "backlog of 16 KiB batches",
        {READING: 1.1, READING_SORTED: 1.1},
        WireWriter(290_000, batch_records=15),
        partial(read_by_wire, passes=2),
    ),
    Work(
        "backlog of 1 KiB batches",
        {READING: 2, READING_SORTED: 2},
        WireWriter(55_000, batch_records=1),
        partial(read_by_wire, passes=3),
        partitions=200,
    ),
    Work("records of 100 B", BOTH_UNTUNED, JavaWriter(650_000, 100)),
    Work("records of 100 KiB", BOTH_UNTUNED, JavaWriter(1500, 100 << 10)),
    Work("1 partition", BOTH_UNTUNED, JavaWriter(100_000), partitions=1),
    Work("zstd", BOTH_UNTUNED, JavaWriter(100_000, settings={"compression.type": "zstd"})),
    Work("lz4", {WRITING: UNTUNED}, JavaWriter(100_000, settings={"compression.type": "lz4"})),
    Work(
        "transactions of 2 records",
        {WRITING: UNTUNED},
        JavaWriter(300, 100, transaction_records=2, settings=NO_LINGER),
        partitions=2,
        unit=PER_COMMIT,
    ),
    Work(
        "transactions of 1,000 records",
        BOTH_UNTUNED,
        JavaWriter(70_000, transaction_records=1000, abort_every=10),
        partial(read_with_java, settings={"isolation.level": "read_committed"}),
    ),
    Work(
        "twenty lagging groups",
        {READING: UNTUNED, READING_SORTED: UNTUNED},
        JavaWriter(70_000),
        partial(read_with_groups, groups=20),
    ),
    Work(
        "2,000 partitions",
        {**BOTH_UNTUNED, READING_SORTED: UNTUNED},
        JavaWriter(65_000, keys=KEYS),
        partitions=2000,
    ),
]
