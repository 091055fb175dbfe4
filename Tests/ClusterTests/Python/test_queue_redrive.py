"""`logctl queues redrive` and the call behind it, against real nodes."""

import time

from cluster import eventually
from programs import PROGRAMS
from queue_clients import GRPCQueue, HTTPQueue, Node, encode, refusals
from queue_workers import DEAD_LETTERS, HOUR, TAKES_DEAD_LETTERS, THREADS, Case, deliveries, setUpModule, values  # noqa: F401


class Redrive(Case):
    def queue_with_dead_letters(self, *jobs, **fields):
        dead = self.topic()
        self.node.admin("Topics/SetTopicConfig", name=dead, values={TAKES_DEAD_LETTERS: "true"})
        return self.queue(*jobs, settings={DEAD_LETTERS: dead}, **fields)

    def reject(self, queue, records):
        expected = queue.counts().get("dead_letters", 0) + len(records)
        queue.settle(records, "reject")
        eventually("the letters are written", lambda: queue.counts().get("dead_letters") == expected)

    def failed(self, *jobs):
        queue = self.queue_with_dead_letters(*jobs)
        self.reject(queue, queue.take(len(jobs)))
        return queue

    def redrive(self, queue, *flags):
        """Returns the number of letters that were sent back."""
        return int(self.node.logctl("queues", "redrive", queue.name, *flags).split()[1])

    def end(self, queue):
        return queue.describe()["partitions"][0]["end_offset"]

    def requeue(self, queue, record, target, *offsets):
        self.node.call(
            "log.v2.Queues/AcknowledgeAndRequeue",
            queue=queue.name,
            acknowledgements=[dict(receipt=record["receipt"], action="ACTION_ACCEPT")],
            records=dict(queue=target.name, topic=target.name, offsets=list(offsets)),
        )

    def test_only_this_queue_gets_the_jobs_and_its_workers_keep_their_locks(self):
        queue = self.queue_with_dead_letters(*"abcde")
        other = HTTPQueue(self.node, f"{queue.name}.other")
        other.create(queue.name)
        other.settle(other.take(5))
        a, b, c, d, e = queue.take(5)
        queue.settle([b])
        queue.settle([d], "release", delay_milliseconds=HOUR)
        self.reject(queue, [a, e])
        self.assertEqual([self.redrive(queue), self.redrive(queue)], [2, 0])
        self.await_counts(queue, unfinished=4, waiting=2, locked=1, in_backoff=1, accepted=1, dead_letters=2)
        self.assertEqual(queue.settle([c]), [])
        self.assertEqual(deliveries(queue.take(2)), [("a", 1), ("e", 1)])
        self.await_counts(other, accepted=5)

    def test_a_compacted_topic_keeps_its_newer_values(self):
        self.node = self.enterContext(Node(PROGRAMS, "--retention-interval=100ms"))
        queue = self.queue_with_dead_letters(cleanup=dict(policy="COMPACT"))
        for key in "abc":
            self.node.produce(queue.name, f"old {key}", key=key)
        self.reject(queue, queue.take(3))
        self.node.produce(queue.name, "new a", key="a")
        self.node.call("log.v2.Log/Produce", topic=queue.name, records=[dict(key=encode("b"))])
        queue.settle(queue.take(2))
        index = self.node.admin("Admin/Merge")["index"]
        eventually("the merge is done", lambda: self.node.admin("Admin/Merge", index=index).get("is_done"))
        with self.assertRaisesRegex(AssertionError, "is compacted"):
            self.redrive(queue, "--append", "--skip-refused")
        # This is the request of release 0.3.0's logctl.
        progress = GRPCQueue(self.node, f"{queue.name}.redrive")
        letters = progress.take()
        with self.refused("QUEUE_REFUSES_TOPIC", saying="is compacted"):
            self.node.call(
                "log.v2.Queues/AcknowledgeAndAppend",
                queue=progress.name,
                acknowledgements=[dict(receipt=letters[0]["receipt"], action="ACTION_ACCEPT")],
                partitions=[dict(topic=queue.name, records=[dict(key=encode("a"), value=encode("old a"))])],
            )
        progress.settle(letters, "release")
        self.assertEqual(self.redrive(queue, "--append-missing"), 1)
        self.assertIn(b"skipped 2 letters", self.node.logctl_errors)
        self.assertEqual(values(queue.take()), ["old c"])
        self.assertEqual(self.end(queue), 5)

    def test_the_largest_job_goes_back_either_way(self):
        # As JSON, it gets two quotes.
        job = "x" * ((1 << 20) - 2)
        queue = self.failed(job)
        for offset, flags in enumerate([[], ["--append"]]):
            self.assertEqual(self.redrive(queue, *flags), 1)
            records = queue.take()
            self.assertTrue(values(records) == [job])
            self.assertEqual(records[0]["offset"], offset)
            self.reject(queue, records)

    def test_a_removed_job_is_appended_only_on_request(self):
        queue = self.failed("a", "b")
        self.node.logctl("topics", "trim", queue.name, "--partition", "0", "--before", "1", "--yes")
        with self.assertRaisesRegex(AssertionError, "--append-missing"):
            self.redrive(queue)
        self.assertEqual(self.redrive(queue, "--append-missing"), 1)
        self.assertEqual([(record["offset"], record["value"]) for record in queue.take(2)], [(1, "b"), (2, "a")])

    def test_a_new_topic_of_the_same_name_does_not_repeat_its_own_jobs(self):
        queue = self.failed("old")
        self.node.admin("Topics/DeleteTopic", name=queue.name)
        self.node.admin("Topics/CreateTopic", name=queue.name)
        queue.create(queue.name)
        self.node.produce(queue.name, "new")
        queue.settle(queue.take())
        self.assertEqual(self.redrive(queue, "--skip-refused"), 0)
        self.await_counts(queue, accepted=1)

    def test_a_job_of_topic_log_goes_back_without_a_copy(self):
        queue = self.queue_with_dead_letters()
        queue.create("log", settings={"errors.deadletterqueue.copy.record.enable": False})
        self.node.logctl("produce", "7")
        self.reject(queue, queue.take())
        self.assertEqual(self.redrive(queue), 1)
        self.assertEqual(values(queue.take()), [7])

    def test_the_rate_spaces_the_jobs_out(self):
        queue = self.failed(*range(5))
        began = time.monotonic()
        self.assertEqual(self.redrive(queue, "--rate", "2"), 5)
        self.assertGreaterEqual(time.monotonic() - began, 2)

    def test_a_redrive_brings_back_scattered_jobs_in_small_entries(self):
        flags = "--max-record-bytes=1024", "--max-batch-bytes=32768"
        self.node = self.enterContext(Node(PROGRAMS, *flags))
        queue = self.queue_with_dead_letters()
        for first in range(0, 2000, 200):
            self.node.produce(queue.name, *range(first, first + 200))
            records = queue.take(200)
            queue.settle(records[1::2])
            self.reject(queue, records[::2])
        sent = THREADS.submit(self.redrive, queue)
        jobs = []
        while len(jobs) < 1000:
            if records := queue.receive(1000, 1000):
                queue.settle(records)
                jobs += values(records)
            elif sent.done():
                sent.result()
        self.assertEqual(sorted(jobs), list(range(0, 2000, 2)))
        self.assertEqual(sent.result(), 1000)

    def test_a_refused_requeue_keeps_the_lock_and_a_repeated_one_does_nothing(self):
        queue = self.failed("a")
        helper = self.queue("x", "y")
        x, y = helper.take(2)
        with self.refused("INVALID_ARGUMENT", saying="0 offsets"):
            self.requeue(helper, x, queue)
        with self.refused("OFFSET_OUT_OF_RANGE", "OUT_OF_RANGE"):
            self.requeue(helper, x, queue, 0, 2**64 - 1)
        self.requeue(helper, x, queue, 0, 0)
        records = queue.take()
        self.requeue(helper, y, queue, 0)
        queue.settle(records)
        with self.refused("LOCK_ENDED"):
            self.requeue(helper, x, queue, 0)
        self.await_counts(queue, accepted=1, dead_letters=1)

    def test_requeued_jobs_survive_a_crash(self):
        self.node = self.enterContext(Node(PROGRAMS))
        queue = self.failed("a", "b")
        self.redrive(queue)
        self.node.kill()
        self.node.start()
        records = eventually("the node leads", lambda: queue.take(2), tolerating=refusals(421, 503))
        self.assertEqual(deliveries(records), [("a", 1), ("b", 1)])
        self.assertEqual(self.redrive(queue), 0)
