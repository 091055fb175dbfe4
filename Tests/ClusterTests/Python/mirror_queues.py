"""Queues move from one ProgLog to another. MirrorTests.swift starts both.

SOURCE and TARGET are their gRPC addresses, BROKERS is the source's Kafka port, and OPS is the target's ops port.
"""

import http.client
import os
import pathlib
import subprocess
import sys
import unittest

import grpc

from cluster import TIMEOUT, eventually

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "Proto"))
SOURCE, TARGET = os.environ["SOURCE"], os.environ["TARGET"]
WORK, ADMIN, MIRRORS = "log/v2/queues", "proglog/admin/v1/queues", "proglog/admin/v1/mirrors"
MIRROR = f"old --from {os.environ['BROKERS']} --topics jobs"


def command(address, words):
    return [os.environ["LOGCTL"], *words.split(), "--addr", address, "--timeout", str(TIMEOUT)]


def logctl(address, words, status=0):
    result = subprocess.run(command(address, words), text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert result.returncode == status, f"{words}: {result.stdout}"
    return result.stdout


def call(address, file, method, **fields):
    messages, stubs = grpc.protos_and_services(f"{file}.proto")
    with grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)]) as channel:
        stub = getattr(stubs, f"{file.split('/')[-1].title()}Stub")(channel)
        return getattr(stub, method)(getattr(messages, f"{method}Request")(**fields), timeout=TIMEOUT)


def work(address, *actions):
    """Takes a record for each action, and returns their offsets. None keeps the lock."""
    offsets = []
    for action in actions:
        (job,) = call(address, WORK, "Receive", queue="workers", max_records=1, wait_milliseconds=50_000).deliveries
        offsets.append(job.record.offset)
        if action:
            call(address, WORK, "Acknowledge", queue="workers", acknowledgements=[{"receipt": job.receipt, "action": f"ACTION_{action}"}])
    return offsets


def described():
    return call(TARGET, MIRRORS, "DescribeMirror", mirror="old", with_offsets=True)


def starts():
    return {start.group: start.offset for start in described().queue_starts}


def metrics():
    connection = http.client.HTTPConnection(os.environ["OPS"], timeout=TIMEOUT)
    connection.request("GET", "/metrics")
    lines = connection.getresponse().read().decode().splitlines()
    connection.close()
    return lines


class Queues(unittest.TestCase):
    def test_move(self):
        self.copy()
        self.promote()
        self.check_bounds()
        self.check_health()

    def copy(self):
        for address, topic, queues, group in (SOURCE, "jobs", ["workers", "one"], "two"), (TARGET, "own", ["two"], "one"):
            logctl(address, f"topics create {topic}")
            logctl(address, f"groups reset {group} --topic {topic} --to earliest")
            for queue in queues:
                call(address, ADMIN, "CreateQueue", name=queue, topics=[topic])
        logctl(SOURCE, "produce --topic jobs 0 1 2 3 4 5 6 7 8 9")
        work(SOURCE, "ACCEPT", "ACCEPT")
        self.assertIn("workers is a share group, and only its start is copied", logctl(TARGET, f"mirror check {MIRROR}"))
        with subprocess.Popen(command(TARGET, f"mirror run {MIRROR}"), stdout=subprocess.DEVNULL) as copier:
            try:
                eventually("the start is copied", lambda: starts() == {"workers": 2})
                eventually("the copier names the refused queue", lambda: '"one" is a consumer group' in described().report.problem)
                self.assertRegex(logctl(TARGET, "mirror status old", status=1), "workers +ready to move")
            finally:
                copier.terminate()
        self.assertEqual(list(described().offsets), [])

    def promote(self):
        work(SOURCE, "ACCEPT", None, "ACCEPT")
        for group, reason in ("one", "is a consumer group"), ("two", "if a queue here has its name"):
            self.assertIn(reason, logctl(TARGET, f"mirror promote old --quiet-period 0 --wait 0.01 --groups {group}", status=1))
        logctl(TARGET, "mirror promote old --quiet-period 0 --groups workers")
        self.assertEqual(work(TARGET, "ACCEPT", "ACCEPT"), [3, 4])

    def check_bounds(self):
        def copy(mirror, queues):
            topic = described().topics[0].id
            call(TARGET, MIRRORS, "CopyQueueStarts", mirror=mirror, starts=[{"group": queue, "topic_id": topic, "offset": 99} for queue in queues])

        logctl(TARGET, "produce --topic jobs 10")
        copy("old", ["workers", "late"])
        self.assertRaisesRegex(grpc.RpcError, "ABORTED", copy, "another", ["stranger"])
        self.assertRaisesRegex(grpc.RpcError, "at most 100", copy, "old", map(str, range(101)))
        self.assertEqual(starts(), {"workers": 5, "late": 10})

    def check_health(self):
        def has(name, label, value):
            return any(line.startswith(f"proglog_queue_{name}") and '"workers"' in line and label in line and line.endswith(value) for line in metrics())

        self.assertTrue(has("blocked", "", " 0"))
        call(TARGET, ADMIN, "AlterGroupSettings", group="workers", settings={"errors.deadletterqueue.topic.name": "missing"})
        work(TARGET, "REJECT")
        eventually("the status names the queue", lambda: '! queue "workers" is blocked: dead letters' in logctl(TARGET, "cluster status"))
        for series in ("blocked", "", " 1"), ("unfinished", "retired", " 1"), ("unfinished", "waiting", " 5"), ("finished", "accepted", " 2"):
            self.assertTrue(has(*series), series)
        eventually("the age is known", lambda: call(TARGET, ADMIN, "DescribeQueue", name="workers").queue.oldest_age_milliseconds > 0)
        self.assertTrue(has("oldest_age", "jobs", ""))


if __name__ == "__main__":
    unittest.main()
