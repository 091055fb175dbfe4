"""The load of MergeBenchmark. Prints the p99 in ms without and with merges, then the worst use of a disk and its bound in MB."""

import contextlib
import itertools
import json
import os
import random
import subprocess
import sys
import threading
import time

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

BROKER, ADDRESS, LOGCTL, SECONDS, SEGMENT_BYTES, *DISKS = sys.argv[1:]
RATE, VALUE, KEYS = 2000, bytes(1000), 5000
SETTINGS = ([{"retention.ms": str(seconds * 1000)} for seconds in [5, 15, 45] * 11] + [{"retention.bytes": "1000000"}] * 5
            + [{"retention.ms": str(365 * 86_400_000)}] * 2 + [{"cleanup.policy": "compact"}])
# The topics that keep everything get few records, and the compacted one a fifth.
WEIGHTS = list(itertools.accumulate([20] * 38 + [2] * 2 + [190]))
admin = AdminClient({"bootstrap.servers": BROKER})


def load(prefix, settings, seconds):
    """The 99th percentile of the time until a record is acknowledged, at a fixed rate."""
    topics, times, errors = [f"{prefix}{number}" for number in range(len(settings))], [], []
    for creation in admin.create_topics([NewTopic(name, 1, config=own) for name, own in zip(topics, settings)]).values():
        creation.result()
    producer = Producer({"bootstrap.servers": BROKER, "linger.ms": 0,
                         "on_delivery": lambda error, message: errors.append(error) if error else times.append(message.latency())})
    start = time.monotonic()
    for number in range(RATE * seconds):
        producer.produce(random.choices(topics, cum_weights=WEIGHTS)[0], VALUE, str(random.randrange(KEYS)))
        if number % 20 == 0:
            producer.poll(0)
            time.sleep(max(0, start + number / RATE - time.monotonic()))
    assert producer.flush(60) == 0 and not errors, errors[:3]
    # In the first seconds the client looks for its topics.
    times = sorted(times[3 * RATE:])
    return times[len(times) * 99 // 100] * 1000


def used_bytes():
    def of(file):
        with contextlib.suppress(FileNotFoundError):
            return file.stat().st_blocks * 512
        return 0

    # The reserve is a part of the free space.
    return max(sum(of(file) for file in os.scandir(disk) if file.name != "merge-reserve.new") for disk in DISKS)


def live_bytes():
    """By the offsets that clients are told of, and for the compacted topic by its keys."""
    total = 0
    for topic in map(json.loads, subprocess.check_output([LOGCTL, "topics", "list", "--format", "json", "--addr", ADDRESS]).splitlines()):
        (partition,) = topic["partitions"]
        records = min(KEYS, partition["latest"]) if "cleanup" in topic else partition["latest"] - partition["earliest"]
        total += records * partition["appended_bytes"] / max(1, partition["latest"])
    return total


def watch(samples):
    while True:
        bound = 1.5 * live_bytes() + 4 * int(SEGMENT_BYTES)
        samples.append((used_bytes(), bound))
        time.sleep(random.uniform(0.5, 1.5))


samples: list[tuple[float, float]] = []
watcher = threading.Thread(target=watch, args=[samples], daemon=True)
watcher.start()
before = load("kept", [{}] * len(SETTINGS), 40)
for number in range(len(SETTINGS)):
    subprocess.check_output([LOGCTL, "topics", "delete", f"kept{number}", "--purge", "--yes", "--addr", ADDRESS])
deadline = time.monotonic() + 120
while used_bytes() > 3 * int(SEGMENT_BYTES):
    assert time.monotonic() < deadline, "the purged topics keep their disk space"
    time.sleep(0.5)
samples.clear()
during = load("mixed", SETTINGS, int(SECONDS))
assert watcher.is_alive()
print(before, during, *(size / 1e6 for size in max(samples, key=lambda sample: sample[0] / sample[1])))
