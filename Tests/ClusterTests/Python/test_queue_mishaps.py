"""Jobs under wrong clocks, and locks across restarts, against one real node."""

import contextlib
import time

import pytest

from clocks import WrongClock
from cluster import eventually
from programs import PROGRAMS
from queue_clients import HTTPQueue, Node
from queue_workers import values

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


def schedule(queue, value, seconds_ahead):
    queue.node.logctl("produce", "-t", queue.name, "-H", f"at={int(time.time() + seconds_ahead)}", f'"{value}"')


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


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("error", [30 * DAY, -30 * DAY])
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


def test_a_lock_from_version_4_lasts_once_it_is_renewed_in_version_5(start):
    node = start("--initial-cluster-version=4")
    queue = create(node, "jobs")
    node.produce("jobs", "renewed", "not renewed")
    renewed = queue.take(2)[:1]
    node.logctl("cluster", "upgrade", "--yes")
    assert queue.settle(renewed, "renew") == []
    restart(node)
    assert values(queue.take()) == ["not renewed"]
    assert queue.settle(renewed) == []
