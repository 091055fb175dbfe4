"""Members whose logs differ from the leader's: those of a voter that was put back from a copy, and empty ones."""

import os
import shutil
import unittest

from cluster import eventually
from kafka_support import logctl
from programs import IS_LONG
from test_mishaps import SMALL_SEGMENTS, Case

COMPLAINT = "the leader lacks entries that are committed here"
QUICK = ("--election-timeout=500ms", "--heartbeat-interval=50ms")


class PutBack(Case):
    def produce(self, voters, *values):
        for value in values:
            addresses = ",".join(f"{voter.host}:8400" for voter in voters)
            self.attempt("produce", value, f"--addr={addresses}", "--timeout=60").check_returncode()

    def start(self, *nodes):
        for node in nodes:
            node.start()
        for node in nodes:
            node.await_ready()

    def copy(self, voters, suffix):
        for voter in voters:
            shutil.copytree(self.folder / voter.name, self.folder / f"{voter.name}.{suffix}")

    def put_back(self, voters, suffix):
        for voter in voters:
            shutil.rmtree(self.folder / voter.name)
            shutil.copytree(self.folder / f"{voter.name}.{suffix}", self.folder / voter.name)
        self.start(*voters)

    def stop(self, nodes):
        for node in nodes:
            node.kill()

    def await_records(self, node, count):
        eventually(f"{node.name} has the records", lambda: node.metric("proglog_log_end_offset") == count)

    def fork(self, voters, reader, is_cold=True):
        """Copies the voters after one record, and stops them when the reader has three more."""
        self.produce(voters, "shared")
        self.await_records(reader, 1)
        if is_cold:
            self.stop(voters)
        self.copy(voters, "old")
        if is_cold:
            self.start(*voters)
        self.produce(voters, "lost-1", "lost-2", "lost-3")
        self.await_records(reader, 4)
        self.stop(voters)
        self.copy(voters, "new")

    def assert_diverged(self, reader, voter):
        reader.await_output(COMPLAINT)
        with self.assertRaisesRegex(OSError, "503"):
            reader.ops("/readyz")
        self.assertEqual(reader.metric("proglog_raft_diverged"), 1)
        self.await_problem(voter, COMPLAINT)
        read = self.attempt("consume", "--until=2", f"--addr={reader.host}:8400", "--timeout=0.5")
        self.assertNotIn("lost", read.stdout)

    def assert_kept(self, reader):
        reader.kill()
        dump = self.attempt("log", "dump", "--records", self.folder / reader.name).stdout
        self.assertIn("lost-3", dump)
        self.assertNotIn("other", dump)

    def test_a_reader_refuses_a_reused_term_until_the_right_directory_is_back(self):
        voter, reader = self.add("a", *QUICK), self.add("r", "--reader", *QUICK)
        self.fork([voter], reader)
        self.put_back([voter], "old")
        self.assert_diverged(reader, voter)

        # While the reader is down, the voter writes past its end and begins another term.
        self.assert_kept(reader)
        self.produce([voter], *(f"other-{number}" for number in range(5)))
        voter.kill()
        self.start(voter)
        reader.start()
        self.assert_diverged(reader, voter)

        voter.kill()
        self.put_back([voter], "new")
        self.produce([voter], "next")
        reader.await_ready()
        self.await_records(reader, 5)
        self.assertEqual(reader.metric("proglog_raft_diverged"), 0)

    def test_a_restarted_reader_keeps_what_a_snapshot_of_a_running_voter_lacks(self):
        voter, reader = self.add("a", *QUICK), self.add("r", "--reader", *QUICK)
        self.fork([voter], reader, is_cold=False)
        reader.stop()
        self.put_back([voter], "old")
        self.produce([voter], "other")
        reader.start()
        self.assert_diverged(reader, voter)
        self.assert_kept(reader)

    @unittest.skipUnless(IS_LONG, "set PROGLOG_LONG_TESTS=1")
    def test_a_reader_that_a_follower_feeds_refuses_three_voters_that_were_put_back(self):
        voters = self.form()
        reader = self.add("r", "--reader")
        self.fork(voters, reader)
        self.put_back(voters, "old")
        self.produce(voters, *(f"other-{number}" for number in range(5)))
        self.assert_diverged(reader, voters[0])
        self.assert_kept(reader)


class EmptyMember(Case):
    def test_it_is_ready_only_with_the_merged_files(self):
        self.add("a", *SMALL_SEGMENTS)
        logctl("topics", "create", "prices", "--cleanup=compact")
        records = self.folder / "records"
        records.write_text("".join(f"{key}:{os.urandom(500).hex()}\n" for key in range(150)))
        logctl("produce", "--topic=prices", "--quiet", "-K", ":", "--max-batch-bytes=8000", f"--file={records}")
        eventually("a merge has removed a segment", lambda: not (self.folder / "a" / f"{1:020}.store").exists())
        self.add("r", "--reader", *SMALL_SEGMENTS)
        self.assertTrue(list((self.folder / "r").glob("*.merged")))
