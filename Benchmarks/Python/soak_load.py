"""Three nodes run for an hour with everything on: mutual TLS, zstd, 1,000 partitions, three groups, merges, the archive and eviction.

The arguments are a folder with 15 GB of disk space, and optionally the minutes. LOGD and LOGCTL name the programs, and WEED SeaweedFS
unless it is on the PATH. RATE is in MB/s (default 10). STORE_FOLDER may put the store's 10 GB on another disk than the nodes'.

It prints a line a minute. It fails if a group misses a record, if the producer's p99 reaches 50 ms in more than a twelfth of the minutes,
or if the rate, that p99, memory or open files are worse in the last third of the run than in the second.
"""

import base64
import multiprocessing
import os
import pathlib
import signal
import statistics
import sys
import tempfile
import threading
import time
from multiprocessing.sharedctypes import Synchronized
from typing import Any, NamedTuple

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import NewTopic

from mirror_clusters import TIMEOUT, ProgLog, Site, eventually, issue_certificates
from tier_rig import ARCHIVE, Store

TOPICS, PARTITIONS = [f"topic-{number}" for number in range(10)], 100
RECORD_BYTES, RECORDS_A_SECOND = 1024, int(float(os.environ.get("RATE") or 10) * 1000)
SLOW_MILLISECONDS = 50
# Records go in batches of this many to one partition after the other.
BATCH = 30
# The disks hold about a minute, and topics a sixth of the run, so that nothing has a reason to grow after the first third.
FLAGS = ["--io-threads=1", f"--local-bytes={max(256, RECORDS_A_SECOND // 20)}MiB", f"--archive-url={ARCHIVE}", "--archive-retention=60s"]
# All three nodes merge at the same moment. At the default rate, that takes both processors of a small machine for a second.
FLAGS.append(f"--merge-rate={max(8, 3 * RECORDS_A_SECOND // 1000)}MiB")
# Seconds that each group pauses once it has caught up. The last one then reads from object storage.
PAUSES = [0, 0, 150]
# It catches up at this multiple of the producer's rate. Unthrottled, it and the store would take all processors of a small machine.
CATCH_UP_SPEED = 3
# Consumers and the store would have machines of their own, so here they yield to the nodes and the producers.
NICENESS = 10
TEXT = base64.b64encode(os.urandom(1 << 20))
# The counters that show that each feature has been at work.
COUNTERS = ["proglog_merge_written_bytes_total", "proglog_evicted_bytes_total", "proglog_remote_read_bytes_total"]


class Minute(NamedTuple):
    """Memory and open files are those of the node that has the most."""

    megabytes_a_second: float
    p99_milliseconds: float
    resident_mebibytes: float
    open_files: float
    processor_percent: float


# The bounds of the ratio of the last third to the second. A disk's p99 varies most.
FLAT = {"megabytes_a_second": (0.97, 1.03), "p99_milliseconds": (0, 1.5), "resident_mebibytes": (0, 1.1), "open_files": (0, 1.1)}


def consume(settings: dict[str, Any], pause: int, start: float, count: "Synchronized[int]") -> None:
    """A record begins with its offset."""
    os.nice(NICENESS)
    consumer = Consumer({**settings, "auto.offset.reset": "earliest", "max.poll.interval.ms": 900_000, "fetch.min.bytes": 50 * RECORDS_A_SECOND,
                         "fetch.queue.backoff.ms": 50, "queued.max.messages.kbytes": 8000})
    consumer.subscribe(TOPICS)
    expected = {(topic, index): 0 for topic in TOPICS for index in range(PARTITIONS)}
    while True:
        messages: list[Any] = consumer.consume(1000, 0.2)
        for message in messages:
            assert not message.error(), message.error()
            partition = message.topic(), message.partition()
            assert message.offset() == int(message.value()[:10]) == expected[partition], \
                f"offset {message.offset()} of {partition} instead of {expected[partition]}"
            expected[partition] += 1
        count.value += len(messages)
        if pause:
            # By the partition that is furthest behind: a few could otherwise wait until their records expire.
            written = (time.monotonic() - start) * RECORDS_A_SECOND / len(expected)
            has_caught_up = min(expected.values()) >= written - 2 * BATCH
            time.sleep(pause if has_caught_up else len(messages) / RECORDS_A_SECOND / CATCH_UP_SPEED)


class Load:
    def __init__(self, cluster: ProgLog) -> None:
        # An idempotent producer of librdkafka has five requests in flight, each with one partition. A single one would need answers
        # within 15 ms on average, and otherwise queues records for seconds.
        self.producers = [Producer(cluster.settings(enable_idempotence=True, compression_type="zstd", linger_ms=5)) for _ in TOPICS]
        self.sent, self.start = 0, time.monotonic()
        self.latencies: list[float] = []

    def delivered(self, error: object, message: Any) -> None:
        assert not error, error
        self.latencies.append(message.latency())

    def run(self, until: float) -> None:
        """At a fixed rate, for as long as the nodes keep up."""
        while (now := time.monotonic() - self.start) < until:
            if self.sent > now * RECORDS_A_SECOND:
                time.sleep(self.sent / RECORDS_A_SECOND - now + 0.001)
                for producer in filter(len, self.producers):
                    producer.poll(0)
                continue
            turn, index = divmod(self.sent // BATCH, len(TOPICS) * PARTITIONS)
            partition, topic = divmod(index, len(TOPICS))
            for number in range(BATCH):
                position = (self.sent + number) * 7919 % (len(TEXT) - RECORD_BYTES)
                value = b"%010d" % (turn * BATCH + number) + TEXT[position:position + RECORD_BYTES - 10]
                self.producers[topic].produce(TOPICS[topic], value, partition=partition, on_delivery=self.delivered)
            self.sent += BATCH


def measure_minute(cluster: ProgLog, load: Load, number: int) -> Minute:
    nodes = cluster.nodes.values()
    processes = [pathlib.Path(f"/proc/{node.process.pid}") for node in nodes]
    before, memory, files = sum(node.processor_seconds() for node in nodes), [], []
    for second in range(1, 61):
        load.run(until=60 * number + second)
        memory.append(max(int((process / "statm").read_text().split()[1]) for process in processes) * os.sysconf("SC_PAGE_SIZE") / 2**20)
        files.append(max(len(os.listdir(process / "fd")) for process in processes))
    latencies, load.latencies = sorted(load.latencies), []
    assert latencies, "no record was acknowledged for a minute"
    return Minute(len(latencies) * RECORD_BYTES / 60e6, latencies[len(latencies) * 99 // 100] * 1000, statistics.mean(memory),
                  statistics.mean(files), (sum(node.processor_seconds() for node in nodes) - before) / 60 * 100)


def judge(minutes: list[Minute]) -> None:
    third, uneven = len(minutes) // 3, []
    for name in Minute._fields:
        second, last = (statistics.median(getattr(minute, name) for minute in part) for part in (minutes[third:-third], minutes[-third:]))
        print(f"{name}: {second:.1f} in the second third, {last:.1f} in the last")
        if name in FLAT and not FLAT[name][0] <= last / second <= FLAT[name][1]:
            uneven.append(name)
    slow = sum(minute.p99_milliseconds >= SLOW_MILLISECONDS for minute in minutes)
    print(f"p99 under {SLOW_MILLISECONDS} ms in {len(minutes) - slow} of {len(minutes)} minutes")
    assert 12 * slow <= len(minutes), "too many slow minutes"
    assert not uneven, f"not flat: {', '.join(uneven)}"


def run(site: Site, store: Store, duration: int) -> None:
    store.create_bucket()
    # The store's proxy would share Python's interpreter lock with the producer.
    environment = {**store.environment, "AWS_ENDPOINT_URL": f"http://127.0.0.1:{store.port}"}
    cluster = ProgLog(site, 3, issue_certificates(site.folder / "certificates", nodes=3), FLAGS, environment=environment)
    cluster.create([NewTopic(name, PARTITIONS, config={"retention.ms": str(max(duration // 6, 5) * 60_000)}) for name in TOPICS])
    load, minutes = Load(cluster), []
    context = multiprocessing.get_context("spawn")
    counts = [context.Value("q", 0) for _ in PAUSES]
    groups = [context.Process(target=consume, args=(cluster.settings(group_id=f"group-{number}"), pause, load.start, count), daemon=True)
              for number, (pause, count) in enumerate(zip(PAUSES, counts))]
    for group in groups:
        group.start()
    print("minute", *Minute._fields, "lag_of_groups", flush=True)
    for number in range(duration):
        minutes.append(measure_minute(cluster, load, number))
        print(number + 1, *(f"{value:.1f}" for value in minutes[-1]), *(load.sent - count.value for count in counts), flush=True)
        threading.Thread(target=store.vacuum, daemon=True).start()
        assert all(group.is_alive() for group in groups), "a consumer has failed"
    assert not any(producer.flush(TIMEOUT) for producer in load.producers)
    deadline = time.monotonic() + 2 * max(PAUSES)
    while time.monotonic() < deadline and any(count.value < load.sent for count in counts):
        groups[-1].join(1)
    eventually("every group has every record", lambda: all(count.value == load.sent for count in counts))
    print(f"each group has read {load.sent} records once, in order")
    for name in COUNTERS:
        total = sum(node.metric(name, default=0) for node in cluster.nodes.values())
        print(f"{name}: {total / 1e9:.1f} GB")
        assert total > 0
    judge(minutes)


def main() -> None:
    # So that the store ends too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    with tempfile.TemporaryDirectory(dir=sys.argv[1]) as folder, Site(folder) as site:
        store_folder = site.enter_context(tempfile.TemporaryDirectory(dir=os.environ.get("STORE_FOLDER") or folder))
        store = Store(f"{store_folder}/store", NICENESS)
        site.callback(store.process.wait)
        site.callback(store.process.kill)
        run(site, store, int(sys.argv[2]) if sys.argv[2:] else 60)


if __name__ == "__main__":
    main()
