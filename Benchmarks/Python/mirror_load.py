"""The load of MirrorBenchmark. Arguments: the kind of backlog, and a folder.

For each round it prints a line with the MB/s, the peak MiB and the processor seconds per GB of `logctl mirror run`, and then those of
MirrorMaker 2. Bytes are those that the backlog takes on the source's disk.
"""

import json
import os
import pathlib
import random
import re
import sys
import tempfile
import time
from collections.abc import Callable
from typing import NamedTuple

from confluent_kafka import Producer
from confluent_kafka.admin import NewTopic

from mirror_clusters import KAFKAS_OWN_JVM, TIMEOUT, Kafka, ProgLog, Program, Site, eventually


class Backlog(NamedTuple):
    codec: str
    record_bytes: int
    records: int


BACKLOG = {"plain": Backlog("none", 1000, 2_000_000), "lz4": Backlog("lz4", 200, 10_000_000)}[sys.argv[1]]
FOLDER = sys.argv[2]
TOPIC, ROUNDS = "backlog", 3
PARTITIONS = [(TOPIC, index) for index in range(8)]
# The clock runs between these shares of the backlog. Before, a JVM starts and compiles; afterwards, some partitions are done.
WARM, DONE = 0.4, 0.95
POLL_SECONDS = 0.05
# Tuned for speed: a task for each core, large batches, the source's codec, and none of the work for groups' offsets.
MIRROR_MAKER = """
    clusters = old, new
    old.bootstrap.servers = {old}
    new.bootstrap.servers = {new}
    old->new.enabled = true
    old->new.topics = {topic}
    replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy
    tasks.max = {cores}
    old.consumer.max.poll.records = 5000
    old.consumer.receive.buffer.bytes = -1
    new.producer.send.buffer.bytes = -1
    new.producer.batch.size = 524288
    new.producer.linger.ms = 50
    new.producer.compression.type = {codec}
    emit.heartbeats.enabled = false
    emit.checkpoints.enabled = false
    emit.offset-syncs.enabled = false
    sync.topic.acls.enabled = false
    """


def event(chance: random.Random) -> bytes:
    """JSON that compresses about as well as real events do."""
    items = [{"article": chance.randrange(100_000), "count": chance.randrange(9), "state": chance.choice(["ordered", "packed", "sent"])}
             for _ in range(BACKLOG.record_bytes // 40)]
    return json.dumps({"order": chance.randbytes(16).hex(), "items": items}).encode()[:BACKLOG.record_bytes]


def fill(source: Kafka) -> None:
    source.create([NewTopic(TOPIC, len(PARTITIONS))])
    # More different events than a batch holds.
    chance = random.Random(0)
    events = [event(chance) for _ in range(20_011)]
    producer = Producer(source.settings(compression_type=BACKLOG.codec, enable_idempotence=True, batch_size=64 << 10, linger_ms=100))
    for number in range(BACKLOG.records):
        producer.produce(TOPIC, events[number % len(events)], partition=number % len(PARTITIONS))
        if number % 50_000 == 0:
            assert producer.flush(TIMEOUT) == 0
    assert producer.flush(TIMEOUT) == 0 and sum(source.ends(PARTITIONS).values()) == BACKLOG.records


def peak_mebibytes(program: Program) -> float:
    return int(re.findall(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{program.process.pid}/status").read_text())[0]) / 1024


def measure(start: Callable[[ProgLog], Program], backlog_bytes: int) -> list[float]:
    with tempfile.TemporaryDirectory(dir=FOLDER) as folder, Site(folder) as site:
        # Writes that earlier steps have left pending would be measured.
        os.sync()
        target = ProgLog(site, 3)
        copier = start(target)

        def reach(share: float) -> tuple[float, float, float]:
            def sample() -> tuple[float, float, float] | None:
                copier.check()
                copied = sum(target.ends(PARTITIONS).values()) / BACKLOG.records
                return (copied * backlog_bytes, time.monotonic(), copier.processor_seconds()) if copied >= share else None

            return eventually(f"{share:.0%} are copied", sample, every=POLL_SECONDS)

        first, last = reach(WARM), reach(DONE)
        copied, seconds, processor = (late - early for early, late in zip(first, last))
        reach(1)
        return [copied / 1e6 / seconds, peak_mebibytes(copier), processor / (copied / 1e9)]


def main() -> None:
    with tempfile.TemporaryDirectory(dir=FOLDER) as folder, Site(folder) as site:
        source = Kafka(site, 1, jvm=KAFKAS_OWN_JVM)
        fill(source)
        backlog_bytes = sum(segment.stat().st_size for segment in site.folder.glob(f"kafka-0/{TOPIC}-*/*.log"))
        print(f"the backlog takes {backlog_bytes} bytes", file=sys.stderr)

        def ours(target: ProgLog) -> Program:
            return target.copier("old", "--from", source.brokers, "--topics", TOPIC)

        def theirs(target: ProgLog) -> Program:
            settings = MIRROR_MAKER.format(old=source.brokers, new=target.brokers, topic=TOPIC, cores=os.cpu_count(), codec=BACKLOG.codec)
            return target.site.mirror_maker(settings, jvm=KAFKAS_OWN_JVM)

        for _ in range(ROUNDS):
            print(*(f"{figure:.2f}" for figure in measure(ours, backlog_bytes) + measure(theirs, backlog_bytes)), flush=True)


main()
