"""What the store's latency costs uploads, and what deleting a small topic costs, on three nodes with disks of 500 MB.

It needs what tier_load.py needs. The argument is the gigabytes in object storage when the topic is deleted (default 20).
"""

import statistics
import subprocess
import time
from collections.abc import Callable

from confluent_kafka import Producer

from tier_load import DISK_BYTES, FLAGS, GB, Topic, main, say, settle
from tier_rig import ARCHIVE, PROGRAMS, Cluster, Store, cluster

DELAY, ROUNDS = 0.100, 2
# The disks hold much less, so producers go at the pace of the uploads.
ROUND_BYTES = GB // 2
# Less than a file, so that the small topic is in every one.
BYTES_BETWEEN_SMALL_RECORDS = 50 * 10**6


def write(nodes: Cluster, large: Topic, size: int) -> float:
    """Returns bytes a second."""
    small, start = Producer({"bootstrap.servers": nodes.brokers, "log_level": 0}), time.monotonic()
    records: list[Callable[[], object]] = [lambda: small.produce("small", b"a record")] * (size // BYTES_BETWEEN_SMALL_RECORDS)
    large.write(size, records)
    assert small.flush(60) == 0
    return size / (time.monotonic() - start)


def run(folder: str, store: Store, size: int) -> None:
    store.create_bucket()
    with cluster(f"{folder}/tiered", store, DISK_BYTES, FLAGS + [f"--archive-url={ARCHIVE}", "--local-bytes=250MB"]) as nodes:
        nodes.logctl("topics", "create", "small")
        large = Topic(nodes, "large", 16)
        write(nodes, large, ROUND_BYTES)
        rates: dict[float, list[float]] = {0: [], DELAY: []}
        for store.delay in [0, DELAY, DELAY, 0] * (ROUNDS // 2):
            rates[store.delay].append(write(nodes, large, ROUND_BYTES))
            say(f"with {store.delay * 1000:.0f} ms for each request: {rates[store.delay][-1] / 1e6:.1f} MB/s")
        say(f"ratio: {statistics.mean(rates[DELAY]) / statistics.mean(rates[0]):.2f}")
        if (rest := size - (2 * ROUNDS + 1) * ROUND_BYTES) > 0:
            write(nodes, large, rest)
        settle(nodes)
        remote, start = nodes.leader().metric("proglog_remote_bytes"), time.monotonic()
        store.file_bytes.clear()
        nodes.logctl("topics", "delete", "small", "--yes")
        subprocess.run([f"{PROGRAMS}/logctl", "log", "merge", "--addr", nodes.addresses], check=True, capture_output=True)
        settle(nodes)
        say(f"deleting a topic that shares each file of {remote / GB:.2f} GB: {store.file_bytes['read'] / GB:.2f} GB read, "
            f"{store.file_bytes['written'] / GB:.2f} GB written, {time.monotonic() - start:.0f} s")
        large.read()
        say("the other topic has every record")


if __name__ == "__main__":
    main(run)
