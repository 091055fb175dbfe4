"""A sole voter whose oldest segments somebody has deleted."""

from cluster import eventually
from kafka_support import logctl
from test_mishaps import SMALL_SEGMENTS, Case

RECORDS = 1040


class LostSegments(Case):
    def lose_segments(self, voter):
        """Writes several segments of the topic log, and deletes the voter's first two."""
        records = self.folder / "records"
        records.write_text("".join(f"{number} {'x' * 300}\n" for number in range(RECORDS)))
        logctl("produce", "--quiet", "--max-batch-bytes=8000", f"--file={records}")
        for node in self.nodes:
            eventually("it has the records", lambda node=node: node.metric("proglog_log_end_offset") == RECORDS)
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
        self.lose_segments(voter)
        self.await_problem(voter, "logctl cluster promote r")
        self.assertNotEqual(self.ask(voter, "cluster", "remove", "r").returncode, 0)
        self.assertIn("r can supply", self.ask(voter, "cluster", "accept-loss", "--yes").stderr)
        self.assertEqual(self.numbers(reader), list(range(RECORDS)))

        self.ask(voter, "cluster", "promote", "r").check_returncode()
        self.await_health(voter)
        self.assertEqual(self.numbers(voter), list(range(RECORDS)))

    def test_an_accepted_loss_is_what_was_listed(self):
        voter = self.add("a", *SMALL_SEGMENTS)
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
