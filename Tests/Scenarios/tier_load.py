"""Three nodes with disks of 500 MB take many times as much, with SeaweedFS behind them.

It needs root, for the small disks, and SeaweedFS: `weed` on the PATH, or its path in WEED. The argument is the gigabytes to write
(default 20); $TMPDIR needs twice as much. It fails if a record that is read back differs. At the end the store is away for
SECONDS_AWAY (default 30).
"""

import base64
import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import zlib
from collections.abc import Callable, Iterator
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition

from tier_rig import ARCHIVE, PROGRAMS, Cluster, Node, Store, cluster, disk, eventually

GB = 10**9
DISK_BYTES, PARTITIONS, RECORD_BYTES, STORE_DELAY = 500 * 10**6, 200, 10_000, 0.030
FLAGS = ["--max-store-bytes=16MiB", "--archive-retention=60s", "--archive-interval=2s"]
# Amazon S3 Standard in us-east-1, in dollars for each request. Deleting is free.
PRICES = {"PUT": 5e-6, "POST": 5e-6, "LIST": 5e-6, "GET": 4e-7}
TEXT = base64.b64encode(os.urandom(1 << 20))


def say(text: str) -> None:
    print(f"{time.strftime('%T')} {text}", flush=True)


class Topic:
    """A topic, and the checksum of the lines that each of its partitions must have."""

    def __init__(self, nodes: Cluster, name: str, partitions: int) -> None:
        self.nodes, self.name, self.records, self.sums = nodes, name, 0, [0] * partitions
        nodes.logctl("topics", "create", name, "--partitions", str(partitions))

    def write(self, size: int, faults: list[Callable[[], object]] | None = None) -> float:
        """Returns bytes a second. The faults happen at even distances meanwhile."""
        errors: list[object] = []
        producer = Producer({
            "bootstrap.servers": self.nodes.brokers, "enable.idempotence": True, "linger.ms": 50, "message.timeout.ms": 600_000,
            "queue.buffering.max.kbytes": 64_000, "log_level": 0, "delivery.report.only.error": True,
            "on_delivery": lambda error, _: errors.append(error)})
        count, start, pending = size // RECORD_BYTES, time.monotonic(), list(faults or [])
        step, fault = count // (len(pending) + 1), None
        for number in range(count):
            if number % step == step - 1 and pending:
                if fault:
                    fault.join()
                fault = threading.Thread(target=pending.pop(0))
                fault.start()
            position, partition = self.records * 7919 % (len(TEXT) - RECORD_BYTES), self.records // 10 % len(self.sums)
            value = TEXT[position:position + RECORD_BYTES]
            while True:
                try:
                    producer.produce(self.name, value, partition=partition)
                    break
                except BufferError:
                    producer.poll(0.01)
            self.sums[partition] = zlib.crc32(b"\n", zlib.crc32(value, self.sums[partition]))
            self.records += 1
        assert producer.flush(600) == 0 and not errors, errors[:3]
        if fault:
            fault.join()
        return size / (time.monotonic() - start)

    def read(self, records: int | None = None) -> tuple[float, float]:
        """Through Kafka, from the start. Returns the seconds until the first record, and bytes a second. All records are checked."""
        consumer = Consumer({"bootstrap.servers": self.nodes.brokers, "group.id": "reader", "enable.auto.commit": False,
                             "auto.offset.reset": "error", "fetch.queue.backoff.ms": 5, "log_level": 0})
        consumer.list_topics(self.name, timeout=30)
        sums, count, first, start = [0] * len(self.sums), 0, 0.0, time.monotonic()
        consumer.assign([TopicPartition(self.name, partition, 0) for partition in range(len(sums))])
        while count < (records or self.records):
            messages: list[Any] = consumer.consume(min(500, (records or self.records) - count) if count else 1, 120)
            assert messages, f"nothing follows record {count}"
            first = first or time.monotonic() - start
            for message in messages:
                assert not message.error(), message.error()
                sums[message.partition()] = zlib.crc32(b"\n", zlib.crc32(message.value(), sums[message.partition()]))
            count += len(messages)
        seconds = time.monotonic() - start
        consumer.close()
        assert records or sums == self.sums, "Kafka gives other records"
        return first, count * RECORD_BYTES / seconds

    def read_by_grpc(self) -> None:
        for partition, expected in enumerate(self.sums):
            command = [f"{PROGRAMS}/logctl", "consume", "--topic", self.name, "--partition", str(partition), "--addr", self.nodes.addresses]
            with subprocess.Popen(command, stdout=subprocess.PIPE) as reader:
                found = 0
                while reader.stdout and (part := reader.stdout.read(1 << 20)):
                    found = zlib.crc32(part, found)
            assert reader.returncode == 0 and found == expected, f"gRPC gives other records of partition {partition}"


def p99(nodes: Cluster, during: Callable[[], object], records_a_second: int = 200) -> float:
    """Of small records, in ms. librdkafka's own thread takes the times."""
    times: list[float] = []
    sent = 0
    producer = Producer({"bootstrap.servers": nodes.brokers, "linger.ms": 0, "log_level": 0,
                         "on_delivery": lambda error, message: None if error else times.append(message.latency())})
    producer.produce("probe", b"first")
    producer.flush(30)
    times.clear()
    load = threading.Thread(target=during)
    load.start()
    while load.is_alive():
        producer.produce("probe", bytes(100))
        producer.poll(0)
        sent += 1
        load.join(1 / records_a_second)
    producer.flush(30)
    assert len(times) == sent, f"only {len(times)} of {sent} records were acknowledged"
    return sorted(times)[len(times) * 99 // 100] * 1000


def fill(nodes: Cluster) -> tuple[Topic, Topic]:
    nodes.logctl("topics", "create", "probe")
    single, many = Topic(nodes, "single", 1), Topic(nodes, "many", PARTITIONS)
    single.write(GB // 2)
    say(f"  written at {many.write(3 * GB // 2) / 1e6:.0f} MB/s")
    return single, many


def settle(nodes: Cluster) -> None:
    def is_still() -> bool:
        before = [nodes.leader().metric(name) for name in ("proglog_remote_bytes", "proglog_merge_read_bytes_total")]
        time.sleep(4)
        return before[0] > 0 and before == [nodes.leader().metric(name) for name in ("proglog_remote_bytes", "proglog_merge_read_bytes_total")]

    eventually("merges and uploads have ended", is_still)


def measure_reads(nodes: Cluster, single: Topic, many: Topic) -> list[float]:
    rates = []
    for topic, records in (single, single.records), (many, GB // RECORD_BYTES):
        first, rate = topic.read(records)
        say(f"  {len(topic.sums)} partitions: first record after {first:.3f} s, then {rate / 1e6:.0f} MB/s")
        rates.append(rate)
    alone, beside = p99(nodes, lambda: time.sleep(5)), p99(nodes, lambda: [single.read(), many.read()])
    say(f"  a producer's p99: {alone:.1f} ms alone, {beside:.1f} ms beside a reader")
    return rates + [beside]


def cost(store: Store, what: str, size: float) -> None:
    counts = ", ".join(f"{count * GB / size:.0f} {method}" for method, count in sorted(store.requests.items()))
    dollars = sum(PRICES.get(method, 0) * count for method, count in store.requests.items()) * GB / size
    say(f"  for each GB {what}: {counts}; ${dollars:.4f}")
    store.requests.clear()


@contextlib.contextmanager
def restored(store: Store, folder: str) -> Iterator[tuple[Node, float]]:
    """A node that was restored from the archive, and the seconds until it served its oldest record."""
    with disk(f"{folder}/restored", DISK_BYTES) as path, contextlib.ExitStack() as stack:
        start, node = time.monotonic(), Node("restored", path, store, FLAGS + ["--archive-url=s3://tiers/restored", "--local-bytes=250MB"])
        subprocess.run([f"{PROGRAMS}/logctl", "restore", ARCHIVE, "--data-dir", f"{path}/data"], env=store.environment, check=True,
                       capture_output=True)
        node.start()
        stack.callback(node.kill)
        # Or logctl's pause after a refused connection would be measured.
        eventually("it listens", lambda: socket.create_connection(("127.0.0.1", node.ports["rpc"])), every=0.01).close()
        eventually("the restore serves", lambda: Cluster([node]).logctl("consume", "--topic", "many", "--partition", "0", "--limit", "1"))
        yield node, time.monotonic() - start


def measure_size(nodes: Cluster, store: Store, folder: str) -> None:
    """What must not depend on how much object storage has."""
    settle(nodes)
    leader = nodes.leader()
    follower = next(node for node in nodes.nodes if node is not leader)
    say(f"with {leader.metric('proglog_remote_bytes') / GB:.1f} GB remote and {leader.metric('proglog_local_bytes') / 1e6:.0f} MB local")
    say("  a new member votes after " + ", ".join(f"{nodes.replace(follower):.1f}" for _ in range(3)) + " s")
    say(f"  resident: the leader {leader.resident_bytes() >> 20} MiB, the new member {follower.resident_bytes() >> 20} MiB")
    with restored(store, folder) as (node, seconds):
        say(f"  a restore serves its oldest record after {seconds:.1f} s")
        borrowed = eventually("it borrows", lambda: node.metric("proglog_remote_borrowed_bytes"))
        eventually("it copies", lambda: node.metric("proglog_remote_borrowed_bytes") < borrowed)


def spoil(nodes: Cluster, store: Store, single: Topic, seconds_away: int) -> None:
    def problem() -> str:
        lines = nodes.logctl("log", "status").splitlines()
        return next((line for line in lines if "s3://" in line or "cannot be read" in line), "")

    def refusal() -> str:
        command = [f"{PROGRAMS}/logctl", "consume", "--topic", "single", "--limit", "1", "--timeout", "25", "--addr", nodes.leader().address]
        result = subprocess.run(command, capture_output=True, text=True)
        assert result.returncode != 0 and not result.stdout, "a record comes from nowhere"
        return result.stderr.strip()

    folder = "tiers/log/" + json.loads(nodes.logctl("cluster", "status", "--format", "json"))["cluster_id"] + "/files/"
    key = folder + min(entry["FullPath"] for entry in json.loads(store.ask_filer("GET", folder))["Entries"]).split("/")[-1]
    sound = store.ask_filer("GET", key)
    for what, content in ("deleted", None), ("damaged", bytes(1000) + sound[1000:]):
        store.ask_filer("PUT" if content else "DELETE", key, content)
        say(f"an object is {what}\n  a reader: {refusal()}\n  status: {eventually('the status names it', problem)}")
    store.ask_filer("PUT", key, sound)
    store.is_away = True
    latency = p99(nodes, lambda: time.sleep(seconds_away), records_a_second=10)
    assert nodes.logctl("consume", "--topic", "probe", "--from-time", "10s", "--limit", "1"), "local records cannot be read"
    say(f"the store is away for {seconds_away} s: a producer's p99 is {latency:.1f} ms\n  a reader: {refusal()}\n  status: {problem()}")
    store.is_away = False
    single.read()
    say("the store is back, and the records are whole")


def run(folder: str, store: Store, size: int) -> None:
    store.create_bucket()
    say("all on the disks")
    with cluster(f"{folder}/local", store, 4 * GB, FLAGS + ["--archive-url=s3://tiers/local", "--local-bytes=3900MB"]) as nodes:
        single, many = fill(nodes)
        settle(nodes)
        local = measure_reads(nodes, single, many)
        assert not nodes.leader().metric("proglog_evicted_bytes_total"), "the records to compare with were not all local"
    say(f"disks of {DISK_BYTES / 1e6:.0f} MB, and {STORE_DELAY * 1000:.0f} ms for each request to the store")
    store.delay = STORE_DELAY
    with cluster(f"{folder}/tiered", store, DISK_BYTES, FLAGS + [f"--archive-url={ARCHIVE}", "--local-bytes=250MB"]) as nodes:
        store.requests.clear()
        single, many = fill(nodes)
        settle(nodes)
        cost(store, "written", 2 * GB)
        remote = measure_reads(nodes, single, many)
        cost(store, "read", 3.5 * GB)
        say("  ratios to local: " + ", ".join(f"{ours / theirs:.2f}" for ours, theirs in zip(remote, local)) + " (rates, p99)")
        measure_size(nodes, store, folder)

        def restart(node: Node) -> None:
            node.kill()
            nodes.join(node)
            nodes.await_voters()

        faults: list[Callable[[], object]] = [lambda: restart(nodes.leader()), lambda: restart(nodes.nodes[1])] * 3
        faults.insert(3, lambda: nodes.replace(nodes.nodes[2]))
        say(f"written at {many.write(size - 2 * GB, faults) / 1e6:.0f} MB/s, through 6 kills and a replaced member")
        say(f"Kafka gives every record, at {many.read()[1] / 1e6:.0f} MB/s")
        measure_size(nodes, store, folder)
        store.delay = 0
        for topic in single, many:
            topic.read_by_grpc()
        say("gRPC gives every record")
        spoil(nodes, store, single, int(os.environ.get("SECONDS_AWAY", "30")))


def main() -> None:
    # So that the nodes and mounts go too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    folder = tempfile.mkdtemp(prefix="proglog-tiers-")
    store = Store(f"{folder}/store")
    try:
        run(folder, store, int(sys.argv[1] if sys.argv[1:] else 20) * GB)
    finally:
        store.process.kill()
        store.process.wait()
        shutil.rmtree(f"{folder}/store")
        say(f"the nodes' logs are in {folder}")


if __name__ == "__main__":
    main()
