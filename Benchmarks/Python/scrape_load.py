"""The load of ScrapeBenchmark. Prints the median and the longest scrape, its series, and a producer's p99 with and without scrapes.

Times are in milliseconds.
"""

import concurrent.futures
import statistics
import sys
import time
import urllib.request
from collections.abc import Callable

from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

BROKER, OPS = sys.argv[1:]
TOPICS, PARTITIONS, GROUPS, TOPICS_OF_GROUP, SCRAPES = 1000, 10, 1000, 2, 100
# Seconds.
TIMEOUT = 300
admin, producer = AdminClient({"bootstrap.servers": BROKER}), Producer({"bootstrap.servers": BROKER})
names = [f"topic-{number}" for number in range(TOPICS)]


def write_everywhere() -> None:
    for name in names:
        for partition in range(PARTITIONS):
            producer.produce(name, bytes(100), partition=partition)
    assert producer.flush(TIMEOUT) == 0


def scrape() -> bytes:
    return bytes(urllib.request.urlopen(f"http://{OPS}/metrics", timeout=TIMEOUT).read())


def milliseconds(work: Callable[[], object]) -> float:
    start = time.monotonic()
    work()
    return (time.monotonic() - start) * 1000


def producer_p99(is_over: Callable[[], bool]) -> float:
    """Of one record at a time."""
    single, times = Producer({"bootstrap.servers": BROKER, "linger.ms": 0}), []

    def write() -> None:
        single.produce(names[0], bytes(100), partition=0)
        assert single.flush(TIMEOUT) == 0

    write()
    while not is_over():
        times.append(milliseconds(write))
    return statistics.quantiles(times, n=100)[-1]


def scrapes() -> list[float]:
    times = []
    for _ in range(SCRAPES):
        times.append(milliseconds(scrape))
        time.sleep(0.1)
    return times


for first in range(0, TOPICS, 100):
    for creation in admin.create_topics([NewTopic(name, PARTITIONS) for name in names[first:first + 100]]).values():
        creation.result()
for _ in range(3):
    write_everywhere()
for group in range(GROUPS):
    # The groups of a topic are at different offsets.
    offsets = [TopicPartition(names[(group + step) % TOPICS], partition, step) for step in range(TOPICS_OF_GROUP) for partition in range(PARTITIONS)]
    for change in admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(f"group-{group}", offsets)]).values():
        change.result()
write_everywhere()
deadline = time.monotonic() + TIMEOUT
while (text := scrape()).count(b"\nproglog_group_lag_seconds{") < GROUPS * TOPICS_OF_GROUP:
    assert time.monotonic() < deadline, "the lag of some groups stays unknown"
    time.sleep(1)
assert text.count(b"\nproglog_topic_kept_bytes{") > TOPICS

with concurrent.futures.ThreadPoolExecutor() as pool:
    start, running = time.monotonic(), pool.submit(scrapes)
    busy = producer_p99(running.done)
    end = 2 * time.monotonic() - start
    quiet = producer_p99(lambda: time.monotonic() > end)
series = sum(not line.startswith(b"#") for line in text.splitlines())
print(statistics.median(running.result()), max(running.result()), series, busy, quiet)
