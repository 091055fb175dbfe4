"""The load of QueueBenchmark: 100 share consumers of Java on one partition, at three nodes of ProgLog and at three brokers of Kafka.

The argument is a folder with 15 GB of disk space. WORK is a regular expression that chooses rows by name. Without KAFKA_HOME, ProgLog runs
alone. Each row of the result is a line of JSON; progress goes to standard error.
"""

import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Iterable
from typing import NamedTuple

from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType

from kafka_peer import BROKER
from mirror_clusters import KAFKAS_OWN_JVM, Cluster, Kafka, ProgLog, Program, Site, results
from perf_clients import SOURCES
from processor_time import process_seconds

WORKERS = 100
# Each work reads the same topic from its start, and must not reach its end.
RECORDS = int(os.environ.get("RECORDS") or 24_000_000)
# Together, the windows are as long as a slow job.
WINDOWS, WINDOW_SECONDS = 4, 5
# Kafka repeats its first work for this long, so that its code is compiled.
KAFKA_WARM_UP_SECONDS = int(os.environ.get("KAFKA_WARM_UP") or 150)
SHARE_SETTINGS = "share.coordinator.state.topic.num.partitions=1\ngroup.share.max.size=1000\n"


class Work(NamedTuple):
    name: str
    job_milliseconds: int
    warm_up_seconds: int
    # See Workers.java. At 10,000 jobs a second, 200 slow ones run at a time.
    spares: int = 0
    # With whole batches, the 2,000 locks of a partition are enough for only a few of the workers.
    poll_records: int = 10
    mode: str = "record_limit"


EMPTY, SHORT, SLOW = Work("empty jobs", 0, 15), Work("jobs of 10 ms", 10, 15), Work("one job in 1,000 takes 20 s", 10, 30, spares=210)
BATCHES = Work("empty jobs in whole batches", 0, 12, poll_records=500, mode="batch_optimized")


class Window(NamedTuple):
    jobs: int
    seconds: float
    server_seconds: float


def measure(work: Work, java: list[str], cluster: Cluster, servers: Iterable[Program]) -> list[Window]:
    group = uuid.uuid4().hex
    start = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
    results(cluster.admin.incremental_alter_configs([ConfigResource(ResourceType.GROUP, group, incremental_configs=[start])]))
    command = [*java, group, *map(str, [WORKERS, work.spares, work.job_milliseconds, work.poll_records, work.mode])]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as workers:
        assert workers.stdout
        samples = []
        for seconds in [work.warm_up_seconds] + [WINDOW_SECONDS] * WINDOWS:
            time.sleep(seconds)
            print(file=workers.stdin, flush=True)
            jobs = int(workers.stdout.readline())
            samples.append(Window(jobs, time.monotonic(), sum(process_seconds(server.process.pid) for server in servers)))
    assert samples[-1].jobs < RECORDS, "the workers have reached the end of the topic: raise RECORDS"
    windows = [Window(new.jobs - old.jobs, new.seconds - old.seconds, new.server_seconds - old.server_seconds)
               for old, new in zip(samples, samples[1:])]
    print(time.strftime("%T"), type(cluster).__name__, work.name, windows, file=sys.stderr, flush=True)
    return windows


def run(works: list[Work], is_kafka: bool) -> dict[Work, list[Window]]:
    with tempfile.TemporaryDirectory(dir=sys.argv[1]) as folder, Site(folder) as site:
        jars = f"{sys.prefix}/java/*"
        subprocess.run(["javac", "-cp", jars, "-d", folder, SOURCES / "Workers.java"], check=True)
        cluster: Kafka | ProgLog = Kafka(site, 3, BROKER + SHARE_SETTINGS, KAFKAS_OWN_JVM) if is_kafka else ProgLog(site, 3)
        servers = list[Program](cluster.nodes if isinstance(cluster, Kafka) else cluster.nodes.values())
        # The client's optimizing compiler would take the processors from the servers for minutes.
        java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xms2g", "-cp", f"{folder}:{jars}", "Workers", cluster.brokers, "jobs"]
        cluster.create([NewTopic("jobs", 1)])
        cluster.ends([("jobs", 0)])
        subprocess.run([*java, str(RECORDS)], check=True)
        assert cluster.ends([("jobs", 0)]) == {("jobs", 0): RECORDS}
        os.sync()
        warm = time.monotonic() + KAFKA_WARM_UP_SECONDS
        while is_kafka and time.monotonic() < warm:
            measure(works[0], java, cluster, servers)
        return {work: measure(work, java, cluster, servers) for work in works}


def rows(work: Work, measured: dict[Work, list[Window]]) -> dict[tuple[str, str], list[float]]:
    rates = {done: [window.jobs / window.seconds for window in windows] for done, windows in measured.items()}
    if work != SLOW:
        costs = [window.server_seconds / window.jobs * 1e6 for window in measured[work]]
        return {(work.name, "jobs/s"): rates[work], ("  the servers' processor time", "µs/job"): costs}
    # A queue that is held up works in bursts, so only the mean of all windows counts.
    rate = statistics.mean(rates[work])
    share = {("  of the rate without slow jobs", "%"): [100 * rate / statistics.mean(rates[SHORT])]} if SHORT in rates else {}
    return {(work.name, "jobs/s"): [rate], **share}


def main() -> None:
    works = [work for work in (EMPTY, SHORT, SLOW, BATCHES) if re.search(os.environ.get("WORK", ""), work.name)]
    ours, theirs = run(works, is_kafka=False), run(works, is_kafka=True) if os.environ.get("KAFKA_HOME") else None
    for work in works:
        for (name, unit), values in rows(work, ours).items():
            peer = rows(work, theirs)[name, unit] if theirs else None
            print(json.dumps({"name": name, "unit": unit, "peer": "Kafka", "ours": values, "theirs": peer}), flush=True)


if __name__ == "__main__":
    main()
