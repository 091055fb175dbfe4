"""A sole voter whose oldest segments somebody has deleted."""

import json

from cluster import eventually
from test_mishaps import SMALL_SEGMENTS, Case

RECORDS = 1040


class LostSegments(Case):
    def write(self, numbers, *nodes):
        records = self.folder / "records"
        records.write_text("".join(f"{number} {'x' * 300}\n" for number in numbers))
        self.ask(nodes[0], "produce", "--quiet", "--max-batch-bytes=8000", f"--file={records}").check_returncode()
        for node in nodes:
            eventually("it has the records", lambda node=node: node.metric("proglog_log_end_offset") == numbers.stop)

    def lose_segments(self, voter):
        """Deletes the first two, which have about 400 records."""
        voter.stop()
        for store in sorted((self.folder / voter.name).glob("*.store"))[:2]:
            for file in store.parent.glob(f"{store.stem}.*"):
                file.unlink()
        self.assertEqual(self.attempt("log", "verify", self.folder / voter.name).returncode, 1)
        voter.start()
        voter.await_ready()

    def ask(self, node, *arguments):
        return self.attempt(*arguments, f"--addr={node.host}:8400")

    def numbers(self, node):
        return [int(line.split()[0]) for line in self.ask(node, "consume").stdout.splitlines()]

    def await_health(self, node):
        eventually("nothing needs attention", lambda: not self.status(node)["problems"], every=0.2)

    def test_a_reader_keeps_the_last_copy_and_gives_it_back(self):
        voter, reader = self.add("a", *SMALL_SEGMENTS), self.add("r", "--reader", *SMALL_SEGMENTS)
        self.write(range(RECORDS), voter, reader)
        self.lose_segments(voter)
        self.await_problem(voter, "logctl cluster promote r")
        self.assertNotEqual(self.ask(voter, "cluster", "remove", "r").returncode, 0)
        self.assertIn("r can supply", self.ask(voter, "cluster", "accept-loss", "--yes").stderr)
        self.assertEqual(self.numbers(reader), list(range(RECORDS)))

        self.ask(voter, "cluster", "promote", "r").check_returncode()
        self.await_health(voter)
        self.assertEqual(self.numbers(voter), list(range(RECORDS)))

    def test_a_reader_that_was_down_is_neither_removed_nor_overwritten(self):
        voter, reader = self.add("a", *SMALL_SEGMENTS), self.add("r", "--reader", *SMALL_SEGMENTS)
        early = 100
        self.write(range(early), voter, reader)
        reader.stop()
        self.write(range(early, RECORDS), voter)
        self.lose_segments(voter)
        self.await_problem(voter, "start r, which may have them")
        self.assertNotEqual(self.ask(voter, "cluster", "remove", "r").returncode, 0)

        reader.start()
        voter.await_output("the follower may have their last copy")
        self.await_problem(voter, "too far behind")
        reader.stop()
        kept = self.attempt("log", "dump", "--salvage", self.folder / reader.name).stdout.splitlines()
        self.assertEqual([json.loads(line)["offset"] for line in kept], list(range(early)))

    def test_an_accepted_loss_is_what_was_listed(self):
        voter = self.add("a", *SMALL_SEGMENTS)
        self.write(range(RECORDS), voter)
        self.lose_segments(voter)
        self.await_problem(voter, "logctl cluster accept-loss")
        lost = voter.metric("proglog_log_lost_entries")
        self.assertGreater(lost, 0)

        accepted = self.ask(voter, "cluster", "accept-loss", "--yes")
        accepted.check_returncode()
        self.await_health(voter)
        left = self.numbers(voter)
        self.assertEqual(left, list(range(left[0], RECORDS)))
        self.assertRegex(accepted.stdout + accepted.stderr, rf"lost: .*\b0 to {left[0] - 1}\b")
