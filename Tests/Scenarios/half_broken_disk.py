"""Freezes and slows the disks of three nodes, and prints the longest pause of consumers that have their default settings.

It needs root, for file systems on loop devices. LOGD and LOGCTL name the programs."""

import contextlib
import pathlib
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator

from confluent_kafka import Consumer, Producer
from mirror_clusters import Program, ProgLog, Site, eventually

TOPIC = "orders"
FAULT_SECONDS = 10
LONGEST_PAUSE_SECONDS = 5
# It delays each sync by the microseconds in a file that is named after the process.
SLOW_SYNC = r"""
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int descriptor) {
  char path[4096];
  unsigned delay = 0;
  snprintf(path, sizeof path, "%s/%d", getenv("SYNC_DELAYS"), getpid());
  FILE *file = fopen(path, "r");
  if (file) {
    if (fscanf(file, "%u", &delay) == 1) usleep(delay);  // This is the fault: a slow disk.
    fclose(file);
  }
  return syscall(SYS_fdatasync, descriptor);
}
"""
# `hack/deps` installs the jars.
TAIL = pathlib.Path(__file__).with_name("Tail.java")


def run(*command: object) -> None:
    subprocess.run([str(word) for word in command], check=True)


@contextlib.contextmanager
def file_system(folder: pathlib.Path) -> Iterator[None]:
    image = folder.with_suffix(".image")
    folder.mkdir()
    run("truncate", "--size", "2G", image)
    run("mkfs.ext4", "-q", image)
    run("mount", "-o", "loop", image, folder)
    try:
        yield
    finally:
        run("umount", "--lazy", folder)


class Clients:
    """A producer of 50 records a second, and the times at which each consumer gets records."""

    def __init__(self, site: Site, cluster: ProgLog) -> None:
        self.site, self.brokers, self.is_over = site, cluster.brokers, threading.Event()
        self.arrivals: dict[str, list[float]] = {}
        self.threads: list[threading.Thread] = []
        site.callback(self.stop)
        self.start(self.produce)
        self.add("librdkafka", self.librdkafka)
        self.add("Java", self.java)
        eventually("every consumer has records", lambda: all(self.arrivals.values()))

    def start(self, work: Callable[[], None]) -> None:
        self.threads.append(threading.Thread(target=work, daemon=True))
        self.threads[-1].start()

    def stop(self) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join(LONGEST_PAUSE_SECONDS)

    def add(self, name: str, records: Callable[[], Iterator[object]]) -> None:
        times = self.arrivals[name] = []

        def note() -> None:
            for _ in records():
                times.append(time.monotonic())

        self.start(note)

    def produce(self) -> None:
        producer = Producer({"bootstrap.servers": self.brokers, "log_level": 0})
        while not self.is_over.wait(0.02):
            producer.produce(TOPIC, b"record")
            producer.poll(0)

    def librdkafka(self) -> Iterator[object]:
        with contextlib.closing(Consumer({"bootstrap.servers": self.brokers, "group.id": "librdkafka", "log_level": 0})) as consumer:
            consumer.subscribe([TOPIC])
            while not self.is_over.is_set():
                if (record := consumer.poll(0.1)) and not record.error():
                    yield record

    def java(self) -> Iterator[object]:
        process = subprocess.Popen(["java", "-cp", f"{sys.prefix}/java/*", TAIL, self.brokers, TOPIC], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.site.callback(process.kill)
        yield from process.stdout or []

    def longest_pauses(self, start: float, end: float) -> dict[str, float]:
        def longest(times: list[float]) -> float:
            edges = [start, *(moment for moment in times if start < moment < end), end]
            return max(later - earlier for earlier, later in zip(edges, edges[1:]))

        return {name: longest(times) for name, times in self.arrivals.items()}


class Trial:
    def __init__(self, site: Site) -> None:
        self.folder = site.folder
        for number in range(3):
            site.enter_context(file_system(site.folder / f"node-{number}"))
        run("cc", "-shared", "-fPIC", "-o", site.folder / "slow.so", site.file("slow.c", SLOW_SYNC))
        self.cluster = ProgLog(site, 3, environment={"LD_PRELOAD": f"{site.folder}/slow.so", "SYNC_DELAYS": str(site.folder)})
        self.cluster.logctl("topics", "create", TOPIC)
        self.clients = Clients(site, self.cluster)

    def probe(self, name: str, path: str) -> str:
        port = self.cluster.ops_ports[list(self.cluster.nodes).index(name)]
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/{path}", timeout=10) as answer:
                return str(answer.read().decode())
        except urllib.error.HTTPError as error:
            return f"{error.code} {error.read().decode().strip()}"

    def leader(self) -> str:
        return eventually("a node leads", lambda: next(
            (name for name in self.cluster.nodes if "\nproglog_raft_is_leader 1" in self.probe(name, "metrics")), None))

    def handovers(self) -> int:
        return sum(node.output().count("handing leadership to a member with a faster disk") for node in self.cluster.nodes.values())

    def watch(self, fault: str, expects_handover: bool) -> None:
        start, before = time.monotonic(), self.handovers()
        handed_over = None
        while time.monotonic() < start + FAULT_SECONDS:
            if handed_over is None and self.handovers() > before:
                handed_over = time.monotonic() - start
            time.sleep(0.05)
        pauses = self.clients.longest_pauses(start, time.monotonic())
        print(f"{fault}: {'no handover' if handed_over is None else f'handover after {handed_over:.1f} s'}; longest pause:",
              ", ".join(f"{name} {pause:.1f} s" for name, pause in pauses.items()), flush=True)
        assert self.handovers() - before == int(expects_handover), f"{self.handovers() - before} handovers"
        assert max(pauses.values()) < LONGEST_PAUSE_SECONDS

    def freeze(self, name: str, role: str) -> None:
        run("fsfreeze", "--freeze", self.folder / name)
        try:
            self.watch(f"the {role}'s disk is frozen", expects_handover=role == "leader")
            readiness, status = self.probe(name, "readyz"), self.cluster.attempt("cluster", "status")
            assert readiness.startswith("503") and "does not complete writes" in readiness, readiness
            assert "does not complete writes" in status.stdout, status
        finally:
            run("fsfreeze", "--unfreeze", self.folder / name)
        eventually("the cluster is healthy", lambda: "\n! " not in self.cluster.attempt("cluster", "status").stdout)

    def delay_syncs(self, milliseconds: Callable[[Program], int]) -> None:
        for node in self.cluster.nodes.values():
            (self.folder / str(node.process.pid)).write_text(str(1000 * milliseconds(node)))

    def run(self) -> None:
        for _ in range(3):
            self.freeze(self.leader(), "leader")
        self.freeze(next(name for name in self.cluster.nodes if name != self.leader()), "follower")
        slow = self.cluster.nodes[self.leader()]
        self.delay_syncs(lambda node: 50 if node is slow else 5)
        self.watch("the leader's syncs take 50 ms, the others' 5", expects_handover=True)
        self.delay_syncs(lambda _: 500)
        self.watch("all syncs take 500 ms", expects_handover=False)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary, Site(temporary) as site_of_trial:
        Trial(site_of_trial).run()
