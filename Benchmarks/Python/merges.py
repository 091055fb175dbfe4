"""Keeps the sorting of segments out of a measurement."""

from collections.abc import Collection

from cluster import Logd, eventually

# A leader plans the next merge at once, unless it was busy within the last four seconds.
QUIET_SECONDS = 6
# A benchmark that waits for merges makes the servers look for work this often.
RETENTION_SECONDS = 2


def await_merges(nodes: Collection[Logd]) -> None:
    counts = [-1.0]

    def are_over() -> bool:
        counts.append(sum(node.metric("proglog_merge_read_bytes_total", 0) for node in nodes))
        return counts[-1] == counts[-2]

    eventually("the merges are over", are_over, every=QUIET_SECONDS)
