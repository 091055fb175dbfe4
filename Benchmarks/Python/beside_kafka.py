"""The benchmark `kafka`: the processor time that ProgLog's servers and Apache Kafka's brokers need for the same work.

The systems take turns, round by round, because a shared machine changes its speed within minutes.

The argument is a folder with 20 GB of disk space. Benchmarks/README.md describes the method and the variables. The
table goes to standard output, and progress to standard error.
"""

import contextlib
import itertools
import os
import pathlib
import re
import sys
import tempfile
import time
import traceback
from collections.abc import Iterator

from cost_clients import JAVA
from cost_systems import KafkaSystem, ProgLogSystem, System, Turn, Usage
from cost_table import Row, number, print_header, print_row
from cost_works import READING, READING_SORTED, WORKS, WRITING, Work
from kafka_peer import BROKER, MEASURED_JVM
from mirror_clusters import LOGD, Kafka, Site, issue_certificates

FOLDER = sys.argv[1]
WORK = re.compile(os.environ.get("WORK", ""))
SCALE = float(os.environ.get("SCALE") or 1)
ROUNDS = int(os.environ.get("ROUNDS") or 3)
WARM_UP_SECONDS = float(os.environ.get("KAFKA_WARM_UP") or 900)
FLAGS = os.environ.get("FLAGS", "").split()
PROFILES = os.environ.get("PROFILES")
PROGRAMS = {"ProgLog": LOGD, "the earlier release": os.environ.get("EARLIER_LOGD")}
# Kafka is warm once its compilers take less than this share of its time in a round.
WARM_COMPILER_SHARE = 0.05
MOST_WARM_UP_ROUNDS = 15
# A row may take this share of the time that is left for warming up. The first rows need the most.
WARM_UP_SHARE = 1 / 6
# A JVM compiles what has run thousands of times, which would take a paced load many minutes.
WARM_UP_HASTE = 5
# Kafka syncs each partition by itself, so a whole load would take it long.
SYNCING_SHARE = 0.5
Rounds = dict[System, list[Turn]]
Sorting = dict[System, Usage | None]


def row_name(work: Work, kind: str) -> str:
    return f"{work.name}: {kind}"


def chosen_kinds(work: Work) -> list[str]:
    return [kind for kind in work.targets if WORK.search(row_name(work, kind))]


@contextlib.contextmanager
def new_site() -> Iterator[Site]:
    with tempfile.TemporaryDirectory(dir=FOLDER) as folder, Site(folder) as site:
        yield site


def take_turn(system: System, kind: str, scale: float = SCALE, haste: int = 1) -> Turn:
    turn = system.write(scale, haste) if kind == WRITING else system.read()
    work, usage = system.work, turn.usage
    cost = f"{number(usage.servers / work.unit.of(turn.amount))} {work.unit.name}"
    compilers = f", compilers +{usage.compilers / usage.servers:.0%}" if usage.compilers else ""
    print(f"{time.strftime('%T')} {row_name(work, kind)}, {system.name}: {cost}{compilers}", file=sys.stderr)
    return turn


class WarmUp:
    def __init__(self) -> None:
        self.seconds_left = WARM_UP_SECONDS

    def run(self, kafka: KafkaSystem, kind: str) -> None:
        began = time.monotonic()
        for _ in range(MOST_WARM_UP_ROUNDS):
            if time.monotonic() - began >= WARM_UP_SHARE * self.seconds_left:
                break
            usage = take_turn(kafka, kind, haste=WARM_UP_HASTE).usage
            if usage.compilers < WARM_COMPILER_SHARE * (usage.servers + usage.compilers):
                break
        self.seconds_left -= time.monotonic() - began


WARM_UP = WarmUp()


class Comparison:
    """One work on all systems. The first of `ours` is the one that is profiled."""

    def __init__(self, work: Work, ours: list[ProgLogSystem], kafka: KafkaSystem | None) -> None:
        self.work = work
        self.ours = ours
        self.kafka = kafka
        self.systems: list[System] = [*ours, kafka] if kafka else [*ours]

    def profile(self, kind: str) -> contextlib.AbstractContextManager[None]:
        return self.ours[0].profile(PROFILES, row_name(self.work, kind))

    def take_rounds(self, kind: str) -> Rounds:
        if self.kafka:
            WARM_UP.run(self.kafka, kind)
        rounds: Rounds = {system: [] for system in self.systems}
        with self.profile(kind):
            for _, system in itertools.product(range(ROUNDS), self.systems):
                # No turn pays for what the one before has left in the page cache.
                os.sync()
                rounds[system].append(take_turn(system, kind))
        return rounds

    def report(self, kind: str, rounds: Rounds, sorting: Sorting, syncing: list[Turn]) -> None:
        kafka = rounds[self.kafka] if self.kafka else []
        for system in self.ours:
            name = row_name(self.work, kind) if system is self.ours[0] else f"  {system.name}"
            target = self.work.targets[kind]
            print_row(Row(name, self.work.unit, target, rounds[system], sorting.get(system), kafka, syncing))

    def run(self) -> None:
        """The steps are in this order because sorting and Kafka's syncing cannot be taken back."""
        kinds = chosen_kinds(self.work)
        rounds: dict[str, Rounds] = {}
        sorting: Sorting = {}
        syncing = []
        if WRITING in kinds:
            rounds[WRITING] = self.take_rounds(WRITING)
        else:
            for system in self.systems:
                system.write(SCALE)
        if READING in kinds:
            rounds[READING] = self.take_rounds(READING)
        for system in self.ours:
            system.check_unsorted()
        if WRITING in kinds:
            with self.profile("sorting"):
                sorting = {system: system.sort() for system in self.ours}
        if READING_SORTED in kinds:
            for system in self.ours:
                system.sort_all()
            rounds[READING_SORTED] = self.take_rounds(READING_SORTED)
        if WRITING in kinds and self.kafka:
            self.kafka.sync_each_write()
            os.sync()
            syncing = [take_turn(self.kafka, WRITING, SCALE * SYNCING_SHARE)]
        for kind in kinds:
            self.report(kind, rounds[kind], *((sorting, syncing) if kind == WRITING else ({}, [])))


def compare(work: Work, brokers: Kafka | None, certificates: pathlib.Path | None) -> None:
    """ProgLog gets new servers for each work. Kafka keeps its brokers, so that their code stays compiled."""
    kafka = KafkaSystem(brokers, work) if brokers else None
    with contextlib.ExitStack() as stack:
        ours = [
            ProgLogSystem(name, program, stack.enter_context(new_site()), certificates, FLAGS, work)
            for name, program in PROGRAMS.items()
            if program
        ]
        Comparison(work, ours, kafka).run()


def main() -> None:
    failed = []
    print_header()
    for servers, works in itertools.groupby(filter(chosen_kinds, WORKS), lambda work: work.servers):
        with new_site() as site:
            site.callback(JAVA.stop)
            certificates = issue_certificates(site.folder / "certificates", servers) if servers > 1 else None
            brokers = Kafka(site, servers, BROKER, MEASURED_JVM, certificates) if os.environ.get("KAFKA_HOME") else None
            for work in works:
                try:
                    compare(work, brokers, certificates)
                except Exception:
                    # The other works go on, because it has taken minutes to warm Kafka up.
                    traceback.print_exc()
                    failed.append(work.name)
                    JAVA.stop()
    if failed:
        sys.exit(f"failed: {'; '.join(failed)}")


if __name__ == "__main__":
    main()
