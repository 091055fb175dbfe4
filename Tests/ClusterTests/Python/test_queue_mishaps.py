"""Jobs under wrong clocks, locks across restarts, and jobs that hold space, against one real node."""

import contextlib
import re
import time

import pytest

from clocks import WrongClock
from cluster import eventually
from programs import PROGRAMS
from queue_clients import HTTPQueue, Node
from queue_workers import values
from small_disk import small_disk

HOUR = 3600
DAY = 24 * HOUR


@pytest.fixture
def clock(tmp_path):
    return WrongClock(tmp_path)


@pytest.fixture
def start(clock):
    with contextlib.ExitStack() as stack:

        def start(*flags):
            node = Node(PROGRAMS, "--retention-interval=200ms", *flags)
            node.environment = clock.environment
            return stack.enter_context(node)

        yield start


def create(node, name, *flags):
    node.logctl("queues", "create", name, "--lock=1h", *flags)
    return HTTPQueue(node, name)


def schedule(queue, value, seconds_ahead, *flags):
    queue.node.logctl("produce", "-t", queue.name, "-H", f"at={int(time.time() + seconds_ahead)}", *flags, f'"{value}"')


@contextlib.contextmanager
def stopped(node):
    node.kill()
    yield
    node.start()
    node.await_ready()


def restart(node):
    with stopped(node):
        pass


@pytest.mark.parametrize("restarts", [False, True])
def test_after_a_sleep_the_jobs_that_are_due_run_and_no_others(start, clock, restarts):
    node = start()
    timed = create(node, "timed", "--time-header=at")
    delayed = create(node, "delayed", "--delay=7h")
    node.produce("delayed", "before")
    for value, action, wait in (
        ("released", "release", HOUR),
        ("postponed", "postpone", HOUR),
        ("later", "postpone", DAY),
    ):
        schedule(timed, value, 0)
        timed.settle(timed.take(), action, delay_milliseconds=wait * 1000 + 1)
    schedule(timed, "next year", 365 * DAY)
    schedule(timed, "at night", 4 * HOUR)
    schedule(timed, "running", 0)
    running = timed.take()
    clock.set(8 * HOUR)
    schedule(timed, "now", 8 * HOUR)
    node.produce("delayed", "after")
    assert timed.settle(running) == []
    first = timed.receive(1, 500)
    if restarts:
        restart(node)
    assert values(first + timed.take(4 - len(first))) == ["released", "postponed", "at night", "now"]
    assert values(delayed.take()) == ["before"]
    assert timed.receive(wait=200) == delayed.receive(wait=200) == []


@pytest.mark.parametrize(("error", "restarts"), [(30 * DAY, True), (-30 * DAY, False)])
def test_after_a_clock_is_set_right_the_jobs_that_are_due_run_and_no_others(start, clock, error, restarts):
    node = start()
    timed = create(node, "timed", "--time-header=at")
    delayed = create(node, "delayed", "--delay=1s")
    with stopped(node):
        clock.set(error)
    schedule(timed, "next year", 365 * DAY)
    node.produce("timed", "retried")
    timed.settle(timed.take(), "release", delay_milliseconds=1000)
    node.produce("delayed", "before")
    # Only a merge that has something to erase moves the job into a merged file.
    node.logctl("topics", "create", "junk")
    node.produce("junk", "junk")
    node.logctl("topics", "trim", "junk", "--before=latest", "--yes")
    node.logctl("log", "merge")
    schedule(timed, "now", 0)
    first = timed.receive(wait=200)
    if first:
        timed.settle(first)
    with stopped(node) if restarts else contextlib.nullcontext():
        clock.set(0)
    node.produce("delayed", "after")
    assert sorted(values(first + (timed.take(2 - len(first)) if len(first) < 2 else []))) == ["now", "retried"]
    assert values(delayed.take(2)) == ["before", "after"]
    assert timed.receive(wait=200) == []


@pytest.mark.parametrize("cleanup", ["delete", "compact"])
def test_a_running_job_whose_record_is_gone_holds_up_only_its_key(start, cleanup):
    node = start()
    node.logctl("topics", "create", "keyed", f"--cleanup={cleanup}")
    queue = create(node, "keyed", "--key-order")
    node.produce("keyed", "running", key="a")
    running = queue.take()
    node.produce("keyed", "same key", key="a")
    node.produce("keyed", "other key", key="b")
    node.logctl(*("log merge" if cleanup == "compact" else "topics trim keyed --before=1 --yes").split())
    eventually("the record is gone", lambda: b"running" not in node.logctl("consume", "-t", "keyed"))
    restart(node)
    assert values(queue.take()) == ["other key"]
    assert queue.settle(running) == []
    assert values(queue.take()) == ["same key"]


def test_a_job_that_keeps_finished_ones_is_named_early_with_a_remedy_that_works():
    flags = (
        "--max-store-bytes=1MiB",
        "--max-record-bytes=64KiB",
        "--max-batch-bytes=256KiB",
        "--retention-interval=200ms",
    )
    with small_disk(64 << 20) as disk, Node(PROGRAMS, f"--data-dir={disk}/data", *flags) as node:

        def problems():
            return node.admin("Admin/GetStatus").get("queue_problems", [])

        # Only in a compacted topic do finished jobs wait for an earlier one.
        node.logctl("topics", "create", "reminders", "--config=cleanup.policy=compact,delete")
        queue = create(node, "reminders", "--time-header=at", "--delete-finished")
        schedule(queue, "next year", 365 * DAY, "--key=distant")
        for batch in range(25):
            for number in range(4):
                node.produce("reminders", "x" * 50_000, key=f"key {batch} {number}")
            queue.settle(queue.take(4))
        (problem,) = eventually("the status warns", problems, every=0.2)
        print(problem)
        assert 'queue "reminders" has not finished the job at offset 0' in problem
        assert b"the job at offset 0" in node.logctl("queues", "describe", "reminders")
        assert not queue.describe().get("problem"), "the queue is not blocked"
        gauge = 'proglog_queue_held_bytes{partition="0",queue="reminders",topic="reminders"}'
        eventually("the gauge is set", lambda: node.metric(gauge, 0) > 2 << 20)
        node.logctl(*re.search("'logctl (topics trim .*?)'", problem)[1].split(), "--yes")
        eventually(
            "the finished jobs go",
            lambda: int(node.call("log.v2.Log/FindOffset", topic="reminders", earliest=True).get("offset", 0)) > 100,
            every=0.2,
        )
        eventually("the warning ends", lambda: not problems(), every=0.2)
        assert len(node.log_lines("finished jobs are filling the disk")) == 1


def test_jobs_that_stay_behind_a_dead_letter_are_named(start):
    node = start("--erase-within=10s")
    node.logctl("topics", "create", "emails", "--config=cleanup.policy=compact,delete")
    queue = create(node, "emails", "--delete-finished")
    for number in range(20):
        node.produce("emails", number, key=f"key {number}")
    queue.settle(queue.take(), "reject")
    queue.settle(queue.take(19))
    cause = 'the job at offset 0 is a dead letter of queue "emails"'
    eventually("describe names it", lambda: cause.encode() in node.logctl("queues", "describe", "emails"), every=0.2)
    (problem,) = eventually("the status warns", lambda: node.admin("Admin/GetStatus").get("queue_problems"), every=0.2)
    assert f"older than the deadline for erasure, because {cause}" in problem
    gauge = 'proglog_queue_held_bytes{partition="0",queue="emails",topic="emails"}'
    eventually("the gauge is set", lambda: node.metric(gauge, 0) > 0)
