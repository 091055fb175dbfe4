"""The table of beside_kafka.py, in Markdown. Its columns have fixed widths, so that each row can be printed at once."""

import statistics
from collections.abc import Callable, Iterable
from typing import NamedTuple

from cost_systems import Turn, Usage
from cost_works import Unit

WIDTHS = {
    "Work": 42,
    "Unit": 9,
    "ProgLog": 7,
    "Its sorting": 11,
    "Kafka": 6,
    "Syncing Kafka": 13,
    "Ratio": 9,
    "Target": 6,
    "Loop's share": 12,
    "Loop": 6,
    "Loop, µs/request": 16,
    "Kafka's compilers": 17,
}
NOT_MEASURED = "–"


class Row(NamedTuple):
    name: str
    unit: Unit
    target: float
    ours: list[Turn]
    # The cost for each unit.
    sorting: Usage | None
    kafka: list[Turn]
    syncing: list[Turn]


def number(value: float | None) -> str:
    if value is None:
        return NOT_MEASURED
    return f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2}f}"


def print_cells(cells: Iterable[str]) -> None:
    padded = (cell.ljust(width) for cell, width in zip(cells, WIDTHS.values(), strict=True))
    print(f"| {' | '.join(padded)} |", flush=True)


def print_header() -> None:
    print_cells(WIDTHS)
    print_cells("-" * width for width in WIDTHS.values())


def print_row(row: Row) -> None:
    """A ratio that misses its target is bold."""

    def median(turns: list[Turn], seconds: Callable[[Usage], float]) -> float:
        return statistics.median(seconds(turn.usage) / row.unit.of(turn.amount) for turn in turns)

    def with_sorting(seconds: Callable[[Usage], float]) -> float:
        return median(row.ours, seconds) + (seconds(row.sorting) if row.sorting else 0)

    def servers(usage: Usage) -> float:
        return usage.servers

    ours = with_sorting(servers)
    loop = with_sorting(lambda usage: usage.loop)
    kafka = median(row.kafka, servers) if row.kafka else None
    ratio = compilers = NOT_MEASURED
    if kafka:
        ratio = number(ours / kafka) if ours / kafka <= row.target else f"**{number(ours / kafka)}**"
        compilers = f"+{median(row.kafka, lambda usage: usage.compilers) / kafka:.0%}"
    print_cells(
        [
            row.name,
            row.unit.name,
            number(ours),
            number(row.sorting.servers if row.sorting else None),
            number(kafka),
            number(median(row.syncing, servers) if row.syncing else None),
            ratio,
            f"{row.target:g}",
            f"{loop / with_sorting(lambda usage: usage.loops_server):.0%}",
            number(loop),
            number(statistics.median(turn.usage.loop * 1e6 / max(1, turn.usage.requests) for turn in row.ours)),
            compilers,
        ]
    )
