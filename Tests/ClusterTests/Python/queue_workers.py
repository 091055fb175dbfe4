"""Workers of queues over gRPC and HTTP, against real nodes. rights_page.py has their rights."""

import concurrent.futures
import contextlib
import itertools
import os
import tempfile
import time
import unittest

from cluster import eventually
from programs import PROGRAMS
from queue_clients import GRPCQueue, HTTPQueue, Node, Refused, encode, refusals
from small_disk import small_disk

LOCK, LIMIT, BACKOFF = "share.record.lock.duration.ms", "share.delivery.count.limit", "proglog.retry.backoff.ms"
DEAD_LETTERS, TAKES_DEAD_LETTERS = "errors.deadletterqueue.topic.name", "errors.deadletterqueue.group.enable"
# In milliseconds. It does not pass during a test.
HOUR = 3_600_000
# In seconds. Whatever takes less was not ended by the longest wait of a receive.
PROMPTLY = 40
NUMBERS = itertools.count()
THREADS = concurrent.futures.ThreadPoolExecutor(8)


def setUpModule():
    limits = unittest.enterModuleContext(tempfile.NamedTemporaryFile("w"))
    print("topics: {slow.*: {consume-rate: 1KiB, produce-rate: 1MiB}, scarce.*: {produce-rate: 1KiB}}", file=limits, flush=True)
    Case.node = unittest.enterModuleContext(Node(PROGRAMS, "--limits-file", limits.name))


def values(records):
    return [record["value"] for record in records]


def deliveries(records):
    return sorted((record["value"], record["delivery_count"]) for record in records)


class Case(unittest.TestCase):
    protocol = HTTPQueue

    def topic(self, prefix="topic", **fields):
        name = f"{prefix}.{next(NUMBERS)}"
        self.node.admin("Topics/CreateTopic", name=name, **fields)
        return name

    def queue(self, *jobs, settings={}, **fields):
        """A queue on a new topic of the same name."""
        queue = self.protocol(self.node, self.topic(**fields))
        if jobs:
            self.node.produce(queue.name, *jobs)
        self.assertTrue(queue.create(queue.name, settings={LOCK: HOUR, BACKOFF: 0, DEAD_LETTERS: None} | settings))
        return queue

    def waiting(self, queue):
        """The future of a receive that has arrived. The queue must have no locks."""
        future = THREADS.submit(queue.receive, 1, 50_000)
        eventually("the worker waits", queue.has_workers, every=0.005)
        return future

    @contextlib.contextmanager
    def refused(self, *codes, saying=""):
        with self.assertRaises(Refused) as caught:
            yield caught
        self.assertIn(caught.exception.code, codes, caught.exception.text)
        self.assertIn(saying, caught.exception.text)

    def await_counts(self, queue, **counts):
        with contextlib.suppress(AssertionError):
            eventually("the counts match", lambda: queue.counts() == counts, PROMPTLY)
        self.assertEqual(queue.counts(), counts)


class OverHTTP(Case):
    def test_a_queue_is_created_changed_listed_and_deleted(self):
        queue, topics = self.protocol(self.node, "bücher / 100%"), sorted([self.topic(partitions=2), self.topic()])
        self.assertTrue(queue.create(topics[0], settings={LIMIT: 3, DEAD_LETTERS: None}))
        self.assertFalse(queue.create(topics[1], settings={BACKOFF: None}))
        self.node.produce(topics[0], "a")
        self.node.produce(topics[1], "b")
        described = queue.describe()
        self.assertEqual((described["topics"], len(described["partitions"])), (topics, 3))
        self.assertEqual((described["settings"][LIMIT], described["settings"].get(BACKOFF)), ("3", None))
        self.assertIn(queue.name, queue.names())
        records = queue.take(2)
        self.assertEqual({record["topic"]: record["value"] for record in records}, dict(zip(topics, "ab")))
        with self.refused(409, "QUEUE_HAS_WORKERS"):
            queue.delete()
        queue.settle(records)
        queue.delete()
        self.assertNotIn(queue.name, queue.names())
        for request in (queue.describe, queue.delete, queue.receive, lambda: queue.settle(records)):
            with self.refused(404, "QUEUE_NOT_FOUND"):
                request()

    def test_each_record_is_acknowledged_by_itself(self):
        queue = self.queue(*"abcdef")
        records = queue.take(5)
        self.assertEqual([record["offset"] for record in records], [0, 1, 2, 3, 4])
        actions = [dict(action=action) for action in ("accept", "release", "reject", "renew")] + [dict(action="release", delay_milliseconds=HOUR)]
        self.assertEqual(queue.acknowledge([dict(receipt=record["receipt"], **action) for record, action in zip(records, actions)]), [])
        self.await_counts(queue, accepted=1, dropped=1, unfinished=4, waiting=2, locked=1, in_backoff=1)
        self.assertEqual(deliveries(queue.take(2)), [("b", 2), ("f", 1)])
        self.assertEqual(queue.settle(records), [record["receipt"] for record in records if record["value"] != "d"])
        self.assertEqual(queue.receive(), [])

    def test_wrong_requests_change_nothing(self):
        queue = self.queue("a", settings={"share.renew.acknowledge.enable": False})
        records = queue.take()
        for text, request in {
            "receipt is not one": lambda: queue.settle([dict(receipt="nonsense")]),
            "action is not one of": lambda: queue.settle(records, "unspecified"),
            "delay_milliseconds needs": lambda: queue.settle(records, delay_milliseconds=1),
            "14 days": lambda: queue.settle(records, "release", delay_milliseconds=2**32 - 1),
            "is repeated": lambda: queue.settle(records * 2),
            "send 1 to 1000": lambda: queue.settle(records * 1001),
            "needs a topic": queue.create,
            "at most 10000": lambda: queue.create(*[queue.name] * 10_001),
            "have no setting": lambda: queue.create(queue.name, settings={"color": "red"}),
            "more than 255": self.protocol(self.node, "x" * 256).receive,
        }.items():
            with self.subTest(text), self.refused(400, "INVALID_ARGUMENT", saying=text):
                request()
        with self.refused(409, "RENEWAL_DISABLED"):
            queue.settle(records, "renew")
        with self.refused(404, "UNKNOWN_TOPIC"):
            queue.create("missing")
        self.node.admin("Groups/CommitOffsets", group="readers", topic=queue.name, offsets={"0": 0})
        with self.refused(409, "WRONG_GROUP_TYPE"):
            self.protocol(self.node, "readers").create(queue.name)
        last = records[0]["receipt"].removesuffix("0") + "7fffffffffffffff"
        self.assertEqual(queue.settle([dict(receipt=last)]), [last])
        self.assertEqual(len(self.queue().settle(records)), 1)
        self.assertEqual(queue.settle(records), [])

    def test_a_waiting_worker_gets_the_next_record_and_one_that_left_does_not(self):
        queue = self.queue()
        with queue.abandoned_receive():
            eventually("the worker waits", queue.has_workers)
        eventually("the worker is gone", lambda: not queue.has_workers(), PROMPTLY)
        future = self.waiting(queue)
        self.node.produce(queue.name, "a")
        self.assertEqual(deliveries(future.result(PROMPTLY)), [("a", 1)])

    def test_a_job_has_exactly_one_result(self):
        queue, results = self.queue("job", settings={LOCK: 100}), self.topic()
        [late] = queue.take()
        queue.create(queue.name, settings={LOCK: HOUR})
        [record] = queue.take()
        self.assertEqual(record["delivery_count"], 2)
        with self.refused(410, "LOCK_ENDED"):
            queue.finish(late, results, "late")
        with self.refused(409, "UNEXPECTED_END"):
            queue.finish(record, results, "misplaced", expected_end_offset=7)
        self.node.admin("Topics/SetTopicConfig", name=results, values={"max.message.bytes": "1000"})
        with self.refused(413, "RECORD_TOO_LARGE"):
            queue.finish(record, results, "x" * 2000)
        attempts = [THREADS.submit(queue.finish, record, results, "done") for _ in range(8)]
        self.assertEqual([attempt.result() for attempt in attempts if not attempt.exception()], [0])
        self.assertLess({attempt.exception().code for attempt in attempts if attempt.exception()}, {410, "LOCK_ENDED"})
        self.assertEqual((self.node.values(results), queue.counts()), (["done"], dict(accepted=1)))

    def test_a_node_that_stops_answers_its_workers_and_keeps_the_queue(self):
        self.node = self.enterContext(Node(PROGRAMS))
        queue = self.queue(*"abc")
        records = queue.take(3)
        queue.settle(records[1:2])
        queue.settle(records[2:], "release", delay_milliseconds=HOUR)
        future = self.waiting(self.queue())
        self.node.process.terminate()
        if refusal := future.exception(PROMPTLY):
            self.assertIn(refusal.code, (503, "SHUTTING_DOWN"))
        self.node.channel.close()
        self.assertEqual(self.node.process.wait(PROMPTLY), 0)
        self.node.start()
        # The lock has outlasted the restart, so its receipt is still good.
        self.assertFalse(queue.settle(records[:1], "release", delay_milliseconds=1))
        self.assertEqual(deliveries(queue.receive(3, 50_000)), [("a", 2)])
        self.assertEqual(queue.counts(), dict(accepted=1, unfinished=2, locked=1, in_backoff=1))


class OverGRPC(OverHTTP):
    protocol = GRPCQueue

    def test_an_answer_is_bounded_in_records_and_bytes(self):
        self.assertEqual(len(self.queue(*range(1500)).receive(5000, 50_000)), 1000)
        queue = self.queue(partitions=3)
        for partition in range(3):
            self.node.produce(queue.name, "x" * 600_000, partition=partition)
        self.assertEqual(sorted([record["partition"] for record in queue.receive(3, 50_000)] for _ in range(3)), [[0], [1], [2]])
        eventually("the memory is free", lambda: self.node.metric("proglog_client_memory_bytes") == 0)

    def test_a_wait_ends_before_the_deadline(self):
        queue = self.queue()
        # This shows only that Receive applies the rule, which WaitBeforeDeadlineTests has on a virtual clock.
        # On a busy machine, the answer may miss the time that is kept for it.
        answer = eventually("an answer is in time", lambda: self.node.call("log.v2.Queues/Receive", 0.3, queue=queue.name, wait_milliseconds=50_000),
                            tolerating=refusals("DEADLINE_EXCEEDED"))
        self.assertEqual(answer, dict(lock_milliseconds=HOUR))

    def test_a_queue_is_reset_and_loses_a_topic(self):
        queue = self.queue(*"abc")
        queue.settle(queue.take(3))
        with self.refused("UNKNOWN_PARTITION"):
            self.node.admin("Queues/ResetQueue", name=queue.name, starts=[dict(topic=queue.name, partition=1)])
        with self.refused("QUEUE_NOT_FOUND"):
            self.node.admin("Queues/ResetQueue", name="missing", starts=[dict(topic=queue.name)])
        self.node.admin("Queues/ResetQueue", name=queue.name, starts=[dict(topic=queue.name, offset=1)])
        records = queue.take(2)
        self.assertEqual(deliveries(records), [("b", 1), ("c", 1)])
        queue.settle(records)
        self.node.admin("Queues/RemoveTopics", name=queue.name, topics=[queue.name])
        with self.refused("QUEUE_HAS_NO_TOPICS"):
            queue.receive()

    def test_a_group_has_settings_without_being_a_queue(self):
        name = "consumer.session.timeout.ms"

        def after(**fields):
            self.node.admin("Queues/AlterGroupSettings", group="plain", **fields)
            [found] = [found for found in self.node.admin("Queues/GetGroupSettings", group="plain")["settings"] if found["name"] == name]
            return found["value"], "is_set" in found

        self.assertEqual(after(settings={name: "9000"}, validate_only=True), ("45000", False))
        self.assertEqual(after(settings={name: "9000"}), ("9000", True))
        self.assertNotIn("plain", GRPCQueue(self.node, "plain").names())
        self.assertEqual(after(reset_settings=[name]), ("45000", False))


class Delivery(Case):
    def test_one_receipt_needs_no_list_and_no_misplaced_action_accepts_it(self):
        queue = self.queue("a")
        path, body = f"{queue.path}/acknowledge", dict(receipt=queue.take()[0]["receipt"])
        for request in [(path, body | dict(acton="reject")), (path, dict(acknowledgements=[body], action="reject")), (path + "?action=reject", body),
                        (f"{queue.path}/receive?wait=1",), (f"{queue.path}/receive", dict(max_records=2)), ("/queues/%ff/receive",)]:
            with self.subTest(request), self.refused(400):
                self.node.web("POST", *request)
        self.node.web("POST", path, body)
        with self.refused(410):
            self.node.web("POST", path, body)
        self.assertEqual(queue.counts(), dict(accepted=1))

    def test_the_backoff_doubles(self):
        queue = self.queue("a", settings={BACKOFF: 100})
        records = queue.take()
        for seconds in (0.1, 0.2):
            start = time.monotonic()
            queue.settle(records, "release")
            records = queue.take()
            self.assertGreaterEqual(time.monotonic() - start, seconds)

    def test_a_renewal_begins_the_lock_anew(self):
        queue = self.queue("a")
        records = queue.take()
        queue.create(queue.name, settings={LOCK: 100})
        self.assertEqual(queue.settle(records, "renew"), [])
        self.assertEqual(deliveries(queue.take()), [("a", 2)])

    def test_a_record_waits_for_the_delay(self):
        queue = self.queue(settings={"proglog.delivery.delay.ms": 200})
        for value in "ab":
            start = time.monotonic()
            self.node.produce(queue.name, value)
            self.assertEqual(values(queue.take()), [value])
            self.assertGreaterEqual(time.monotonic() - start, 0.2)

    def test_workers_of_both_protocols_keep_the_order_of_each_key(self):
        queue, results = self.queue(settings={"proglog.key.order.enable": True}), self.topic()
        for key in "abc":
            self.node.produce(queue.name, *([key, number] for number in range(15)), key=key)
        first = queue.take(3)
        self.assertEqual((values(first), queue.receive()), ([["a", 0], ["b", 0], ["c", 0]], []))
        queue.settle(first, "release")

        def work(worker):
            for record in worker.receive(2, 20):
                if record["offset"] % 4 == record["delivery_count"] == 1:
                    worker.settle([record], "release")
                else:
                    worker.finish(record, results, record["value"])
            return worker.counts() == dict(accepted=45)

        list(THREADS.map(lambda kind: eventually("all is done", lambda: work(kind(self.node, queue.name)), every=0), [HTTPQueue, GRPCQueue] * 2))
        by_key = sorted(self.node.values(results), key=lambda value: value[0])
        self.assertEqual(by_key, [[key, number] for key in "abc" for number in range(15)])

    def test_dead_letters_wait_until_their_topic_takes_them(self):
        queue, dead = self.queue("rejected", "failed", settings={LIMIT: 2}), self.topic()
        with self.refused(400, saying=TAKES_DEAD_LETTERS):
            queue.create(queue.name, settings={DEAD_LETTERS: dead})
        self.node.admin("Topics/SetTopicConfig", name=dead, values={TAKES_DEAD_LETTERS: "true"})
        queue.create(queue.name, settings={DEAD_LETTERS: dead})
        queue.settle(queue.take(), "reject")
        self.await_counts(queue, dead_letters=1, unfinished=1, waiting=1)
        self.node.admin("Topics/SetTopicConfig", name=dead, values={"max.message.bytes": "100"})
        for _ in range(2):
            queue.settle(queue.take(), "release")
        self.assertIn("dead letters cannot be written", eventually("the problem shows", lambda: queue.describe().get("problem")))
        self.assertEqual((queue.counts(), queue.receive()), (dict(dead_letters=1, unfinished=1, retired=1), []))
        self.node.admin("Topics/ResetTopicConfig", name=dead, settings=["max.message.bytes"])
        self.await_counts(queue, dead_letters=2)
        self.assertNotIn("problem", queue.describe())
        letters = self.node.web("GET", f"/topics/{dead}/records")["records"]
        self.assertEqual(values(letters), ["rejected", "failed"])
        headers = {header["name"].removeprefix("__dlq.errors."): header["value"] for header in letters[1]["headers"]}
        self.assertLess({"topic": queue.name, "group": queue.name, "partition": "0", "offset": "1", "delivery.count": "2"}.items(), headers.items())

    def test_the_largest_job_becomes_a_dead_letter(self):
        dead = self.topic()
        self.node.admin("Topics/SetTopicConfig", name=dead, values={TAKES_DEAD_LETTERS: "true"})
        # As JSON, it gets two quotes.
        job = "x" * ((1 << 20) - 2)
        queue = self.queue(job, settings={DEAD_LETTERS: dead})
        queue.settle(queue.take(), "reject")
        self.await_counts(queue, dead_letters=1)
        self.assertTrue(self.node.values(dead) == [job])


class WithOtherFeatures(Case):
    def test_a_quota_delays_a_receive_before_it_locks_and_then_refuses(self):
        queue = self.queue("x" * 1500, "x" * 200_000, "last", prefix="slow")
        start = time.monotonic()
        queue.take()
        # This record alone is worth minutes of the quota.
        records = queue.take()
        self.assertGreater(time.monotonic() - start, 0.4)
        for worker in (queue, GRPCQueue(self.node, queue.name)):
            with self.refused(429, "LIMIT_EXCEEDED"):
                worker.receive()
        self.assertEqual((queue.settle(records), queue.counts()), ([], dict(accepted=1, unfinished=2, locked=1, waiting=1)))

    def test_a_result_over_its_quota_leaves_the_lock(self):
        queue, results = self.queue("a"), self.topic("scarce")
        records = queue.take()
        throttled = self.node.begin("log.v2.Log/Produce", topic=results, records=[dict(value=encode("x" * 300_000))])
        eventually("the quota is used up", lambda: self.node.values(results))
        throttled.cancel()
        with self.refused(429):
            queue.finish(records[0], results, "done")
        self.assertEqual(queue.settle(records), [])

    def test_deleted_records_count_as_expired(self):
        queue = self.queue(*"abcde")
        records = queue.take(2)
        queue.settle(records[:1], "release", delay_milliseconds=HOUR)
        self.node.admin("Topics/DeleteRecords", name=queue.name, before={"0": 4})
        queue.settle(records[1:], "release")
        self.assertEqual(values(queue.take()), ["e"])
        self.await_counts(queue, expired=4, unfinished=1, locked=1)

    def test_deleted_records_are_in_a_count_before_the_leader_has_seen_them(self):
        queue = self.queue(*"abcde")
        # The leader looks every two seconds, so it cannot come first each time.
        for before in range(1, 5):
            self.node.admin("Topics/DeleteRecords", name=queue.name, before={"0": before})
            counts = queue.counts()
            self.assertEqual(counts["unfinished"] + counts.get("expired", 0), 5)

    def test_a_deleted_record_in_backoff_does_not_hold_up_its_key(self):
        queue = self.queue(settings={"proglog.key.order.enable": True})
        for value in ("a1", "b1", "a2", "b2"):
            self.node.produce(queue.name, value, key=value[0])
        queue.settle(queue.take(2), "release", delay_milliseconds=HOUR)
        self.node.admin("Topics/DeleteRecords", name=queue.name, before={"0": 1})
        self.assertEqual(values(queue.receive(4, 50_000)), ["a2"])
        self.assertEqual(queue.counts(), dict(expired=1, unfinished=3, in_backoff=1, locked=1, waiting=1))

    def test_compacted_records_are_skipped(self):
        self.node = self.enterContext(Node(PROGRAMS, "--retention-interval=100ms"))
        queue = self.queue(cleanup=dict(policy="COMPACT"))
        self.node.produce(queue.name, "a1", "a2", key="a")
        self.node.produce(queue.name, "b1", "b2", key="b")
        self.node.produce(queue.name, "a3", key="a")
        index = self.node.admin("Admin/Merge")["index"]
        eventually("the merge is done", lambda: self.node.admin("Admin/Merge", index=index).get("is_done"))
        records = queue.take(2)
        self.assertEqual([(record["offset"], record["value"]) for record in records], [(3, "b2"), (4, "a3")])
        queue.settle(records)
        self.await_counts(queue, accepted=2)

    def test_a_leader_that_has_just_started_takes_holds_and_merges(self):
        for method, fields in [("Merge", {}), ("SetHold", {"seconds": 60}), ("EndHold", {})]:
            with self.subTest(method), Node(PROGRAMS) as node:
                self.assertIn("index" if method == "Merge" else "retention", node.admin(f"Admin/{method}", **fields))

    def test_an_undeleted_topic_has_its_progress_and_a_new_one_does_not(self):
        queue = self.queue("a", "b")
        queue.settle(queue.take())
        self.node.admin("Topics/DeleteTopic", name=queue.name)
        with self.refused(409, saying="has no topic"):
            queue.receive()
        self.node.admin("Topics/UndeleteTopic", name=queue.name, new_name="renamed")
        [record] = queue.take()
        self.assertEqual((record["topic"], record["value"]), ("renamed", "b"))
        queue.settle([record])
        future = self.waiting(queue)
        self.node.admin("Topics/DeleteTopic", name="renamed")
        with self.refused(404):
            future.result(PROMPTLY)
        self.node.admin("Topics/CreateTopic", name="renamed")
        self.node.produce("renamed", "c")
        queue.create("renamed")
        self.assertEqual(values(queue.take()), ["c"])

    def test_a_deleted_topic_does_not_keep_other_records_from_being_accepted(self):
        queue, other = self.queue("kept"), self.topic()
        self.node.produce(other, "deleted")
        queue.create(other)
        records = queue.take(2)
        self.node.admin("Topics/DeleteTopic", name=other)
        self.assertEqual(queue.settle(records), [record["receipt"] for record in records if record["topic"] == other])
        self.assertEqual(queue.counts(), dict(accepted=1))

    def test_added_partitions_begin_at_their_first_record(self):
        queue = self.queue("old", settings={"share.auto.offset.reset": "latest"})
        # So many are described off the event loop.
        self.node.admin("Topics/AlterTopic", name=queue.name, partitions=2100)
        self.addCleanup(self.node.admin, "Topics/DeleteTopic", name=queue.name)
        self.node.produce(queue.name, "new", partition=2099)
        self.assertEqual(values(queue.take()), ["new"])
        for client in (queue, GRPCQueue(self.node, queue.name)):
            self.assertEqual(client.counts(), dict(unfinished=1, locked=1))
            self.assertIn(queue.name, client.names())

    def test_topic_log_can_be_a_queue(self):
        queue = GRPCQueue(self.node, "of-log")
        self.node.produce("log", 1, 2)
        queue.create("log")
        self.assertEqual(values(queue.take(2)), [1, 2])

    def test_a_new_leader_keeps_the_locks_and_the_former_one_refuses_workers(self):
        self.node = first = self.enterContext(Node(PROGRAMS, "--election-timeout=10s", "--no-forwarding"))
        second = self.enterContext(Node(PROGRAMS, "--election-timeout=10s", "--node-name=n2", "--io-threads=1",
                                        "--start-join-addrs", first.addresses["gossip_addr"], bootstrap=False))
        queue, results = self.queue("a", "b"), self.topic()
        records = queue.take(2)
        queue.finish(records[1], results, "b")
        future = self.waiting(self.queue())
        eventually("n2 leads", lambda: [first.admin("Admin/TransferLeadership", id="n2")],
                   tolerating=refusals("UNKNOWN_MEMBER", "NOT_VOTER"))
        with self.refused(421):
            future.result(PROMPTLY)
        moved = GRPCQueue(second, queue.name)
        counts = eventually("n2 serves", moved.counts, tolerating=refusals("NOT_LEADER"))
        self.assertEqual(counts, dict(accepted=1, unfinished=1, locked=1))
        for old in (queue, GRPCQueue(first, queue.name)):
            for request in (old.receive, old.describe, old.names, old.delete, lambda: old.settle(records)):
                with self.refused(421, "NOT_LEADER") as caught:
                    request()
                details = caught.exception.details
                self.assertEqual(details.get("leader_id") or details["leader"]["id"], "n2")
        moved.finish(records[0], results, "a")
        self.assertEqual(second.values(results), ["b", "a"])


class FullDisk(Case):
    protocol = GRPCQueue

    def test_each_job_has_one_result_once_there_is_space(self):
        disk = self.enterContext(small_disk(24 << 20))
        self.node = self.enterContext(Node(PROGRAMS, "--data-dir", disk / "data", "--max-store-bytes=4MiB",
                                           "--max-record-bytes=256KiB", "--max-batch-bytes=256KiB", "--retention-interval=200ms"))
        jobs = list(range(30))
        queue, results = self.queue(*jobs, settings={LIMIT: 1000}), self.topic()
        held = []

        def work():
            while held or held.extend(queue.receive()) or held:
                try:
                    queue.finish(held[0], results, [held[0]["value"], "x" * 200_000])
                except Refused as refusal:
                    if refusal.code != "LOCK_ENDED":
                        raise
                del held[0]
            return queue.counts() == dict(accepted=len(jobs))

        with tempfile.TemporaryFile(dir=disk) as ballast:
            space = os.statvfs(disk)
            os.posix_fallocate(ballast.fileno(), 0, space.f_bavail * space.f_frsize)
            with self.refused("NO_SPACE"):
                eventually("the disk is full", work)
            counts = eventually("the queue is described", queue.counts, tolerating=refusals("NO_SPACE"))
            self.assertEqual(counts.get("accepted", 0), len(self.node.values(results)))
        eventually("all is done", work, tolerating=refusals("NO_SPACE"))
        self.assertEqual(sorted(job for job, _ in self.node.values(results)), jobs)
