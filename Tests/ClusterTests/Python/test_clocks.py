"""Retention on a real node whose clock goes wrong, and is set right."""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import confluent_kafka

from clocks import WrongClock
from cluster import SMALL_FILES, TIMEOUT, Logd, eventually
from kafka_cluster import USUAL_PORTS, loopback_address
from kafka_support import HOSTS, logctl, settings, unique, values, write
from programs import LOGCTL, LOGD

DAY = 86_400
# hack/test-upgrade names the folder with the programs of an earlier release.
EARLIER_LOGD = os.path.join(os.environ.get("PROGLOG_EARLIER_RELEASE", os.path.dirname(LOGD)), "logd")


class Clocks(unittest.TestCase):
    def start(self, *flags, program=LOGD):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.clock = WrongClock(folder)
        HOSTS.append(loopback_address())
        self.addCleanup(HOSTS.clear)
        flags = (SMALL_FILES, "--bootstrap", "--retention-interval=1s", *flags)
        self.node = Logd(
            program, folder, "a", *flags, host=HOSTS[0], ports=USUAL_PORTS, environment=self.clock.environment
        )
        self.addCleanup(self.node.kill)
        self.node.start()
        self.node.await_ready()

    def restart(self, days_ahead, program=LOGD):
        self.node.kill()
        self.clock.set(days_ahead * DAY)
        self.node.command[0] = str(program)
        self.node.start()
        self.node.await_ready()

    def await_retention(self):
        """Waits until new records have expired, and a merge has freed their segment."""
        topic = unique()
        merges = self.node.metric("proglog_log_removed_bytes_total")
        logctl("topics", "create", topic, "--retention-age=1s")
        write(topic, ["x" * 1000] * 100)
        eventually("new records expire", lambda: values(topic) == [], every=0.2)
        eventually("they are merged", lambda: self.node.metric("proglog_log_removed_bytes_total") > merges, every=0.2)

    def status(self):
        command = [LOGCTL, "cluster", "status", "--format=json", f"--addr={HOSTS[0]}:8400"]
        return json.loads(subprocess.run(command, capture_output=True, timeout=TIMEOUT).stdout)

    def problems(self):
        return " ".join(self.status()["problems"])

    def await_deletion(self, pattern):
        eventually(f"the log has '{pattern}'", lambda: re.search(pattern, self.node.output()), every=0.2)
        self.assertEqual(len(re.findall(pattern, self.node.output())), 1)

    def test_a_start_with_a_clock_that_is_behind_deletes_nothing(self):
        self.start(program=EARLIER_LOGD)
        records = [str(number) for number in range(393)]
        for topic in ("before", "meanwhile"):
            logctl("topics", "create", topic, "--retention-age=7d")
        write("before", records)
        self.restart(-30, program=EARLIER_LOGD)
        write("meanwhile", records)
        self.await_retention()
        for _ in range(2):
            self.restart(0)
            self.await_retention()
            self.assertEqual((len(values("before")), len(values("meanwhile"))), (393, 393))
        self.restart(8)
        logctl("cluster", "confirm-date", "--yes")
        for topic in ("before", "meanwhile"):
            self.await_deletion(rf"rule\W+age.*offsets 0 to 392 of {topic}/0.*at least 8d old")
            self.assertEqual(values(topic), [])

    def test_a_start_a_year_ahead_deletes_nothing_and_never_counts_once_corrected(self):
        self.start()
        records = [str(number) for number in range(751)]
        for topic in ("fresh", "deleted"):
            logctl("topics", "create", topic, "--retention-age=7d")
            write(topic, records)
        logctl("topics", "delete", "deleted", "--yes")
        logctl("cluster", "hold", "--for=1h")
        self.restart(365)
        self.assertIn("hold", self.status())
        logctl("cluster", "resume")
        self.restart(365)
        logctl("topics", "create", "events", "--retention-age=7d")
        write("events", ["ahead"])
        self.await_retention()
        self.assertEqual(values("fresh"), records)
        self.assertRegex(self.status()["warnings"][0], "down for 365d.* another 23h.*confirm-date")
        self.assertGreaterEqual(self.node.metric("proglog_waiting_downtime_seconds"), 365 * DAY)
        self.restart(0)
        self.assertNotIn("down for", str(self.status()))
        write("events", ["right"])
        self.await_retention()
        # A timestamp from the future must not keep its record for a year.
        self.assertEqual(values("events"), ["ahead", "right"])
        logctl("topics", "alter", "events", "--retention-age=1s", "--yes")
        eventually("they expire", lambda: values("events") == [], every=0.2)

        logctl("cluster", "confirm-date", "--yes")
        self.await_retention()
        logctl("topics", "undelete", "deleted")
        self.assertEqual((values("fresh"), values("deleted")), (records, records))

    def test_steps_of_the_clock_purge_no_topic_and_end_no_hold(self):
        self.start()
        for topic in ("before", "meanwhile"):
            logctl("topics", "create", topic, "--retention-age=7d")
            write(topic, [topic])
        logctl("topics", "delete", "before", "--yes")
        self.restart(-30)
        self.assertRegex(self.problems(), "the time has gone back by (29d23h|30d)")
        logctl("topics", "delete", "meanwhile", "--yes")
        self.await_retention()
        logctl("cluster", "hold", "--for=1h")
        self.clock.set(400 * DAY)
        eventually("status shows the jump", lambda: "jumped ahead" in self.problems(), every=0.2)
        self.assertEqual(self.status()["hold"]["reason"], "requested")
        logctl("cluster", "resume")
        self.await_retention()
        for topic in ("before", "meanwhile"):
            logctl("topics", "undelete", topic)
            self.assertEqual(values(topic), [topic])

    def offset_of_group(self, commit=None):
        consumer = confluent_kafka.Consumer(settings(group_id="monthly"))
        try:
            if commit:
                consumer.commit(offsets=[confluent_kafka.TopicPartition("log", 0, commit)], asynchronous=False)
            return consumer.committed([confluent_kafka.TopicPartition("log", 0)], TIMEOUT)[0].offset
        finally:
            consumer.close()

    def test_a_group_expires_by_disuse_and_not_by_downtime(self):
        self.start()
        write("log", ["record"] * 100)
        self.offset_of_group(commit=50)
        self.restart(8)
        # The first request starts the coordinator, which then looks for unused groups.
        self.offset_of_group()
        self.await_retention()
        self.assertEqual(self.offset_of_group(), 50)
        self.node.command.append("--offsets-retention=1s")
        self.restart(8)
        eventually("it expires", lambda: self.offset_of_group() < 0, every=0.2)
        self.await_deletion(r"rule\W+disuse.*group monthly with its offsets")
