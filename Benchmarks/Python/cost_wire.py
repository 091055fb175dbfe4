"""The loads of beside_kafka.py that speak Kafka's protocol themselves, to a single server without TLS.

Their batches have an exact size, and they decode no record, so they cost far less than a library."""

import contextlib
import os
import socket
import struct
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from kafka.record.default_records import DefaultRecordBatchBuilder

from cluster import TIMEOUT
from cost_clients import Amount, Backlog, Load, Topic
from perf_clients import RECORD_BYTES

# The key and the version of each API.
PRODUCE, FETCH = (0, 7), (1, 6)
# These are the defaults of Java's client.
REQUESTS_IN_FLIGHT = 5
FETCH_WAIT_MILLISECONDS = 500
FETCH_BYTES = 50 << 20
PARTITION_FETCH_BYTES = 1 << 20
# A batch's base offset, the length of what follows that field, and the delta of its last offset.
BATCH_HEADER = struct.Struct(">qi11xi")
BATCH_LENGTH_END = 12


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def sized(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def request(api: tuple[int, int], fields: bytes, topic: Topic, partitions: list[bytes]) -> bytes:
    header = struct.pack(">hhi", *api, 0) + string("costs")
    topics = struct.pack(">i", 1) + string(topic.name) + struct.pack(">i", len(partitions)) + b"".join(partitions)
    return sized(header + fields + topics)


class Fields:
    def __init__(self, data: memoryview) -> None:
        self.rest = data

    def take(self, count: int) -> memoryview:
        taken = self.rest[:count]
        self.rest = self.rest[count:]
        return taken

    def unpack(self, layout: str) -> tuple[int, ...]:
        return struct.unpack(layout, self.take(struct.calcsize(layout)))

    def partitions(self) -> Iterable[int]:
        """Skips to the partitions of a response's only topic."""
        topics, name_bytes = self.unpack(">ih")
        assert topics == 1
        self.take(name_bytes)
        return range(*self.unpack(">i"))


class Connection(contextlib.ExitStack):
    def __init__(self, topic: Topic) -> None:
        super().__init__()
        host, port = topic.cluster.brokers.split(":")
        self.socket = self.enter_context(socket.create_connection((host, int(port)), TIMEOUT))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.enter_context(self.socket.makefile("rb"))
        self.buffer = bytearray()

    def receive(self) -> Fields:
        """The fields are valid until the next response."""
        length, _ = struct.unpack(">ii", self.file.read(8))
        length -= 4
        if length > len(self.buffer):
            self.buffer = bytearray(length)
        body = memoryview(self.buffer)[:length]
        assert self.file.readinto(body) == length, "the server has closed the connection"
        return Fields(body)


class WireWriter(NamedTuple):
    """Each request has one batch for each partition."""

    records: int
    batch_records: int

    @contextlib.contextmanager
    def connect(self, topic: Topic, scale: float, haste: int = 1) -> Iterator[Load]:
        builder = DefaultRecordBatchBuilder(2, 0, False, -1, -1, -1, PARTITION_FETCH_BYTES)
        for offset in range(self.batch_records):
            builder.append(offset, None, None, os.urandom(RECORD_BYTES), [])
        batch = sized(bytes(builder.build()))
        # It has no transactional ID, and waits for all replicas.
        fields = struct.pack(">hhi", -1, -1, TIMEOUT * 1000)
        frame = request(PRODUCE, fields, topic, [struct.pack(">i", index) + batch for index in range(topic.partitions)])
        request_records = self.batch_records * topic.partitions
        requests = max(1, round(self.records * scale / request_records))

        def send() -> Amount:
            for number in range(requests + REQUESTS_IN_FLIGHT):
                if number >= REQUESTS_IN_FLIGHT:
                    response = connection.receive()
                    for _ in response.partitions():
                        (error,) = response.unpack(">4xh24x")
                        assert error == 0, f"Produce has failed with error {error}"
                if number < requests:
                    connection.socket.sendall(frame)
            return Amount(requests * request_records, RECORD_BYTES)

        with Connection(topic) as connection:
            yield send


def end_of(batches: memoryview) -> int | None:
    """Returns the offset after the last whole batch. Kafka may send a part of one more."""
    end, position = None, 0
    while position + BATCH_HEADER.size <= len(batches):
        base, length, last_delta = BATCH_HEADER.unpack_from(batches, position)
        position += BATCH_LENGTH_END + length
        if position <= len(batches):
            end = base + last_delta + 1
    return end


def fetch(connection: Connection, topic: Topic, offsets: Mapping[int, int]) -> dict[int, int]:
    """Returns the next offsets of the partitions that had records."""
    fields = struct.pack(">iiiib", -1, FETCH_WAIT_MILLISECONDS, 1, FETCH_BYTES, 0)
    partitions = [struct.pack(">iqqi", index, offset, -1, PARTITION_FETCH_BYTES) for index, offset in offsets.items()]
    connection.socket.sendall(request(FETCH, fields, topic, partitions))
    response = connection.receive()
    response.unpack(">i")  # The throttle time.
    advanced = {}
    for _ in response.partitions():
        index, error, aborted, length = response.unpack(">ih24xii")
        assert error == 0 and aborted <= 0, f"Fetch has failed with error {error}"
        if end := end_of(response.take(max(0, length))):
            advanced[index] = end
    return advanced


def read_by_wire(backlog: Backlog, passes: int) -> Amount:
    """A short backlog needs several passes for a stable figure."""
    with Connection(backlog.topic) as connection:
        for _ in range(passes):
            offsets = dict(enumerate(backlog.starts))
            while sum(offsets.values()) < sum(backlog.ends):
                advanced = fetch(connection, backlog.topic, offsets)
                assert advanced, "a Fetch has found no records"
                # As in Java's client, the partitions that were served go last.
                offsets = {index: offset for index, offset in offsets.items() if index not in advanced} | advanced
    return Amount(backlog.amount.records * passes, backlog.amount.record_bytes)
