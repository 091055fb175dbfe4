"""Apache Kafka as the peer of a benchmark. Its brokers take one work after another, so that their code stays compiled."""

import pathlib
from collections.abc import Iterable

from mirror_clusters import KAFKAS_OWN_JVM, TIMEOUT, Kafka, Program, eventually, results
from processor_time import threads_named

# Kafka's defaults where mirror_clusters.py has others, and deleted topics that leave the disk soon. An idle broker looks for
# them each time that delay is over, so with 0 it would wake up every millisecond.
BROKER = """
    broker.heartbeat.interval.ms=2000
    broker.session.timeout.ms=9000
    log.cleaner.backoff.ms=15000
    log.index.size.max.bytes=10485760
    log.segment.delete.delay.ms=500
    log.initial.task.delay.ms=500
    """
# A compiler thread that ended would take its processor time with it.
MEASURED_JVM = {**KAFKAS_OWN_JVM, "KAFKA_OPTS": "-XX:-UseDynamicNumberOfCompilerThreads"}


def compiler_threads(servers: Iterable[Program]) -> list[pathlib.Path]:
    return [task for server in servers for task in threads_named(server.process.pid, ("C1 Compiler", "C2 Compiler"))]


def delete_topics(cluster: Kafka, topics: list[str]) -> None:
    results(cluster.admin.delete_topics(topics, operation_timeout=TIMEOUT, request_timeout=TIMEOUT))
    folder, prefixes = cluster.nodes[0].log.parent, tuple(f"{topic}-" for topic in topics)
    eventually("the topics have left the disk", lambda: not any(path.name.startswith(prefixes) for path in folder.glob("kafka-?/*")))
