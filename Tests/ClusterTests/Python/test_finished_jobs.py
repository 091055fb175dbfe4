"""A finished job goes whatever lies before it."""

import contextlib
import json

import pytest

from cluster import eventually
from programs import PROGRAMS
from queue_clients import HTTPQueue, Node, Refused, refusals
from queue_workers import values
from small_disk import small_disk


@pytest.fixture
def start():
    with contextlib.ExitStack() as stack:

        def start(*flags, disk_bytes=None):
            disk = [f"--data-dir={stack.enter_context(small_disk(disk_bytes))}/data"] if disk_bytes else []
            return stack.enter_context(Node(PROGRAMS, "--retention-interval=100ms", *disk, *flags))

        yield start


def create(node, name, *flags):
    node.logctl("queues", "create", name, "--lock=1h", "--delete-finished", *flags)
    return HTTPQueue(node, name)


def await_offsets(node, topic, expected):
    def has_only_those():
        # It fails while a finished job shares a batch with the partition's first record.
        with contextlib.suppress(AssertionError):
            node.logctl("log", "merge")
        lines = node.logctl("consume", "--topic", topic, "--format=json").splitlines()
        return [int(json.loads(line)["offset"]) for line in lines] == expected

    eventually(f"{topic} has only {expected}", has_only_those, every=0.2)


def test_a_dead_letter_a_running_job_and_a_skip_keep_only_themselves(start):
    node = start()
    queue = create(node, "emails")
    node.produce("emails", *range(600))
    jobs = queue.take(599)
    queue.settle(jobs[:1], "reject")
    queue.settle(jobs[2:])
    node.logctl("queues", "purge", "emails", "--yes")
    node.produce("emails", *range(600, 1200))
    queue.settle(queue.take(600))
    await_offsets(node, "emails", [0, 1, 599])
    queue.settle(jobs[1:2])
    node.logctl("queues", "redrive", "emails")
    await_offsets(node, "emails.dead", [])
    await_offsets(node, "emails", [0, 599])
    queue.delete()
    queue = create(node, "emails")
    assert values(queue.take(2)) == [0, 599]
    eventually("no other job waits", lambda: queue.receive() == [] and "waiting" not in queue.counts())


@pytest.mark.long
def test_a_full_disk_recovers_once_the_workers_have_finished(start):
    node = start("--max-store-bytes=1MiB", "--max-record-bytes=64KiB", "--max-batch-bytes=256KiB", disk_bytes=40 << 20)
    queue = create(node, "jobs")
    with pytest.raises(Refused, match="NO_SPACE"):
        for _ in range(1000):
            node.produce("jobs", *["x" * 50_000] * 4)
    count = queue.counts()["waiting"]
    queue.settle(queue.take(), "reject")
    for left in range(count - 1, 0, -10):
        queue.settle(queue.take(min(left, 10)))
    for _ in range(count // 8):
        eventually(
            "there is space", lambda: [node.produce("jobs", *["x" * 50_000] * 4)], tolerating=refusals("NO_SPACE")
        )
    node.logctl("queues", "redrive", "jobs")
    assert queue.take()[0]["offset"] == 0


def test_queues_that_share_a_dead_letter_topic_keep_only_their_own_jobs(start):
    node = start()
    first, second = (create(node, name, "--dead-letter-topic=shared") for name in ("first", "second"))
    for queue in second, first:
        node.produce(queue.name, *range(10))
        jobs = queue.take(9)
        queue.settle([jobs[1], jobs[5]], "reject")
        queue.settle([jobs[0], *jobs[2:5], *jobs[6:]])
        eventually("the letters are written", lambda queue=queue: queue.counts().get("dead_letters") == 2)
        node.logctl("queues", "purge", queue.name, "--yes")
    node.logctl("queues", "redrive", "first")
    first.settle(first.take(2))
    for topic, kept in dict(first=[9], second=[1, 5, 9], shared=[0, 1]).items():
        await_offsets(node, topic, kept)
    node.logctl("topics", "trim", "shared", "--partition=0", "--before=1", "--yes")
    await_offsets(node, "second", [5, 9])
