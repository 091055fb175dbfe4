"""Recoveries, wrong clocks, full disks and reading members, with real processes and Kafka's clients."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

import confluent_kafka
import pytest

from cluster import SMALL_FILES, TIMEOUT, Logd, Program, eventually
from kafka_cluster import USUAL_PORTS, count_voters, loopback_address
from kafka_support import HOSTS, logctl, new_topic, settings, values, write
from programs import LOGCTL, LOGD
from small_disk import fill_nearly, small_btrfs, small_disk

DAY = 86_400
SMALL_SEGMENTS = (
    "--max-store-bytes=64KiB",
    "--max-record-bytes=4KiB",
    "--max-batch-bytes=16KiB",
    "--retention-interval=1s",
)


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {}
        self.nodes = []
        self.addCleanup(HOSTS.clear)

    def add(self, name, *flags, data=None):
        join = f"--start-join-addrs={HOSTS[0]}:8400" if HOSTS else "--bootstrap"
        HOSTS.append(loopback_address())
        node = Logd(
            LOGD,
            self.folder,
            name,
            SMALL_FILES,
            join,
            *flags,
            host=HOSTS[-1],
            ports=USUAL_PORTS,
            data=data,
            environment=self.environment,
        )
        self.addCleanup(node.kill)
        self.nodes.append(node)
        node.start()
        node.await_ready()
        return node

    def form(self, *flags, data=None):
        nodes = [self.add(name, *flags, data=(data or {}).get(name)) for name in "abc"]
        eventually("all vote", lambda: all(count_voters(node) == 3 for node in nodes), every=0.2)
        return nodes

    def start_store(self):
        """Returns the flags of a node that archives into it."""
        self.store = Program(
            self.folder / "s3.log",
            sys.executable,
            pathlib.Path(__file__).with_name("s3_server.py"),
            "127.0.0.1",
            environment={"HARM": str(self.folder / "harm")},
        )
        self.addCleanup(self.store.kill)
        self.store.start()
        self.store.await_output("http://")
        self.environment |= {
            "AWS_ENDPOINT_URL": self.store.output().split()[0],
            "AWS_ACCESS_KEY_ID": "tester",
            "AWS_SECRET_ACCESS_KEY": "sesame",
            "AWS_REGION": "us-east-1",
        }
        return "--archive-url=s3://backups", "--archive-interval=1s"

    def await_backup(self, nodes, ahead=0):
        now = time.time() + ahead
        eventually(
            "the archive has all",
            lambda: any(node.metric("proglog_archive_restorable_timestamp_seconds") > now for node in nodes),
            every=0.2,
        )

    def attempt(self, *arguments):
        return subprocess.run(
            [LOGCTL, *arguments],
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            env=os.environ | self.environment,
        )

    def status(self, node):
        return json.loads(self.attempt("cluster", "status", "--format=json", f"--addr={node.host}:8400").stdout)

    def await_problem(self, node, text):
        found = eventually(
            f"status says '{text}'", lambda: [line for line in self.status(node)["problems"] if text in line], every=0.5
        )
        print(found)
        return found

    def lead(self, node):
        eventually(
            f"{node.name} leads",
            lambda: self.attempt("cluster", "transfer", node.name, f"--addr={node.host}:8400").returncode == 0,
            every=0.5,
        )

    def set_clock(self, node, ahead):
        """Returns the variables with which the node goes by this and later calls."""
        library = self.folder / "wrong_clock.so"
        if not library.exists():
            subprocess.run(
                ["clang", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("wrong_clock.c")],
                check=True,
            )
        file = self.folder / f"{node.name}.clock"
        file.write_text(str(ahead))
        return {"LD_PRELOAD": str(library), "CLOCK_ERROR_FILE": str(file)}

    def restart(self, *nodes, ahead=0):
        for node in nodes:
            node.kill()
        for node in nodes:
            node.environment = self.environment | self.set_clock(node, ahead)
            node.start()
        for node in nodes:
            node.await_ready()


class Recovery(Case):
    def recover(self, survivor, *flags):
        for node in self.nodes:
            node.kill()
        survivor.start()
        survivor.await_serving()
        arguments = (
            "cluster",
            "recover",
            f"--cluster-id={self.status(survivor)['cluster_id']}",
            f"--addr={survivor.host}:8400",
            *flags,
        )
        result = eventually(
            "no leader is expected", lambda: "leader" not in (run := self.attempt(*arguments)).stderr and run, every=0.5
        )
        print(result.stdout, result.stderr)
        return result

    def test_the_survivor_takes_what_only_the_archive_has_and_commits_no_open_transaction(self):
        *others, survivor = self.form(*self.start_store())
        topic = new_topic(name="orders")
        records = [str(number) for number in range(2621)]
        write(topic, records[:2097])
        debits, credits = new_topic(), new_topic()
        producer = confluent_kafka.Producer(settings(transactional_id="teller", transaction_timeout_ms=600_000))
        producer.init_transactions(TIMEOUT)
        producer.begin_transaction()
        producer.produce(debits, "debit")
        self.assertEqual(producer.flush(TIMEOUT), 0)
        eventually("all have them", lambda: all(member["lag"] == 0 for member in self.status(survivor)["members"]))
        survivor.stop()
        write(topic, records[2097:])
        producer.produce(credits, "credit")
        self.assertEqual(producer.flush(TIMEOUT), 0)
        self.await_backup(others)
        survivor.environment = self.environment | {"AWS_SECRET_ACCESS_KEY": "wrong"}
        self.assertRegex(self.recover(survivor).stderr, "nothing was changed.*--without-archive")
        survivor.environment = self.environment
        self.assertIn("orders has 2621 offsets (524 from the archive)", self.recover(survivor).stdout)
        self.assertEqual(values(topic), records)

        with self.assertRaises(confluent_kafka.KafkaException) as refusal:
            producer.commit_transaction(TIMEOUT)
        print(refusal.exception)
        self.assertFalse(refusal.exception.args[0].retriable())
        self.assertEqual(values(debits, isolation_level="read_uncommitted"), ["debit"])
        write(debits, ["later"])
        self.assertEqual(values(debits) + values(credits), ["later"])


class OneOddMember(Case):
    def test_a_jump_of_its_clock_releases_no_delayed_job(self):
        *_, odd = nodes = self.form()
        self.restart(odd)
        self.lead(odd)
        logctl("queues", "create", "later", f"--topic={new_topic(name='jobs')}", "--delay=1d")
        write("jobs", ["tomorrow"])
        self.set_clock(odd, 2 * DAY)
        self.await_problem(odd, "c: its clock")
        receive = ("curl", "-sf", "-XPOST", f"http://{odd.host}:8080/queues/later/receive?wait_milliseconds=3000")
        self.assertNotIn("tomorrow", subprocess.check_output(receive, text=True))
        self.restart(odd, ahead=2 * DAY)
        (problem,) = self.await_problem(odd, "c: its clock")
        self.assertRegex(problem, r"^c: its clock is 172[78]\d\d s ahead")
        self.restart(*nodes, ahead=2 * DAY)
        eventually("it is due", lambda: b"tomorrow" in subprocess.run(receive, capture_output=True).stdout)

    @pytest.mark.long
    def test_its_retention_deletes_no_backup(self):
        *_, odd = nodes = self.form(*self.start_store(), *SMALL_SEGMENTS)
        logctl("topics", "create", "brief", "--retention-age=1s")
        self.await_backup(nodes)
        moment = time.strftime("%FT%TZ", time.gmtime(time.time() + 1))
        write("brief", ["x" * 1000] * 500, batch_size=8000)
        eventually("records expire", lambda: len(values("brief")) < 100, every=0.5)
        # The base of the third day would let the first one expire.
        self.restart(*nodes, ahead=3 * DAY)
        self.await_backup(nodes, ahead=3 * DAY + 3)
        odd.command.append("--archive-retention=1m")
        self.restart(*nodes, ahead=5 * DAY)
        self.lead(odd)
        # Its first collection comes after a quarter of its retention.
        self.await_backup([odd], ahead=5 * DAY + 18)
        self.attempt(
            "restore", "s3://backups", f"--to={moment}", f"--data-dir={self.folder}/restored"
        ).check_returncode()
        self.await_problem(odd, "archive-retention differs")

    def test_a_restore_to_a_time_passes_over_a_clock_that_was_ahead(self):
        node = self.add("a", *self.start_store())
        topic = new_topic()
        records = [str(number) for number in range(102)]
        write(topic, records[:1])
        self.await_backup([node])
        self.restart(node, ahead=600)
        write(topic, records[1:2])
        self.await_backup([node], ahead=600)
        self.restart(node)
        write(topic, records[2:])
        moment = time.strftime("%FT%TZ", time.gmtime(time.time() + 1))
        eventually("the moment has passed", lambda: time.strftime("%FT%TZ", time.gmtime()) > moment)
        write(topic, ["too late"])
        node.stop()
        result = self.attempt("restore", "s3://backups", f"--to={moment}", f"--data-dir={self.folder}/restored")
        print(result.stdout, result.stderr)
        self.assertIn("clock was set back", result.stderr)
        HOSTS.clear()
        self.add("restored")
        self.assertEqual(values(topic), records)


def fill(disk):
    for size in (1 << 20, 4096):
        with contextlib.suppress(OSError), open(disk / "filler", "ab", buffering=0) as file:
            while True:
                file.write(os.urandom(size))
                os.fsync(file.fileno())


class FullDisks(Case):
    @pytest.mark.long
    def test_a_member_on_a_full_btrfs_outlasts_elections_and_a_restart(self):
        disk = self.enterContext(small_btrfs())
        first, second, full = self.form(data={"c": disk / "c"})
        fill(disk)
        for leader in (second, first) * 2:
            self.lead(leader)
            logctl("produce", leader.name)
        full.check()
        full.kill()
        full.start()
        full.await_serving()
        self.lead(second)
        (disk / "filler").unlink()
        self.lead(full)
        self.assertEqual(values("log"), list("baba"))

    def test_status_names_the_members_without_room(self):
        disk = self.enterContext(small_disk(64 << 20))
        leader, _, _ = self.form(*SMALL_SEGMENTS, data={name: disk / name for name in "bc"})
        write(new_topic(), ["x" * 1000] * 200, batch_size=8000)
        self.lead(leader)
        fill_nearly(disk)
        self.await_problem(leader, "b and c have no room")

    def test_a_restore_says_that_its_disk_is_full(self):
        node = self.add("a", *self.start_store())
        topic = new_topic()
        # Each piece of the archive repeats the entry before it, and the estimate counts both copies. Small batches keep
        # that below the estimate's precision, however many pieces there are.
        for _ in range(2):
            write(topic, ["x" * 10_000] * 225, batch_size=30_000)
            self.await_backup([node])
        disk = self.enterContext(small_disk(3 << 20))
        result = self.attempt("restore", "s3://backups", f"--data-dir={disk}/restored")
        self.assertRegex(result.stderr, r"The backup needs up to 4\.\d M")
        shutil.rmtree(disk / "restored")
        fill(disk)
        for inodes in (1000, 2):
            subprocess.run(["mount", "-o", f"remount,nr_inodes={inodes}", disk], check=True)
            result = self.attempt("restore", "s3://backups", f"--data-dir={disk}/restored")
            print(result.stderr)
            self.assertRegex(result.stderr, "(?i)no space")
            self.assertNotIn("Cocoa", result.stderr)
            shutil.rmtree(disk / "restored", ignore_errors=True)


class ReadingMembers(Case):
    def test_a_follower_feeds_a_reader_and_another_takes_over(self):
        self.form()
        reader = self.add("d", "--reader")

        def source():
            return next(member.get("source") for member in self.status(reader)["members"] if member["name"] == "d")

        first = eventually("a follower feeds it", source, every=0.2)
        next(node for node in self.nodes if node.name == first).kill()
        eventually("the other one does", lambda: source() not in (None, first), every=0.2)
        logctl("produce", "relayed")
        result = subprocess.run(
            ["curl", "-sf", f"http://{reader.host}:8080/topics/log/records?partition=0&offset=0"],
            capture_output=True,
            text=True,
        )
        self.assertIn("relayed", result.stdout)
        self.assertEqual(eventually("its gauges are set", lambda: count_voters(reader)), 3)
