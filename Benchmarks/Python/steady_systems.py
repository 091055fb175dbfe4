"""The servers of steady_load.py. A system provides NODES of them, with the topics of one shape and no others."""

import contextlib
import os
import pathlib
import tempfile
import uuid
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from confluent_kafka.admin import NewTopic

from kafka_peer import BROKER, MEASURED_JVM, compiler_threads, delete_topics
from mirror_clusters import Cluster, Kafka, ProgLog, Program, Site, eventually
from steady_works import Shape

NODES = int(os.environ.get("NODES") or 3)


class Servers(NamedTuple):
    cluster: Cluster
    topics: list[str]
    # ProgLog's leader is the first. All of Kafka's brokers lead partitions.
    nodes: Sequence[Program]
    compiler_threads: Sequence[pathlib.Path] = ()

    def term(self) -> float | None:
        """Changes with each election of ProgLog's leader."""
        if not isinstance(self.cluster, ProgLog):
            return None
        return max(node.metric("proglog_raft_term") for node in self.cluster.nodes.values())


def create_topics(cluster: Cluster, shape: Shape) -> list[str]:
    prefix = uuid.uuid4().hex[:8]
    topics = [f"{prefix}-{number}" for number in range(shape.topics)]
    cluster.create([NewTopic(topic, shape.partitions) for topic in topics])
    return topics


class ProgLogSystem:
    """New nodes each time, for a deleted topic would keep its disk space."""

    def __init__(self, site: Site, program: str) -> None:
        self.folder, self.program = site.folder, program

    @contextlib.contextmanager
    def serving(self, shape: Shape) -> Iterator[Servers]:
        with tempfile.TemporaryDirectory(dir=self.folder) as folder, Site(folder) as site:
            cluster = ProgLog(site, NODES, program=self.program)
            topics, nodes = create_topics(cluster, shape), cluster.nodes.values()
            leader = eventually("a node leads", lambda: next((node for node in nodes if node.metric("proglog_raft_is_leader")), None))
            yield Servers(cluster, topics, sorted(nodes, key=lambda node: node is not leader))


class KafkaSystem:
    """The same brokers each time, so that their code is compiled."""

    def __init__(self, site: Site) -> None:
        self.cluster = Kafka(site, NODES, BROKER + "log.initial.task.delay.ms=0\n", MEASURED_JVM)
        self.compilers = compiler_threads(self.cluster.nodes)
        assert self.compilers, "the brokers have no compiler threads of HotSpot"
        self.topics: list[str] = []
        self.partitions = 0

    @contextlib.contextmanager
    def serving(self, shape: Shape) -> Iterator[Servers]:
        for node in self.cluster.nodes:
            node.check()
        if (len(self.topics), self.partitions) != (shape.topics, shape.partitions):
            # Followers go through all their partitions for each fetch, so topics that stayed would slow the next work.
            unused, self.topics = self.topics, []
            if unused:
                delete_topics(self.cluster, unused)
            self.topics, self.partitions = create_topics(self.cluster, shape), shape.partitions
        self.cluster.await_replicas()
        yield Servers(self.cluster, self.topics, self.cluster.nodes, self.compilers)
