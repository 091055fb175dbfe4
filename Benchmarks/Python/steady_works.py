"""The works of steady_load.py."""

from collections.abc import Mapping
from typing import NamedTuple

from perf_clients import LARGE, RECORD_BYTES

SYSTEMS = ("proglog", "earlier", "kafka")
CLIENTS = ("java", "librdkafka")
FULL_SPEED = 0


class Shape(NamedTuple):
    """Works of one shape differ only in their rate, so one client process takes them all."""

    topics: int
    partitions: int
    groups: int = 1
    producer_settings: Mapping[str, str] = {}


class Work(NamedTuple):
    name: str
    shape: Shape
    # Records a second.
    rate: int
    systems: tuple[str, ...] = SYSTEMS
    clients: tuple[str, ...] = CLIENTS


def records_in(megabytes: float) -> int:
    return round(megabytes * 1e6 / RECORD_BYTES)


PLOTTED = Shape(1, 16)
# Works with the same topics are neighbours, because Kafka is slow to create them. The highest rate is last: it may leave a backlog.
WORKS = [
    Work("trickle", Shape(100, 10), 100),
    Work("groups", Shape(100, 10, groups=3), records_in(2)),
    Work("single", Shape(1, 1, producer_settings={"linger.ms": "0"}), 200),
    Work("20mb", PLOTTED, records_in(20)),
    *(Work(f"rate-{rate}mb", PLOTTED, records_in(rate), ("proglog", "kafka"), ("java",)) for rate in (5, 1, 40)),
    Work("bulk", Shape(1, 12, groups=0, producer_settings=LARGE), FULL_SPEED),
    *(Work(f"partitions-{count}", Shape(100, count // 100), 100, ("proglog",), ("java",)) for count in (100, 10_000)),
]
