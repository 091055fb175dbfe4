"""The loads of LargeStateBenchmark: `state_load.py STEP BROKER`. Times are in milliseconds.

  latency   prints the p99 and the maximum of one record at a time, beside a stream that fills segments
  fill      makes a million pairs of producer and partition, and 10,000 groups with 50 offsets each
  join      adds a member to a group of 200. Prints the partitions that moved, and the longest pause of any other, before and meanwhile
"""

import concurrent.futures
import socket
import statistics
import struct
import sys
import time
from collections.abc import Callable

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.record.default_records import DefaultRecordBatchBuilder

STEP, BROKER = sys.argv[1:]
PRODUCERS, PARTITIONS, GROUPS, OFFSETS_OF_GROUP, MEMBERS = 2500, 400, 10_000, 50, 200
# Seconds.
TIMEOUT, LATENCY_TIME, QUIET_TIME = 300, 40, 10
# Fills a segment every four seconds, so that checkpoints and state files are written during the measurement.
STREAM_BYTES_PER_SECOND, STREAM_RECORD_BYTES = 16 << 20, 64 << 10
PRODUCE, OFFSET_COMMIT, INIT_PRODUCER_ID = 0, 8, 22


def create(topic: str, partitions: int) -> None:
    admin = AdminClient({"bootstrap.servers": BROKER})
    if topic not in admin.list_topics(timeout=TIMEOUT).topics:
        admin.create_topics([NewTopic(topic, partitions)])[topic].result()


def stream(end: float) -> None:
    producer, start, sent = Producer({"bootstrap.servers": BROKER}), time.monotonic(), 0
    while time.monotonic() < end:
        producer.produce("latency", bytes(STREAM_RECORD_BYTES), partition=1)
        producer.poll(0)
        sent += STREAM_RECORD_BYTES
        time.sleep(max(0, start + sent / STREAM_BYTES_PER_SECOND - time.monotonic()))
    assert producer.flush(TIMEOUT) == 0


def latency() -> None:
    create("latency", 2)
    producer = Producer({"bootstrap.servers": BROKER, "linger.ms": 0, "enable.idempotence": True})
    errors: list[object] = []

    def write() -> float:
        start = time.monotonic()
        producer.produce("latency", bytes(100), partition=0, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(TIMEOUT) == 0 and errors.pop() is None, "a record was refused"
        return (time.monotonic() - start) * 1000

    write()
    times = []
    with concurrent.futures.ProcessPoolExecutor(1) as pool:
        running = pool.submit(stream, time.monotonic() + LATENCY_TIME)
        while not running.done():
            times.append(write())
        running.result()
    print(statistics.quantiles(times, n=100)[-1], max(times))


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def fill() -> None:
    """By hand: thousands of real clients would need more memory than the servers."""
    create("wide", PARTITIONS)
    host, port = BROKER.split(":")
    connection = socket.create_connection((host, int(port)), TIMEOUT)
    answers = connection.makefile("rb")

    def ask(api: int, version: int, body: bytes) -> bytes:
        request = struct.pack(">hhih", api, version, 0, -1) + body
        connection.sendall(struct.pack(">i", len(request)) + request)
        return answers.read(int.from_bytes(answers.read(4), "big"))[4:]

    def topic(partitions: int) -> bytes:
        return struct.pack(">i", 1) + text("wide") + struct.pack(">i", partitions)

    def check(answer: bytes, partitions: int, layout: str) -> None:
        rows = answer[len(topic(partitions)):][:partitions * struct.calcsize(layout)]
        errors = {row[1] for row in struct.iter_unpack(layout, rows)}
        assert errors == {0}, f"error codes {errors}"

    for _ in range(PRODUCERS):
        _, error, producer, epoch = struct.unpack(">ihqh", ask(INIT_PRODUCER_ID, 0, struct.pack(">hi", -1, 0)))
        assert error == 0, f"error code {error}"
        builder = DefaultRecordBatchBuilder(2, 0, False, producer, epoch, 0, 1 << 10)
        builder.append(0, None, None, b"x", [])
        batch = bytes(builder.build())
        batches = b"".join(struct.pack(">ii", partition, len(batch)) + batch for partition in range(PARTITIONS))
        check(ask(PRODUCE, 3, struct.pack(">hhi", -1, -1, TIMEOUT * 1000) + topic(PARTITIONS) + batches), PARTITIONS, ">ihqq")
    offsets = b"".join(struct.pack(">iqh", partition, 1, 0) for partition in range(OFFSETS_OF_GROUP))
    for group in range(GROUPS):
        head = text(f"group-{group}") + struct.pack(">ihq", -1, 0, -1)
        check(ask(OFFSET_COMMIT, 2, head + topic(OFFSETS_OF_GROUP) + offsets), OFFSETS_OF_GROUP, ">ih")


class Group:
    """Consumers of the new protocol in one thread, and a producer that writes to each partition once in a round of them."""

    def __init__(self) -> None:
        self.producer = Producer({"bootstrap.servers": BROKER})
        self.members: list[Consumer] = []
        self.moved: set[int] = set()
        # All partitions of the members that gave one up.
        self.affected: set[int] = set()
        self.last_read: dict[int, float] = {}
        self.pauses: dict[int, float] = {}

    def add_member(self) -> None:
        def revoked(consumer: Consumer, partitions: list[TopicPartition]) -> None:
            self.moved.update(partition.partition for partition in partitions)
            self.affected.update(partition.partition for partition in consumer.assignment())

        member = Consumer({"bootstrap.servers": BROKER, "group.id": "large", "group.protocol": "consumer"})
        member.subscribe(["shared"], on_revoke=revoked)
        self.members.append(member)

    def note_read(self, partition: int) -> None:
        now = time.monotonic()
        self.pauses[partition] = max(self.pauses.get(partition, 0), now - self.last_read.get(partition, now))
        self.last_read[partition] = now

    def run_until(self, is_over: Callable[[], bool]) -> float:
        """Returns the longest time between two records of a partition whose owner gave nothing up."""
        self.moved, self.affected, self.pauses = set(), set(), {}
        deadline = time.monotonic() + TIMEOUT
        while not is_over():
            assert time.monotonic() < deadline, "the group does not settle"
            for partition in range(PARTITIONS):
                self.producer.produce("shared", b"x", partition=partition)
            assert self.producer.flush(TIMEOUT) == 0
            time.sleep(0.1)
            for member in self.members:
                for record in member.consume(100, 0):
                    assert not record.error(), record.error()
                    self.note_read(record.partition() or 0)
        # A partition that has stopped for good has no second record.
        for partition in list(self.last_read):
            self.note_read(partition)
        return max((pause for partition, pause in self.pauses.items() if partition not in self.affected), default=0) * 1000


def join() -> None:
    create("shared", PARTITIONS)
    group = Group()
    for _ in range(MEMBERS):
        group.add_member()
    group.run_until(lambda: len(group.last_read) == PARTITIONS and all(len(m.assignment()) == PARTITIONS // MEMBERS for m in group.members))
    pauses = []
    # The first lets the last owners begin.
    for _ in range(2):
        end = time.monotonic() + QUIET_TIME
        pauses.append(group.run_until(lambda: time.monotonic() > end))
    group.add_member()
    end = time.monotonic() + QUIET_TIME
    meanwhile = group.run_until(lambda: time.monotonic() > end and bool(group.members[-1].assignment()))
    print(len(group.moved), pauses[-1], meanwhile, flush=True)
    with concurrent.futures.ThreadPoolExecutor(MEMBERS) as pool:
        pool.map(Consumer.close, group.members)


if __name__ == "__main__":
    {"latency": latency, "fill": fill, "join": join}[STEP]()
