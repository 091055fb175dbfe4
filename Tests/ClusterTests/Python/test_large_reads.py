"""Many readers of the largest records share the memory for clients, and take turns."""

import concurrent.futures
import functools
import pathlib

import pytest

from cluster import eventually
from programs import PROGRAMS
from queue_clients import HTTPQueue, Node, refusals

# Sixty of them with their answers are seven times the budget.
RECORD_BYTES = 12_000_000
READERS = 60
# The budget of 256 MiB, the queue's reads, the tail cache, an idle node, and what the allocator keeps.
MOST_BYTES = 768 << 20


@pytest.mark.long
def test_readers_and_workers_wait_for_memory():
    with Node(PROGRAMS) as node, concurrent.futures.ThreadPoolExecutor(READERS) as pool:
        node.logctl("topics", "create", "large", "--config", f"max.message.bytes={12 << 20}")
        queue = HTTPQueue(node, "large")
        queue.create("large", settings={"share.auto.offset.reset": "earliest"})
        for _ in range(20):
            node.produce("large", "x" * RECORD_BYTES)

        def read_page():
            return len(node.web("GET", "/topics/large?offset=0")["records"])

        def work():
            return len(queue.receive(1, 50_000))

        # A closed connection is not tolerated: these clients take their answers.
        for read, count in (read_page, READERS), (work, 20):
            patient = functools.partial(eventually, "a record arrives", read, tolerating=refusals(503))
            assert [call.result() for call in [pool.submit(patient) for _ in range(count)]] == [1] * count
        status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
        assert int(status.split("VmHWM:")[1].split()[0]) << 10 < MOST_BYTES
        eventually("the memory is free", lambda: node.metric("proglog_client_memory_bytes") == 0)
