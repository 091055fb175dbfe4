"""ProgLog and Apache Kafka as beside_kafka.py measures them: each has one topic, and tells what its servers spend."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import time
import uuid
from collections.abc import Iterator
from typing import NamedTuple

from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType

from cluster import TIMEOUT, Logd, Program
from cost_clients import Amount, Backlog, Load, Topic
from cost_works import Work
from kafka_peer import compiler_threads, delete_topics
from mirror_clusters import Cluster, Kafka, ProgLog, Site, eventually, results
from processor_time import process_seconds, seconds_by_thread, task_seconds

# Servers are at rest if each takes less than this share of a core for that long.
RESTING_SHARE, RESTING_SECONDS = 0.1, 0.1
# A leader puts off sorting until its next round if it was busy within this time. See SortPolicy.
BUSY_SECONDS = 4
# An idle server looks for work once a second, and it takes two such looks to start a merge.
QUIET_SECONDS = 3
# A merge at this rate still pauses after each step, so it costs as much as by default, but it is over sooner.
MERGE_RATE = "--merge-rate=512MiB"
# Three servers and their client share the cores, and an election would spoil a round.
PATIENT = "--election-timeout=5s"


class Usage(NamedTuple):
    """Processor time, in seconds. The last three are ProgLog's alone, for the server with the busiest main loop."""

    servers: float
    # These are not part of `servers`.
    compilers: float = 0
    loop: float = 0
    loops_server: float = 0
    requests: float = 0


class Turn(NamedTuple):
    amount: Amount
    usage: Usage


def spent(before: list[Usage], after: list[Usage]) -> Usage:
    """Takes a sample of each server at two times."""
    each = [Usage(*(b - a for a, b in zip(*pair, strict=True))) for pair in zip(before, after, strict=True)]
    busiest = max(each, key=lambda usage: usage.loop)
    return busiest._replace(
        servers=sum(usage.servers for usage in each), compilers=sum(usage.compilers for usage in each)
    )


class System:
    def __init__(self, name: str, cluster: Cluster, servers: list[Program], work: Work) -> None:
        self.name = name
        self.servers = servers
        self.work = work
        self.topic = Topic(cluster, uuid.uuid4().hex, work.partitions)
        cluster.create([NewTopic(self.topic.name, work.partitions)])
        ends = self.topic.ends()
        self.backlog = Backlog(self.topic, ends, ends, Amount(0, 0))

    def sample(self) -> list[Usage]:
        raise NotImplementedError

    def measure(self, load: Load) -> Turn:
        eventually(f"{self.name} is at rest", self.is_resting, every=0)
        before = self.sample()
        amount = load()
        return Turn(amount, spent(before, self.sample()))

    def is_resting(self) -> bool:
        before = self.sample()
        time.sleep(RESTING_SECONDS)
        return spent(before, self.sample()).servers < RESTING_SHARE * RESTING_SECONDS * len(self.servers)

    def write(self, scale: float, haste: int = 1) -> Turn:
        with self.work.writer.connect(self.topic, scale, haste) as load:
            turn = self.measure(load)
        self.backlog = Backlog(self.topic, self.backlog.ends, self.topic.ends(), turn.amount)
        return turn

    def read(self) -> Turn:
        return self.measure(lambda: self.work.reader(self.backlog))


class KafkaSystem(System):
    def __init__(self, brokers: Kafka, work: Work) -> None:
        # The topic of the work before is deleted only now, because that takes long and the last work can do without.
        if old := [name for name in brokers.admin.list_topics(timeout=TIMEOUT).topics if not name.startswith("__")]:
            delete_topics(brokers, old)
        self.compilers = [compiler_threads([node]) for node in brokers.nodes]
        super().__init__("Kafka", brokers, brokers.nodes, work)

    def sample(self) -> list[Usage]:
        compilers = [sum(map(task_seconds, threads)) for threads in self.compilers]
        totals = [process_seconds(server.process.pid) for server in self.servers]
        return [Usage(total - compiling, compiling) for total, compiling in zip(totals, compilers, strict=True)]

    def sync_each_write(self) -> None:
        entry = ConfigEntry("flush.messages", "1", incremental_operation=AlterConfigOpType.SET)
        change = ConfigResource(ResourceType.TOPIC, self.topic.name, incremental_configs=[entry])
        results(self.topic.cluster.admin.incremental_alter_configs([change]))
        self.name = "syncing Kafka"


def sample_node(node: Logd) -> Usage:
    threads = seconds_by_thread(node.process.pid)
    # NIO numbers its groups of event loops as they are created, the main one first.
    main = min(name for name in threads if name.startswith("NIO-ELT"))
    total = process_seconds(node.process.pid)
    return Usage(total, loop=threads[main], loops_server=total)


def count_requests(node: Logd) -> float:
    return sum(map(float, re.findall(r"^proglog_kafka_requests_total\S* (\S+)$", node.ops("/metrics"), re.MULTILINE)))


class ProgLogSystem(System):
    """A new cluster. It is on hold until `sort` or `sort_all`, so that no merge disturbs a turn."""

    def __init__(
        self, name: str, program: str, site: Site, certificates: pathlib.Path | None, flags: list[str], work: Work
    ) -> None:
        flags = [MERGE_RATE, *([PATIENT] if work.servers > 1 else []), *work.flags, *flags]
        self.cluster = ProgLog(site, work.servers, certificates, flags, program)
        self.nodes = list(self.cluster.nodes.values())
        eventually("all servers vote", lambda: self.nodes[0].metric("proglog_raft_voters", 0) == work.servers)
        self.cluster.logctl("cluster", "hold")
        self.is_held = True
        self.written: list[Amount] = []
        self.last_write = time.monotonic()
        super().__init__(name, self.cluster, list(self.nodes), work)

    def sample(self) -> list[Usage]:
        return [sample_node(node) for node in self.nodes]

    def measure(self, load: Load) -> Turn:
        # The scrapes are outside of the measured time.
        before = [count_requests(node) for node in self.nodes]
        amount, usage = super().measure(load)
        requests = max(count_requests(node) - count for node, count in zip(self.nodes, before, strict=True))
        return Turn(amount, usage._replace(requests=requests))

    def write(self, scale: float, haste: int = 1) -> Turn:
        turn = super().write(scale, haste)
        self.written.append(turn.amount)
        self.last_write = time.monotonic()
        return turn

    def total(self, metric: str) -> float:
        return sum(node.metric(metric, 0) for node in self.nodes)

    def sealed_segments(self) -> list[pathlib.Path]:
        folders = [self.cluster.site.folder / node.name for node in self.nodes]
        return [path for folder in folders for path in sorted(folder.glob("*.store"))[:-1]]

    def check_unsorted(self) -> None:
        assert self.total("proglog_merge_written_bytes_total") == 0, "some records were sorted during the hold"

    def resume(self) -> None:
        if self.is_held:
            self.cluster.logctl("cluster", "resume")
        self.is_held = False

    def sort(self) -> Usage | None:
        """Lets the servers sort what they want to, and returns the cost for each unit that was written.

        The open segment would be sorted like the others once it is full, so it counts at their cost for each byte.
        Returns None if there are no others."""
        sealed_bytes = sum(path.stat().st_size for path in self.sealed_segments())
        if sealed_bytes == 0:
            return None
        sealed_share = min(1, sealed_bytes / self.total("proglog_log_appended_bytes_total"))
        time.sleep(max(0, self.last_write + BUSY_SECONDS - time.monotonic()))
        before = self.sample()
        self.resume()
        after, quiet_since = self.sample(), time.monotonic()
        while self.sealed_segments() and time.monotonic() - quiet_since < QUIET_SECONDS:
            if not self.is_resting():
                after, quiet_since = self.sample(), time.monotonic()
        if not self.sealed_segments():
            eventually(f"{self.name} is at rest", self.is_resting, every=0)
            after = self.sample()
        assert self.total("proglog_merge_failures_total") == 0, "a merge has failed"
        if self.total("proglog_merge_read_bytes_total") == 0:
            return Usage(0)
        units = sealed_share * sum(map(self.work.unit.of, self.written))
        return Usage(*(seconds / units for seconds in spent(before, after)))

    def sort_all(self) -> None:
        """Erases a record at the end of the log. That merges all segments up to it, also the open one."""
        self.resume()
        self.cluster.logctl("topics", "create", "erased")
        self.cluster.logctl("produce", "--topic", "erased", "last")
        self.cluster.logctl("topics", "trim", "erased", "--before=1", "--yes")
        self.cluster.logctl("log", "merge")
        # The rest are the headers of entries, and entries without records.
        least_bytes = 0.8 * self.total("proglog_log_appended_bytes_total")
        eventually("all records are in merged files", lambda: self.total("proglog_merged_bytes") >= least_bytes, 10)

    @contextlib.contextmanager
    def profile(self, folder: str | None, row: str) -> Iterator[None]:
        """Records the servers' stacks in `folder`, if there is one."""
        if not folder:
            yield
            return
        os.makedirs(folder, exist_ok=True)
        file = pathlib.Path(folder, "-".join(re.findall(r"\w+", re.sub("[,']", "", row))) + ".data")
        pids = ",".join(str(node.process.pid) for node in self.nodes)
        # It starts disabled, and acknowledges the command once it records.
        options = "--quiet -e cpu-clock -g --no-buildid --no-buildid-cache --delay=-1 --control=fd:0,1".split()
        command = ["perf", "record", *options, "-p", pids, "-o", str(file)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as perf:
            assert perf.stdin and perf.stdout
            try:
                print("enable", file=perf.stdin, flush=True)
                assert perf.stdout.readline(), "perf has failed"
                yield
            finally:
                perf.send_signal(signal.SIGINT)
                perf.wait(TIMEOUT)
