"""Turns the windows of steady_load.py into figures, and writes them for people, for the plot and for SteadyBenchmark."""

import itertools
import json
import math
import pathlib
import statistics
import sys
import time
from typing import Any

from perf_clients import megabytes
from steady_client import Window
from steady_works import FULL_SPEED, PLOTTED, Work

WINDOWS = 5
# For each figure, its name and unit. Percentages are of one core unless they say otherwise.
LABELS = {
    "median_ms": ("median", "ms"), "p99_ms": ("p99", "ms"), "mb_per_s": ("sent", "MB/s"),
    "client_percent": ("client", "%"), "servers_percent": ("servers", "%"), "leader_percent": ("leader", "%"),
    "leader_us_per_record": ("leader", "µs/record"), "client_s_per_gb": ("client", "s/GB"), "servers_s_per_gb": ("servers", "s/GB"),
    "leader_s_per_gb": ("leader", "s/GB"), "compilers_share": ("compilers", "% of the servers' time"),
}


def say(text: str) -> None:
    print(time.strftime("%T"), text, file=sys.stderr, flush=True)


def percentile(window: Window, share: float) -> float:
    """A record that never arrived counts as infinitely late."""
    rank = math.ceil(share * (len(window.latencies) + window.missing))
    return window.latencies[rank - 1] if rank <= len(window.latencies) else math.inf


def shortfall(work: Work, windows: list[Window]) -> str | None:
    """Why the system did not keep up, if it did not."""
    if len(windows) < WINDOWS:
        return f"the producer gave up in window {len(windows) + 1}"
    if missing := sum(max(window.missing, 0) for window in windows):
        return f"{missing} records did not arrive in time"
    if not work.shape.groups:
        return None
    medians = [percentile(window, 0.5) / 1000 for window in windows]
    if max(medians) > 1:
        return f"a window's median was {max(medians):.1f} s"
    rises = [after - before for before, after in itertools.pairwise(medians)]
    if min(rises) > 0 and sum(rises) > 0.01 * sum(window.spent.wall for window in windows[1:]):
        return "the backlog grew in every window"
    return None


def figures(system: str, work: Work, window: Window) -> dict[str, float]:
    spent, size = window.spent, megabytes(window.records)
    found = {"median_ms": percentile(window, 0.5), "p99_ms": percentile(window, 0.99)} if work.shape.groups else {}
    found["mb_per_s"] = size / spent.wall
    unit, scale = ("s_per_gb", 1000 / size) if work.rate == FULL_SPEED else ("percent", 100 / spent.wall)
    found |= {f"client_{unit}": spent.client * scale, f"servers_{unit}": spent.servers * scale}
    if system == "kafka":
        return found | {"compilers_share": 100 * spent.compilers / spent.servers}
    return found | {f"leader_{unit}": spent.first_server * scale, "leader_us_per_record": 1e6 * spent.first_server / window.records}


def finite(values: dict[str, float]) -> dict[str, float]:
    """JSON has no infinity."""
    return {name: round(value, 4) for name, value in values.items() if math.isfinite(value)}


class Report:
    def __init__(self, file: pathlib.Path) -> None:
        file.parent.mkdir(parents=True, exist_ok=True)
        self.file = file
        self.results: dict[tuple[str, str, str], dict[str, Any]] = {}

    def append(self, system: str, client: str, work: Work, text: str, **fields: Any) -> None:
        self.results[system, client, work.name] = fields
        head = {"time": time.strftime("%FT%T"), "system": system, "client": client, "work": work.name,
                "offered_mb_per_s": megabytes(work.rate), "plotted": work.shape == PLOTTED and client == "java"}
        with self.file.open("a") as output:
            print(json.dumps(head | fields), file=output)
        say(f"{system} {client} {work.name}: {text}")

    def add(self, system: str, client: str, work: Work, windows: list[Window]) -> None:
        each, behind = [figures(system, work, window) for window in windows], shortfall(work, windows)
        medians = {name: statistics.median(own[name] for own in each) for name in each[0]} if each else {}
        parts = [f"DID NOT KEEP UP ({behind})"] if behind else []
        parts += [f"{LABELS[name][0]} {value:.2f} {LABELS[name][1]}" for name, value in medians.items()]
        self.append(system, client, work, ", ".join(parts), did_not_keep_up=behind, medians=finite(medians), windows=list(map(finite, each)))

    def fail(self, system: str, client: str, works: list[Work], error: Exception) -> None:
        """Those of the works that have no result yet."""
        for work in works:
            if (system, client, work.name) not in self.results:
                self.append(system, client, work, f"FAILED: {error!r}", error=repr(error))

    def print_table(self) -> None:
        """The systems' windows are not pairs, so only their medians are compared."""
        def row(name: str, unit: str, ours: float, peer: str = "", theirs: float | None = None) -> None:
            print(json.dumps({"name": name, "unit": unit, "ours": [ours], "peer": peer, "theirs": [theirs] if theirs else None}))

        for client, work in dict.fromkeys(key[1:] for key in self.results):
            systems = {key[0]: result for key, result in self.results.items() if key[1:] == (client, work) and "medians" in result}
            for system, result in systems.items():
                if result["did_not_keep_up"]:
                    row(f"{work}, {client}: {system} DID NOT KEEP UP", "windows sent", len(result["windows"]))
            for figure, (label, unit) in LABELS.items():
                values = {system: result["medians"][figure] for system, result in systems.items() if figure in result["medians"]}
                ours = values.pop("proglog", None) if len(values) > 1 else None
                for system, value in values.items():
                    if ours is None:
                        row(f"{work}, {client}: {label} ({system})", unit, value)
                    else:
                        row(f"{work}, {client}: {label}", unit, ours, system, value)
