"""Bounds the allocations of a whole server for Kafka's most frequent requests.

A count does not depend on the machine, and it rises with most work that is added to these paths. The bounds are a tenth
above the counts of the quick build. A release build needs fewer."""

import os
import pathlib
import struct
import subprocess

import pytest

import greedy_clients as clients
from cluster import Logd
from kafka_support import run
from programs import LOGCTL, LOGD

COUNTER = pathlib.Path(__file__).with_name("allocation_counter.c")
PARTITIONS = 100
BATCH = clients.topic_batch([os.urandom(1000)], codec=0)

pytestmark = pytest.mark.skipif("ASAN_OPTIONS" in os.environ, reason="sanitizers replace the allocator too")


class Server:
    def __init__(self, node, counts):
        self.counts = counts
        self.connection = clients.connect(node, "kafka", None)

    def ask(self, request):
        self.connection.sendall(request)
        return clients.kafka_answer(self.connection)

    def produce(self, topic, partitions):
        answer = self.ask(clients.produce_request(topic, BATCH, partitions))
        # The last partition's error precedes its three offsets and the throttle time.
        assert answer[-30:-28] == b"\0\0"

    def fetch(self, topic, offset):
        """Returns the number of batches."""
        fields = struct.pack(">iiiibi", -1, 500, 1, 1 << 20, 0, 1) + clients.string(topic)
        answer = self.ask(clients.kafka_request(1, 4, fields + struct.pack(">iiqi", 1, 0, offset, 1 << 20)))
        return len(answer) // len(BATCH)

    def allocations(self, action, times):
        """The server's timers allocate too, so the lower quartile of several calls counts."""
        found = []
        for number in range(times):
            before = int.from_bytes(self.counts.read_bytes(), "little")
            action(number)
            found.append(int.from_bytes(self.counts.read_bytes(), "little") - before)
        return sorted(found)[times // 4]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    folder = tmp_path_factory.mktemp("allocations")
    library, counts = folder / "counter.so", folder / "counts"
    subprocess.run(["clang", "-shared", "-fPIC", "-o", library, COUNTER], check=True)
    counts.write_bytes(bytes(8))
    environment = {"LD_PRELOAD": str(library), "ALLOCATION_COUNT_FILE": str(counts)}
    node = Logd(LOGD, folder, "n1", "--bootstrap", "--io-threads=0", environment=environment)
    node.start()
    try:
        node.addresses = node.await_serving()
        node.await_ready()
        for topic in ("single", "wide"):
            run(LOGCTL, "topics", "create", topic, f"--partitions={PARTITIONS}", "--addr", node.addresses["rpc"])
        server = Server(node, counts)
        with server.connection:
            yield server
    finally:
        node.kill()


def test_one_record_and_its_fetch(server):
    def write_and_read(offset):
        server.produce("single", 1)
        assert server.fetch("single", offset) == 1

    assert 0 < server.allocations(write_and_read, 40) <= 527


def test_a_batch_among_many_in_one_request(server):
    assert 0 < server.allocations(lambda _: server.produce("wide", PARTITIONS), 20) / PARTITIONS <= 46
