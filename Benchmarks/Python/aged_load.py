"""Three members on the manifests that AgedBenchmark.swift has made up.

aged_load.py FOLDER
"""

import contextlib
import json
import os
import pathlib
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

from cluster import Logd, eventually, fixed_ports, is_starting
from made_up_store import MadeUpStore
from programs import LOGCTL, LOGD

# With the archive's intervals at a tenth of their defaults, this long has the requests of an hour.
HOUR_SECONDS = 360
FLAGS = (
    "--archive-url=s3://made-up",
    "--archive-interval=1s",
    "--archive-retention=24m",
    "--max-store-bytes=4MiB",
    "--local-bytes=32MiB",
)
# They fill a dozen segments, so that files are merged, stored and evicted.
RECORDS = ("x" * 10_000 + "\n") * 5000
PATIENCE_SECONDS = 900
Figure = tuple[str, str, float]


def logctl(nodes: list[Logd], *arguments: str, text: str = "") -> "subprocess.CompletedProcess[str]":
    addresses = ",".join(f"127.0.0.1:{node.ports['rpc']}" for node in nodes)
    return subprocess.run(
        [LOGCTL, *arguments, "--addr", addresses, "--timeout=120"], input=text, text=True, capture_output=True
    )


def await_metric(nodes: list[Logd], series: str, least: float) -> None:
    eventually(
        f"{series} is {least}",
        lambda: max(node.metric(series, 0) for node in nodes) >= least,
        PATIENCE_SECONDS,
        0.5,
        is_starting,
    )


def memory(nodes: list[Logd], field: str) -> float:
    """Returns the most MiB of any node, by proc(5)."""
    texts = [pathlib.Path(f"/proc/{node.process.pid}/status").read_text() for node in nodes]
    return max(int(text.partition(f"{field}:")[2].split()[0]) for text in texts) / 1024


def form(nodes: list[Logd]) -> Iterator[Figure]:
    nodes[0].start()
    nodes[0].await_serving()
    await_metric(nodes[:1], "proglog_archive_restorable_timestamp_seconds", time.time())
    began = time.monotonic()
    for node in nodes[1:]:
        node.start(f"--start-join-addrs=127.0.0.1:{nodes[0].ports['rpc']}")
    await_metric(nodes[:1], "proglog_raft_voters", len(nodes))
    for node in nodes:
        node.await_ready()
    yield "until two new members vote", "s", time.monotonic() - began


def restart(nodes: list[Logd]) -> Iterator[Figure]:
    for node in nodes:
        node.kill()
    began = time.monotonic()
    for node in nodes:
        node.start()
    for node in nodes:
        node.await_ready()
    logctl(nodes, "produce", "--topic=years", "now").check_returncode()
    yield "from the start until all are ready, and take a record", "s", time.monotonic() - began
    await_metric(nodes, "proglog_archive_restorable_timestamp_seconds", time.time())
    yield "  until the backup has it", "s", time.monotonic() - began


def idle_and_write(nodes: list[Logd], store: MadeUpStore) -> Iterator[Figure]:
    store.requests.clear()
    time.sleep(HOUR_SECONDS)
    # The hour ends with a collection, whose listing is not quicker than in a real one.
    listings = -1
    while store.requests["LIST"] > listings + 2:
        listings = store.requests["LIST"]
        time.sleep(2)
    yield "requests in an idle hour", "requests", store.requests.total()
    yield "  listings among them", "requests", store.requests["LIST"]
    logctl(nodes, "produce", "--topic=years", text=RECORDS).check_returncode()
    await_metric(nodes, "proglog_evicted_bytes_total", 1)
    yield (
        "longest turn of the loop, with merges",
        "ms",
        1000 * max(node.metric("proglog_event_loop_longest_turn_seconds") for node in nodes),
    )
    yield "peak memory of the leader", "MiB", memory(nodes, "VmHWM")
    yield "peak memory of the smallest member", "MiB", min(memory([node], "VmHWM") for node in nodes)
    eventually("status finds no problem", lambda: logctl(nodes, "cluster", "status").returncode == 0, every=1)


def measure(folder: pathlib.Path) -> Iterator[Figure]:
    with MadeUpStore(folder) as store, contextlib.ExitStack() as stack:
        threading.Thread(target=store.serve_forever, daemon=True).start()
        stack.callback(store.shutdown)
        # A member that has made the files keeps an index of times for each.
        for key in store.keys:
            (folder / "a" / f"{key.rpartition('/')[2]}.times").touch()
        os.sync()
        environment = {
            "AWS_ENDPOINT_URL": f"http://127.0.0.1:{store.server_port}",
            "AWS_ACCESS_KEY_ID": "tester",
            "AWS_SECRET_ACCESS_KEY": "sesame",
            "AWS_REGION": "us-east-1",
        }
        nodes = [
            Logd(LOGD, folder, name, *FLAGS, ports=ports, environment=environment)
            for name, ports in zip("abc", fixed_ports(3), strict=True)
        ]
        for node in nodes:
            stack.callback(node.kill)
        for stage in (form(nodes), restart(nodes), idle_and_write(nodes, store)):
            for figure in stage:
                print(folder.name, *figure, file=sys.stderr, flush=True)
                yield figure


def main() -> None:
    tenth, whole = (list(measure(pathlib.Path(sys.argv[1], size))) for size in ("tenth", "whole"))
    for (name, unit, value), (_, _, smaller) in zip(whole, tenth, strict=True):
        print(json.dumps({"name": name, "unit": unit, "peer": "a tenth", "ours": [value], "theirs": [smaller]}))


if __name__ == "__main__":
    main()
