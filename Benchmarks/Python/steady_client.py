"""Drives the load programs Steady.java and steady.c, which behave alike.

  PROGRAM ARRIVALS TOPIC,... GROUP,... bootstrap.servers=BROKERS [PRODUCER_SETTING=VALUE...]

Each line of input is a step: RATE RECORDS WINDOWS MAX_DELAY. The program sends WINDOWS times RECORDS, RATE a second; at rate 0 as fast as it
can, with a flush after each window. At each edge of a window it prints the number of the next record. It gives up when it is MAX_DELAY
seconds late, waits as long for its consumers, and prints "done". For each record, each consumer appends two native 64-bit integers to the
file ARRIVALS: the record's number, and the nanoseconds since it was scheduled. Records of other processes are ignored: overloaded brokers
still append those of a client that has ended.
"""

import contextlib
import itertools
import os
import pathlib
import struct
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Iterator
from typing import NamedTuple

from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition

from mirror_clusters import TIMEOUT, Site, eventually, results
from perf_clients import SOURCES, compile_with_librdkafka
from processor_time import process_seconds, task_seconds
from steady_systems import Servers
from steady_works import FULL_SPEED, Shape

ARRIVAL = struct.Struct("qq")


class Clocks(NamedTuple):
    """Seconds: those that have passed, and processor time."""

    wall: float
    client: float
    servers: float
    first_server: float
    compilers: float


class Window(NamedTuple):
    records: int
    spent: Clocks
    # In ms and ascending, over all groups.
    latencies: list[float]
    missing: int


def build(site: Site, client: str) -> list[str]:
    """Returns the command."""
    if client == "librdkafka":
        return [str(compile_with_librdkafka(site, "steady"))]
    jars = f"{sys.prefix}/java/*"
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-cp", jars, "-d", site.folder, SOURCES / "Steady.java"], check=True)
    return ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{site.folder}:{jars}", "Steady"]


def create_groups(servers: Servers, shape: Shape) -> list[str]:
    """They have committed the ends of the topics, so they get all new records, however late their consumers join."""
    ends = servers.cluster.ends(list(itertools.product(servers.topics, range(shape.partitions))))

    def commit(group: str) -> bool:
        offsets = ConsumerGroupTopicPartitions(group, [TopicPartition(*partition, end) for partition, end in ends.items()])
        answer = results(servers.cluster.admin.alter_consumer_group_offsets([offsets]))[group]
        return not any(partition.error for partition in answer.topic_partitions)

    groups = [uuid.uuid4().hex for _ in range(shape.groups)]
    for group in groups:
        eventually("the group has offsets", lambda: commit(group))
    return groups


class Client:
    def __init__(self, process: subprocess.Popen[str], arrivals: pathlib.Path, log: pathlib.Path, servers: Servers, groups: int) -> None:
        self.process, self.arrivals, self.log, self.servers, self.groups = process, arrivals, log, servers, groups

    def clocks(self) -> Clocks:
        nodes = [process_seconds(node.process.pid) for node in self.servers.nodes]
        compilers = sum(map(task_seconds, self.servers.compiler_threads))
        return Clocks(time.monotonic(), process_seconds(self.process.pid), sum(nodes), nodes[0], compilers)

    def edges(self, seconds: float) -> Iterator[tuple[int, Clocks]]:
        assert self.process.stdout
        watchdog = threading.Timer(seconds, self.process.kill)
        watchdog.start()
        try:
            while (line := self.process.stdout.readline()) != "done\n":
                assert line, f"the client has ended, or hung for {seconds:.0f} s: {self.log.read_text()[-2000:]}"
                yield int(line), self.clocks()
        finally:
            watchdog.cancel()

    def step(self, rate: int, records: int, windows: int, max_delay: int) -> list[Window]:
        """Returns the windows that the producer has finished."""
        os.truncate(self.arrivals, 0)
        print(rate, records, windows, max_delay, file=self.process.stdin, flush=True)
        edges = list(self.edges((records * windows / rate if rate else TIMEOUT) + 2 * max_delay + TIMEOUT))
        for node in self.servers.nodes:
            node.check()
        latencies: list[list[float]] = [[] for _ in range(windows)]
        for number, nanoseconds in ARRIVAL.iter_unpack(self.arrivals.read_bytes()):
            # A lower number is from the backlog of an earlier step.
            if (index := number - edges[0][0]) >= 0:
                latencies[index // records].append(nanoseconds / 1e6)
        return [Window(records, Clocks(*(end - start for start, end in zip(before, after))), sorted(own), records * self.groups - len(own))
                for ((_, before), (_, after)), own in zip(itertools.pairwise(edges), latencies)]


@contextlib.contextmanager
def connected(command: list[str], servers: Servers, shape: Shape) -> Iterator[Client]:
    """A client whose consumers have had a record of each topic."""
    folder = servers.nodes[0].log.parent
    arrivals, log = folder / "arrivals", folder / "client.log"
    arrivals.touch()
    arguments = [str(arrivals), ",".join(servers.topics), ",".join(create_groups(servers, shape)), f"bootstrap.servers={servers.cluster.brokers}",
                 *(f"{name}={value}" for name, value in shape.producer_settings.items())]
    with log.open("w") as errors, subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *command, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True) as process:
        try:
            client = Client(process, arrivals, log, servers, shape.groups)
            [first] = client.step(FULL_SPEED, shape.topics, windows=1, max_delay=60)
            assert not first.missing, f"{first.missing} of the first records did not arrive: {log.read_text()[-2000:]}"
            yield client
        finally:
            process.kill()
