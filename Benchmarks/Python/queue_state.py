"""The load of QueueStateBenchmark: three nodes without queues, and then with 1,000 queues and 100,000 records that wait for a retry.

At the end it lowers the table's limit, fills it, and checks that the refusal loses nothing. The argument is a folder. Each row of the result
is a line of JSON.
"""

import importlib
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import time
from typing import Any

import grpc
from confluent_kafka import Producer
from confluent_kafka.admin import NewTopic

from cluster import TIMEOUT, Logd, eventually
from mirror_clusters import ProgLog, Site

QUEUES, RETRIES_OF_QUEUE = 1000, 100
# The queues above leave space for about 16,000 records in the small table.
SMALL_TABLE, STANDARD_TABLE, OVERFLOW_RECORDS = "6MiB", "32MiB", 50_000
HOUR_MILLISECONDS = 3_600_000
ROUNDS, ROUND_SECONDS, PRODUCE_RATE = 3, 6, 250
PROTOS = pathlib.Path(__file__).parents[2] / "Proto"


class Queues:
    """Calls the node that leads now."""

    def __init__(self, cluster: ProgLog) -> None:
        leader = cluster.leader()
        assert isinstance(leader, Logd)
        self.channel = grpc.insecure_channel(f"127.0.0.1:{leader.ports['rpc']}", [("grpc.enable_http_proxy", 0)])

    def call(self, package: str, method: str, **fields: Any) -> Any:
        messages = vars(importlib.import_module(f"{package}.queues_pb2"))
        request = messages[f"{method}Request"](**fields).SerializeToString()
        return messages[f"{method}Response"].FromString(self.channel.unary_unary(f"/{package}.Queues/{method}")(request, timeout=TIMEOUT))

    def create(self, name: str, topic: str) -> None:
        settings = {"share.record.lock.duration.ms": str(HOUR_MILLISECONDS)}
        self.call("proglog.admin.v1", "CreateQueue", name=name, topics=[topic], settings=settings)

    def postpone_next(self, name: str) -> list[int]:
        """Gives each record another backoff than its neighbors, so that it takes a range of its own. Returns the offsets."""
        deliveries = self.call("log.v2", "Receive", queue=name, max_records=1000, wait_milliseconds=100).deliveries
        verdicts = [{"receipt": job.receipt, "action": "ACTION_RELEASE", "delay_milliseconds": HOUR_MILLISECONDS + job.record.offset}
                    for job in deliveries]
        assert not verdicts or not self.call("log.v2", "Acknowledge", queue=name, acknowledgements=verdicts).ended_receipts
        return [job.record.offset for job in deliveries]

    def in_backoff(self) -> int:
        return sum(queue.counts.in_backoff for queue in self.call("proglog.admin.v1", "ListQueues").queues)


def fill(cluster: ProgLog, topics: list[str], records: int) -> None:
    cluster.create([NewTopic(topic, 1) for topic in topics])
    producer = Producer(cluster.settings(queue_buffering_max_messages=0))
    for topic in topics:
        for _ in range(records):
            producer.produce(topic, b"job")
    assert producer.flush(TIMEOUT) == 0


def producer_p99(cluster: ProgLog) -> float:
    """Milliseconds from when each record should have been sent, so that a pause of the server counts for all that it delays."""
    producer, delays = Producer(cluster.settings(linger_ms=0)), []
    producer.produce("load", b"first")
    producer.flush(TIMEOUT)
    start = time.monotonic()
    for number in range(ROUND_SECONDS * PRODUCE_RATE):
        planned = start + number / PRODUCE_RATE
        time.sleep(max(0, planned - time.monotonic()))
        producer.produce("load", bytes(1024))
        assert producer.flush(TIMEOUT) == 0
        delays.append(time.monotonic() - planned)
    return sorted(delays)[len(delays) * 99 // 100] * 1000


def resident_mebibytes(pid: int) -> float:
    return int(re.findall(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) / 1024


def milliseconds_to_open(node: Logd) -> float:
    node.kill()
    start = time.monotonic()
    node.start()
    eventually("the node serves", lambda: node.log_lines('"msg":"serving'), every=0.002)
    elapsed = time.monotonic() - start
    node.await_ready()
    return elapsed * 1000


def measure(cluster: ProgLog) -> dict[tuple[str, str], list[float]]:
    leader = cluster.leader()
    follower = next(node for node in cluster.nodes.values() if node is not leader)
    return {("a producer's p99", "ms"): [producer_p99(cluster) for _ in range(ROUNDS)],
            ("the leader's memory", "MiB"): [resident_mebibytes(leader.process.pid)],
            ("a follower's memory", "MiB"): [resident_mebibytes(follower.process.pid)],
            ("time to open after a kill", "ms"): [milliseconds_to_open(follower) for _ in range(ROUNDS)]}


def overflow(cluster: ProgLog) -> None:
    fill(cluster, ["overflow"], OVERFLOW_RECORDS)
    queues, offsets, refusal = Queues(cluster), list[int](), ""
    queues.create("overflow", "overflow")
    cluster.logctl("cluster", "limits", "--group-bytes", SMALL_TABLE)
    deadline = time.monotonic() + TIMEOUT
    while len(offsets) < OVERFLOW_RECORDS and time.monotonic() < deadline:
        try:
            offsets += queues.postpone_next("overflow")
        except grpc.RpcError as error:
            assert error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED, error
            refusal = error.details()
            print(f"refused after {len(offsets)} records: {refusal}", file=sys.stderr)
            cluster.logctl("cluster", "limits", "--group-bytes", STANDARD_TABLE)
    assert "--group-bytes" in refusal, "the limit was never reached"
    assert offsets == list(range(OVERFLOW_RECORDS))
    old = cluster.leader()
    old.kill()
    old.start()
    expected = QUEUES * RETRIES_OF_QUEUE + OVERFLOW_RECORDS
    eventually("a new leader has all retries", lambda: Queues(cluster).in_backoff() == expected, tolerating=(grpc.RpcError,))


def main() -> None:
    with tempfile.TemporaryDirectory(dir=sys.argv[1]) as folder, Site(folder) as site:
        sources = [*PROTOS.glob("log/v2/*.proto"), PROTOS / "proglog/admin/v1/queues.proto"]
        subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I", PROTOS, "--python_out", folder, *sources], check=True)
        sys.path.insert(0, folder)
        cluster = ProgLog(site, 3)
        fill(cluster, ["load"], 1)
        empty = measure(cluster)
        names = [f"queue-{number}" for number in range(QUEUES)]
        fill(cluster, names, RETRIES_OF_QUEUE)
        queues = Queues(cluster)
        for name in names:
            queues.create(name, name)
            eventually("all records wait", lambda: RETRIES_OF_QUEUE - 1 in queues.postpone_next(name))
        assert queues.in_backoff() == QUEUES * RETRIES_OF_QUEUE
        for (name, unit), values in measure(cluster).items():
            print(json.dumps({"name": name, "unit": unit, "peer": "empty", "ours": values, "theirs": empty[name, unit]}), flush=True)
        overflow(cluster)


if __name__ == "__main__":
    main()
