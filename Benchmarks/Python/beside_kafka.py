"""The load of KafkaBenchmark: servers of ProgLog and as many brokers of Apache Kafka take the same work.

The systems take turns, round by round, because a shared machine changes its speed within minutes.

The argument is a folder with 30 GB of disk space. WORK is a regular expression that chooses rows by name, and ROUNDS says how many rounds
follow those that warm up (default 5). EARLIER_LOGD may name an earlier release with its logctl beside it,
which then takes the first rows too. Each row of the result is a line of JSON; progress goes to standard error.
"""

import collections
import contextlib
import json
import os
import pathlib
import re
import resource
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple

from confluent_kafka.admin import NewTopic

from kafka_peer import BROKER, MEASURED_JVM, compiler_threads, delete_topics
from merges import RETENTION_SECONDS, await_merges
from mirror_clusters import LOGD, Cluster, Kafka, ProgLog, Program, Site, issue_certificates
from perf_clients import LARGE, Java, Librdkafka, megabytes
from processor_time import seconds_by_thread, task_seconds

FOLDER, WORK, ROUNDS = sys.argv[1], re.compile(os.environ.get("WORK", "")), int(os.environ.get("ROUNDS") or 5)
EARLIER_LOGD = os.environ.get("EARLIER_LOGD")
ZSTD = {**LARGE, "compression.type": "zstd"}
# Kafka is warm once its compilers take less than this share of its time in a round.
WARM_COMPILER_SHARE = 0.05
MOST_WARM_UP_ROUNDS = 15


class Work(NamedTuple):
    name: str
    # produce, consume or latency.
    kind: str
    records: int
    settings: Mapping[str, str] = {}
    partitions: int = 12
    uses_java: bool = True


class Setup(NamedTuple):
    prefix: str
    works: list[Work]
    has_tls: bool = False
    broker_settings: str = ""
    flags: list[str] = []
    size: int = 3


LARGE_BACKLOG = Work("consume", "consume", 900_000, LARGE)
BACKLOGS = [LARGE_BACKLOG, Work("consume default batches", "consume", 900_000)]
SETUPS = [
    Setup("", [
        Work("produce, defaults", "produce", 300_000),
        Work("produce, 1,000 partitions", "produce", 300_000, partitions=1000),
        Work("produce, large batches", "produce", 600_000, LARGE),
        Work("produce, large batches with zstd", "produce", 400_000, ZSTD),
        *BACKLOGS,
        Work("one record at a time", "latency", 5000, partitions=1),
        Work("librdkafka produces", "produce", 600_000, uses_java=False),
        Work("librdkafka consumes", "consume", 900_000, uses_java=False)]),
    Setup("TLS: ", BACKLOGS, has_tls=True),
    Setup("one server: ", BACKLOGS, size=1),
    Setup("one server, TLS: ", BACKLOGS, has_tls=True, size=1),
    Setup("TLS and an I/O thread: ", [
        Work("produce, large batches with zstd", "produce", 400_000, ZSTD),
        LARGE_BACKLOG], has_tls=True, flags=["--io-threads=1"]),
    Setup("Kafka syncs too: ", [
        Work("produce, defaults", "produce", 100_000),
        Work("produce, large batches", "produce", 600_000, LARGE),
        Work("one record at a time", "latency", 5000, partitions=1)], broker_settings="log.flush.interval.messages=1\n"),
]


class Round(NamedTuple):
    """Processor time is in seconds for each GB."""

    figure: float
    processor: float
    client_processor: float
    threads: dict[str, float]
    compilers: float


def thread_seconds(node: Program) -> dict[str, float]:
    """Of a node's threads, by their job. NIO numbers its groups of event loops as they are created, the main one first."""
    seconds = seconds_by_thread(node.process.pid)
    main = min(name for name in seconds if name.startswith("NIO-ELT"))
    jobs = {main: "main loop", "NIO-ELT": "I/O threads", "log-storage": "storage thread", "TP-": "readers, workers and merges"}
    by_job: dict[str, float] = collections.defaultdict(float)
    for name, time_used in seconds.items():
        if job := next((job for prefix, job in jobs.items() if name.startswith(prefix)), None):
            by_job[job] += time_used
    return by_job


def prepare(work: Work, clients: tuple[Java, Librdkafka], cluster: Cluster, topic: str) -> Callable[[], float]:
    cluster.create([NewTopic(topic, work.partitions)])
    cluster.ends([(topic, index) for index in range(work.partitions)])
    client = clients[0] if work.uses_java else clients[1]
    if work.kind == "latency":
        return lambda: clients[0].latency(cluster, topic, work.records)
    if work.kind == "produce":
        return lambda: client.produce(cluster, topic, work.records, work.settings)
    client.produce(cluster, topic, work.records, work.settings)
    return lambda: client.consume(cluster, topic, work.partitions, work.records)


class System(NamedTuple):
    name: str
    load: Callable[[], float]
    servers: list[Program]
    # Only ProgLog has these.
    leader: Program | None = None
    settle: Callable[[], None] = lambda: None


def take_round(work: Work, system: System) -> Round:
    compilers = compiler_threads(system.servers)

    def sample() -> tuple[float, float, dict[str, float], float]:
        # The client is the only child that ends during a round.
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        return (sum(server.processor_seconds() for server in system.servers), ended.ru_utime + ended.ru_stime,
                thread_seconds(system.leader) if system.leader else {}, sum(map(task_seconds, compilers)))

    # No round pays for what the one before has left in the page cache.
    os.sync()
    before, figure, after = sample(), system.load(), sample()
    gigabytes = megabytes(work.records) / 1000
    threads = {job: (seconds - before[2][job]) / gigabytes for job, seconds in after[2].items()}
    turn = Round(figure, (after[0] - before[0]) / gigabytes, (after[1] - before[1]) / gigabytes, threads, (after[3] - before[3]) / gigabytes)
    print(f"{time.strftime('%T')} {system.name}, {work.name}: {figure:.2f}, {turn.processor:.2f} s/GB", file=sys.stderr, flush=True)
    if work.kind == "produce":
        system.settle()
    return turn


def measure(work: Work, systems: list[System]) -> list[list[Round]]:
    for system in systems:
        system.settle()
        for _ in range(MOST_WARM_UP_ROUNDS):
            turn = take_round(work, system)
            if turn.compilers < WARM_COMPILER_SHARE * turn.processor:
                break
    return [list(rounds) for rounds in zip(*([take_round(work, system) for system in systems] for _ in range(ROUNDS)))]


@contextlib.contextmanager
def proglog(setup: Setup, work: Work, clients: tuple[Java, Librdkafka], certificates: pathlib.Path | None, program: str) -> Iterator[System]:
    """On new nodes, for a deleted topic would keep its disk space."""
    with tempfile.TemporaryDirectory(dir=FOLDER) as folder, Site(folder) as site:
        cluster = ProgLog(site, setup.size, certificates, [f"--retention-interval={RETENTION_SECONDS}s", *setup.flags], program)
        if program != LOGD:
            # a48812b begins without topics.
            subprocess.run([pathlib.Path(program).with_name("logctl"), "cluster", "upgrade", "--yes", *cluster.access], check=True,
                           stdout=subprocess.DEVNULL)
        load, leader, nodes = prepare(work, clients, cluster, "load"), cluster.leader(), cluster.nodes.values()
        yield System("ProgLog" if program == LOGD else "earlier", load, list(nodes), leader, lambda: await_merges(nodes))
        assert cluster.leader() is leader, "the leader has changed"


@contextlib.contextmanager
def kafka(cluster: Kafka, work: Work, clients: tuple[Java, Librdkafka]) -> Iterator[System]:
    """On the same brokers each time, so that their code is compiled."""
    topic = uuid.uuid4().hex
    yield System("Kafka", prepare(work, clients, cluster, topic), cluster.nodes)
    delete_topics(cluster, [topic])


def report(name: str, work: Work, ours: list[Round], theirs: list[Round], earlier: list[Round]) -> None:
    def row(name: str, unit: str, of: Callable[[Round], float], peer: list[Round] = theirs) -> None:
        values = {"ours": [of(turn) for turn in ours], "theirs": [of(turn) for turn in peer] or None}
        print(json.dumps({"name": name, "unit": unit, "peer": "Kafka" if peer is theirs else "earlier", **values}), flush=True)

    unit = "ms" if work.kind == "latency" else "MB/s"
    row(name, unit, lambda turn: turn.figure)
    row("  the servers' processor time", "s/GB", lambda turn: turn.processor)
    row("  the same without Kafka's compilers", "s/GB", lambda turn: turn.processor - turn.compilers)
    row("  the client's processor time", "s/GB", lambda turn: turn.client_processor)
    for job in sorted(ours[0].threads):
        row(f"  the leader's {job}", "s/GB", lambda turn: turn.threads[job], peer=[])
    if earlier:
        row("  beside the earlier release", unit, lambda turn: turn.figure, earlier)
        row("  the servers' processor time", "s/GB", lambda turn: turn.processor, earlier)


def run(setup: Setup, works: list[Work]) -> None:
    with tempfile.TemporaryDirectory(dir=FOLDER) as folder, Site(folder) as site:
        certificates = issue_certificates(site.folder / "certificates", nodes=3) if setup.has_tls else None
        clients = Java(site, certificates), Librdkafka(site)
        brokers = Kafka(site, setup.size, BROKER + setup.broker_settings, MEASURED_JVM, certificates)
        programs = [LOGD, EARLIER_LOGD] if EARLIER_LOGD and not setup.prefix else [LOGD]
        for work in works:
            with contextlib.ExitStack() as stack:
                systems = [stack.enter_context(proglog(setup, work, clients, certificates, program)) for program in programs]
                ours, *earlier, theirs = measure(work, [*systems, stack.enter_context(kafka(brokers, work, clients))])
            report(setup.prefix + work.name, work, ours, theirs, earlier[0] if earlier else [])


def main() -> None:
    for setup in SETUPS:
        if works := [work for work in setup.works if WORK.search(setup.prefix + work.name)]:
            run(setup, works)


if __name__ == "__main__":
    main()
