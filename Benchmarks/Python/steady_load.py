"""The load of SteadyBenchmark: ProgLog, an earlier release and Apache Kafka take records at fixed rates, one system at a time.

The argument is a folder with 30 GB of disk space. "Fixed rates" in Benchmarks/README.md has the method and the environment variables.
Each row of the result is a line of JSON; progress goes to standard error.
"""

import itertools
import os
import pathlib
import re
import sys
import tempfile
import time
from collections.abc import Mapping
from typing import NamedTuple

from mirror_clusters import LOGD, Site
from steady_client import Client, Window, build, connected
from steady_report import WINDOWS, Report, say
from steady_systems import KafkaSystem, ProgLogSystem
from steady_works import CLIENTS, FULL_SPEED, WORKS, Shape, Work, records_in

WINDOW, WARM_UP = float(os.environ.get("WINDOW") or 10), float(os.environ.get("WARM_UP") or 15)
KAFKA_WARM_UP = float(os.environ.get("KAFKA_WARM_UP") or 900)
RESULTS = pathlib.Path(os.environ.get("RESULTS") or ".build/steady.jsonl")
LOCATIONS = {"proglog": LOGD, "earlier": os.environ.get("EARLIER_LOGD", ""), "kafka": os.environ.get("KAFKA_HOME", "")}
# Seconds that a client may be behind. A warm-up has more, so that its backlog is gone when the measurement begins.
MAX_DELAY, WARM_UP_MAX_DELAY = 5, 15
# Kafka is warm when the compilers of all its brokers take less than this share of a core, for this many seconds.
QUIET_COMPILERS, QUIET_SECONDS = 0.05, 4


class Run(NamedTuple):
    """The works of one client process."""

    client: str
    shape: Shape
    works: list[Work]


def is_chosen(variable: str, name: str) -> bool:
    return bool(re.search(os.environ.get(variable, ""), name))


def plan(system: str) -> list[Run]:
    chosen = [work for work in WORKS if system in work.systems and is_chosen("WORK", work.name)]
    shapes = [(shape, list(works)) for shape, works in itertools.groupby(chosen, lambda work: work.shape)]
    runs = [Run(client, shape, [work for work in works if client in work.clients]) for shape, works in shapes for client in CLIENTS]
    return [run for run in runs if run.works and is_chosen("CLIENT", run.client)]


def warm_up(client: Client, work: Work, seconds: float) -> list[Window]:
    # Minutes at full speed would fill the disk.
    rate = work.rate or records_in(40)
    return client.step(rate, max(round(rate * seconds), 1), 1, WARM_UP_MAX_DELAY)


def await_compilers(client: Client, work: Work, seconds: float) -> float:
    """Returns the seconds that it took."""
    began, share = time.monotonic(), None
    while (share is None or share >= QUIET_COMPILERS) and time.monotonic() + QUIET_SECONDS / 2 < began + seconds:
        for window in warm_up(client, work, QUIET_SECONDS):
            share = window.spent.compilers / window.spent.wall
    if share is not None:
        say(f"kafka warm-up with {work.name}: compilers {100 * share:.0f} % of a core")
    return time.monotonic() - began


def rehearse(kafka: KafkaSystem, runs: list[Run], commands: Mapping[str, list[str]], seconds: float) -> float:
    """A JVM discards compiled code when a new kind of load takes another branch, so Kafka sees every shape before any is measured.

    Returns the seconds of load."""
    # Backwards: the high rates make code hot soonest, and the last topics are those of the first measurement.
    kinds = [next(alike) for _, alike in itertools.groupby(runs, lambda run: run.shape)]
    spent = 0.0
    while kinds and (share := (seconds - spent) / len(kinds)) > QUIET_SECONDS / 2:
        run = kinds.pop()
        try:
            with kafka.serving(run.shape) as servers, connected(commands[run.client], servers, run.shape) as client:
                spent += await_compilers(client, run.works[0], share)
        except Exception as error:
            # The measurements may still work, and they show how warm Kafka was.
            say(f"kafka warm-up with {run.works[0].name} failed: {error!r}")
    return spent


def measure(name: str, client: Client, work: Work, warm_up_seconds: float) -> list[Window]:
    # No work pays for what the one before has left in the page cache.
    os.sync()
    warm_up(client, work, warm_up_seconds)
    say(f"{name} {work.name} starts: pids {','.join(str(node.process.pid) for node in client.servers.nodes)} client {client.process.pid}")
    records = records_in(1000 / WINDOWS) if work.rate == FULL_SPEED else max(round(work.rate * WINDOW), 1)
    return client.step(work.rate, records, WINDOWS, MAX_DELAY)


def measure_system(name: str, site: Site, runs: list[Run], report: Report) -> None:
    commands = {client: build(site, client) for client in {run.client for run in runs}}
    system = KafkaSystem(site) if name == "kafka" else ProgLogSystem(site, LOCATIONS[name])
    warm_up_left = 0.0
    if isinstance(system, KafkaSystem):
        warm_up_left = KAFKA_WARM_UP - rehearse(system, runs, commands, KAFKA_WARM_UP * 2 / 3)
    for index, run in enumerate(runs):
        try:
            with system.serving(run.shape) as servers:
                term = servers.term()
                with connected(commands[run.client], servers, run.shape) as client:
                    warm_up_left -= await_compilers(client, run.works[0], warm_up_left / (len(runs) - index))
                    for work in run.works:
                        # After its first work the client is warm, and only has to settle at the new rate.
                        windows = measure(f"{name} {run.client}", client, work, WARM_UP if work is run.works[0] else WARM_UP / 5)
                        assert servers.term() == term, "there was an election"
                        report.add(name, run.client, work, windows)
        except Exception as error:
            report.fail(name, run.client, run.works, error)


def main() -> None:
    if len(sys.argv) != 2 or not os.path.isdir(sys.argv[1]):
        sys.exit(__doc__)
    report = Report(RESULTS)
    for name, location in LOCATIONS.items():
        if not is_chosen("SYSTEM", name) or not (runs := plan(name)):
            continue
        if not location:
            say(f"{name} is skipped: KAFKA_HOME and EARLIER_LOGD name the peers")
            continue
        try:
            with tempfile.TemporaryDirectory(dir=sys.argv[1]) as folder, Site(folder) as site:
                measure_system(name, site, runs, report)
        except Exception as error:
            for run in runs:
                report.fail(name, run.client, run.works, error)
    if not report.results:
        sys.exit("WORK, CLIENT and SYSTEM leave nothing to measure")
    report.print_table()
    if failed := [" ".join(key) for key, result in report.results.items() if "error" in result]:
        sys.exit(f"failed: {', '.join(failed)}; all results are in {RESULTS}")


if __name__ == "__main__":
    main()
