"""`logctl mirror` with Apache Kafka as its source, by the steps of docs/using/mirror.md. `make release-check STAGES=mirror` runs it.

ROUNDS says how often the copier, a broker and our leader are killed. With LOGS, the programs' output is kept in that folder."""

import collections
import concurrent.futures
import hashlib
import itertools
import os
import pathlib
import random
import re
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

from confluent_kafka import OFFSET_BEGINNING, Consumer, ConsumerGroupTopicPartitions, KafkaError, KafkaException, Producer, ShareConsumer, TopicPartition
from confluent_kafka.admin import AclBinding, AclBindingFilter, AclOperation, AclPermissionType, ConfigResource, NewTopic, ResourcePatternType, ResourceType

from mirror_clusters import ATTEMPT, KAFKA_HOME, TIMEOUT, Kafka, ProgLog, Site, certificate, eventually, issue_certificates, results

HERE = pathlib.Path(__file__).resolve().parent
MANUAL = HERE.parents[2] / "docs/using/mirror.md"
ROUNDS = int(os.environ.get("ROUNDS") or 20)
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
Record = collections.namedtuple("Record", "offset timestamp key value headers")


def read(cluster, partitions, **settings):
    """All records of each partition; the committed ones unless `settings` say otherwise."""
    consumer = Consumer(cluster.settings(**{
        "group_id": "reader", "enable_auto_commit": False, "enable_partition_eof": True, "isolation_level": "read_committed", "check_crcs": True,
        "fetch_wait_max_ms": 20, **settings}))
    records, unread = {partition: [] for partition in partitions}, set(partitions)
    try:
        consumer.assign([TopicPartition(*partition, OFFSET_BEGINNING) for partition in partitions])
        while unread:
            message = consumer.poll(TIMEOUT)
            assert message is not None, f"the end of {sorted(unread)} was not reached"
            partition = (message.topic(), message.partition())
            if not message.error():
                records[partition].append(Record(message.offset(), message.timestamp(), message.key(), message.value(), message.headers()))
            elif message.error().code() == KafkaError._PARTITION_EOF:
                unread.discard(partition)
            else:
                raise KafkaException(message.error())
    finally:
        consumer.close()
    return records


def flat(records):
    return [record for partition in sorted(records) for record in records[partition]]


def digest(records):
    return hashlib.sha256(repr(records).encode()).hexdigest()[:16]


def committed(cluster, group):
    (answer,) = eventually(f"{group} has a coordinator", lambda: results(
        cluster.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)], request_timeout=ATTEMPT))).values()
    return {(offset.topic, offset.partition): offset.offset for offset in answer.topic_partitions}


def commit(cluster, group, offsets):
    consumer = Consumer(cluster.settings(group_id=group))
    try:
        eventually(f"{group} commits", lambda: consumer.commit(offsets=[TopicPartition(*name, offset) for name, offset in offsets.items()], asynchronous=False))
    finally:
        consumer.close()


def report(line):
    print(f"  {line}", flush=True)


class Background:
    """Runs each function in a thread. It gets an event that tells it to end."""

    def __init__(self, site, *functions):
        self.stopping, pool = threading.Event(), site.enter_context(concurrent.futures.ThreadPoolExecutor(len(functions)))
        site.callback(self.stopping.set)
        self.futures = [pool.submit(function, self.stopping) for function in functions]

    def stop(self):
        self.stopping.set()
        return [future.result(TIMEOUT) for future in self.futures]


class MirrorTest(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Site(self.enterContext(tempfile.TemporaryDirectory())))
        if os.environ.get("LOGS"):
            self.addCleanup(self.keep_logs, pathlib.Path(os.environ["LOGS"], type(self).__name__))
        print()

    def keep_logs(self, folder):
        folder.mkdir(parents=True, exist_ok=True)
        for log in self.site.folder.glob("*.log"):
            shutil.copy(log, folder)


class Faults(MirrorTest):
    # Every tenth topic has three partitions.
    PLAIN = [(f"shop.{number}", index) for number in range(98) for index in range(1 if number % 10 else 3)]
    # Has a transaction that stays open through all faults.
    HELD = ("shop.held", 0)
    # Its keys are written again only before the copy, so all replicas end up with the same records, whenever their cleaners run.
    COMPACTED = ("shop.compacted", 0)
    HASHED = [*PLAIN, HELD, COMPACTED]
    # Compacted all the time, on each side at its own pace. Only the newest record of each key is certain to be on both.
    CHURNING = ("shop.churning", 0)
    ALL = [*HASHED, CHURNING]
    KEYS = 400
    # Seconds between a producer's bursts.
    PAUSE = 0.5
    DAY_MS = 86_400_000

    def create_topics(self):
        compact = {"cleanup.policy": "compact", "segment.ms": "8000", "min.cleanable.dirty.ratio": "0.01"}
        counts = collections.Counter(topic for topic, _ in self.ALL)
        self.old.create([NewTopic(topic, count, config=compact if (topic, 0) in (self.COMPACTED, self.CHURNING) else {})
                         for topic, count in counts.items()])

    def send(self, producer, partition, value, key=None):
        producer.produce(partition[0], value, key or os.urandom(8).hex(), partition[1], headers={"trace": os.urandom(4), "none": None})

    def overwrite(self, producer, partition, value):
        """One record in nine is a tombstone."""
        self.send(producer, partition, value if random.randrange(9) else None, f"key-{random.randrange(self.KEYS)}")

    def fill_compacted(self):
        producer = Producer(self.old.settings(compression_type="zstd", enable_idempotence=True, batch_num_messages=50))
        for _ in range(10 * self.KEYS):
            self.overwrite(producer, self.COMPACTED, os.urandom(20).hex())
        self.assertEqual(producer.flush(TIMEOUT), 0)

    def is_compacted(self):
        keys = [record.key for record in flat(read(self.old, [self.COMPACTED]))]
        return len(keys) == len(set(keys))

    def plain_load(self, codec):
        def run(stopping):
            producer = Producer(self.old.settings(compression_type=codec, enable_idempotence=True, linger_ms=100))
            while not stopping.wait(self.PAUSE):
                for partition in [*random.sample(self.PLAIN, 4), self.HELD, self.COMPACTED]:
                    for _ in range(8):
                        # It repeats itself, because librdkafka sends a batch uncompressed if that is smaller.
                        self.send(producer, partition, os.urandom(20).hex() * 5)
                for _ in range(8):
                    self.overwrite(producer, self.CHURNING, codec * 20)
                producer.poll(0)
            self.assertEqual(producer.flush(TIMEOUT), 0)

        return run

    def transactional(self, name, **settings):
        """It aborts what its predecessor has left open."""
        producer = Producer(self.old.settings(transactional_id=name, **settings))
        producer.init_transactions(TIMEOUT)
        return producer

    def transactions(self, stopping):
        outcomes, producer = collections.Counter(), self.transactional("load", compression_type="lz4")
        while not stopping.is_set():
            outcome = random.choice(["committed", "aborted"])
            try:
                producer.begin_transaction()
                for partition in random.sample(self.PLAIN, 3) * 5:
                    self.send(producer, partition, outcome)
                self.overwrite(producer, self.CHURNING, outcome)
                producer.flush(TIMEOUT)
                # Fetches of the copier meet it while it is open.
                stopping.wait(random.random())
                (producer.commit_transaction if outcome == "committed" else producer.abort_transaction)(TIMEOUT)
                outcomes[outcome] += 1
            except KafkaException:
                producer = self.transactional("load", compression_type="lz4")
        return outcomes

    def delete_records(self):
        """Mostly up to the middle of a batch."""
        chosen = random.sample(self.PLAIN, 10)
        starts, ends = self.old.starts(chosen), self.old.ends(chosen)
        cuts = [TopicPartition(*partition, random.randint(starts[partition], (starts[partition] + ends[partition]) // 2)) for partition in chosen]
        eventually("records are deleted", lambda: results(self.old.admin.delete_records(cuts, request_timeout=ATTEMPT)))

    def await_copying(self, copier):
        """So that the next fault meets a copier at work."""
        before = sum(self.new.ends(self.PLAIN).values())
        eventually("the copy grows", lambda: copier.check() or sum(self.new.ends(self.PLAIN).values()) > before)

    def kill_each(self, broker, copier):
        """The copier and our leader are killed while the source is still short of a broker."""
        broker.check()
        broker.kill()
        self.await_copying(copier)
        broker.start()
        copier.kill()
        copier.start()
        self.await_copying(copier)
        leader = self.new.leader()
        leader.kill()
        self.await_copying(copier)
        leader.start()
        leader.await_output("serving Kafka's clients")
        broker.await_output("Kafka Server started")
        self.old.await_replicas()

    def test_the_copy_equals_the_source(self):
        self.old, self.new = Kafka(self.site, 3, f"transaction.max.timeout.ms={self.DAY_MS}"), ProgLog(self.site, 3)
        self.create_topics()
        self.fill_compacted()
        load = Background(self.site, self.transactions, *map(self.plain_load, CODECS))
        eventually("Kafka's cleaner has worked", self.is_compacted, every=1)
        self.delete_records()
        held = self.transactional("held", transaction_timeout_ms=self.DAY_MS)
        held.begin_transaction()
        self.send(held, self.HELD, "held")
        self.assertEqual(held.flush(TIMEOUT), 0)

        mirror = ["old", "--from", self.old.brokers, "--topics", "shop.*"]
        self.assertIn(f"101 topics, {len(self.ALL)} partitions", self.new.logctl("mirror", "check", *mirror))
        copier = self.new.copier(*mirror)
        for number in range(ROUNDS):
            self.kill_each(self.old.nodes[number % 3], copier)
            self.delete_records()
        outcomes = load.stop()[0]
        report(f"the copier, a broker and our leader were each killed {ROUNDS} times; transactions: {dict(outcomes)}")

        self.assertNotIn(b"held", [record.value for record in flat(read(self.new, [self.HELD], isolation_level="read_uncommitted"))])
        self.assertIn("shop.held-0 has an open transaction", self.new.attempt("mirror", "promote", "old", "--wait", "10").stderr)
        held.commit_transaction(TIMEOUT)
        self.delete_records()
        self.assertIn("promoted 101 topics", self.new.logctl("mirror", "promote", "old"))
        self.compare()
        copier.check()
        self.new.logctl("mirror", "status", "old")

    def compare(self):
        source, copy = read(self.old, self.HASHED), read(self.new, self.HASHED)
        starts, ends = self.old.starts(self.ALL), self.old.ends(self.ALL)
        report(f"{len(flat(source))} records in {len({topic for topic, _ in source})} topics hash to {digest(source)}, the copy to {digest(copy)}")
        self.assertEqual([partition for partition in self.HASHED if digest(source[partition]) != digest(copy[partition])], [])
        self.assertEqual(self.new.starts(self.ALL), starts)
        self.assertEqual(self.new.ends(self.ALL), ends)
        churned = [flat(read(cluster, [self.CHURNING])) for cluster in (self.old, self.new)]
        self.assertEqual(*({record.key: record for record in records} for records in churned))

        # The source must really have had what the test is about.
        aborted = sum(record.value == b"aborted" for record in flat(read(self.old, self.PLAIN, isolation_level="read_uncommitted")))
        trimmed = sum(starts[partition] > 0 for partition in self.PLAIN)
        cleaned = ends[self.COMPACTED] - len(source[self.COMPACTED])
        report(f"the source has {aborted} aborted records, {trimmed} partitions with deleted records, and {cleaned} holes in {self.COMPACTED[0]}")
        report(f"{self.CHURNING[0]} has {len(churned[0])} records at the source and {len(churned[1])} here, in {ends[self.CHURNING]} offsets")
        self.assertTrue(aborted and trimmed and cleaned)
        self.assertIn(b"held", [record.value for record in copy[self.HELD]])


class Applications(MirrorTest):
    ORDERS, TOTALS = ([(topic, index) for index in range(4)] for topic in ("shop.orders", "shop.totals"))
    ORDERS_PER_SECOND = 100
    # Orders that arrive at once before a program is stopped, so that it has work left.
    RUSH = 3000
    # Records that a program must have worked on before it is moved.
    HEAD_START = 500

    def java(self, name, *arguments):
        return self.site.start(name, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dlog4j2.level=INFO",
                               "-cp", f"{KAFKA_HOME}/libs/*:{self.site.folder}", "Moving", *arguments)

    def billing(self, side, cluster):
        return [self.java(f"billing-{side}-{member}", "billing", cluster.brokers) for member in range(2)]

    def streams(self, side, cluster):
        """Each side has its own folder, so the store is rebuilt from the copy of its changelog."""
        return self.java(f"streams-{side}", "totals", cluster.brokers, self.site.folder / f"state-{side}")

    def order(self, producer, **options):
        number = str(next(self.numbers))
        producer.produce("shop.orders", number, number, **options)

    def rush(self, cluster):
        producer = Producer(cluster.settings(enable_idempotence=True))
        for _ in range(self.RUSH):
            self.order(producer)
        self.assertEqual(producer.flush(TIMEOUT), 0)

    def orders(self, cluster):
        """A producer. Its result is the time of each acknowledgement."""
        def run(stopping):
            producer, answers = Producer(cluster.settings(enable_idempotence=True)), []
            while not stopping.wait(1 / self.ORDERS_PER_SECOND):
                self.order(producer, on_delivery=lambda error, _: answers.append(error or time.time()))
                producer.poll(0)
            self.assertEqual(producer.flush(TIMEOUT), 0)
            self.assertEqual([answer for answer in answers if isinstance(answer, KafkaError)], [])
            return answers

        return Background(self.site, run)

    def billed(self, members):
        return [int(order) for member in members for order in re.findall(r"^billed (\d+)$", member.output(), re.MULTILINE)]

    def backlog(self, cluster, group):
        offsets = committed(cluster, group)
        return sum(end - offsets.get(partition, 0) for partition, end in cluster.ends(self.ORDERS).items())

    def test_a_group_and_a_streams_program_move_in_the_middle_of_their_work(self):
        source = HERE.parent / "KafkaPrograms" / "Moving.java"
        subprocess.run(["javac", "-proc:none", "-cp", f"{KAFKA_HOME}/libs/*", "-d", self.site.folder, source], check=True)
        old, new, self.numbers = Kafka(self.site, 3), ProgLog(self.site, 3), itertools.count()
        old.create([NewTopic(partitions[0][0], len(partitions)) for partitions in (self.ORDERS, self.TOTALS)])
        producer, old_members, old_streams = self.orders(old), self.billing("old", old), self.streams("old", old)
        eventually("both members work", lambda: all(len(self.billed([member])) > self.HEAD_START for member in old_members))
        eventually("Streams works", lambda: len(flat(read(old, self.TOTALS))) > self.HEAD_START, every=1)

        # Step 1.
        new.copier("old", "--from", old.brokers, "--topics", "shop.*")
        eventually("the copy has begun", lambda: all(new.ends(self.ORDERS + self.TOTALS).values()))

        # Step 2.
        self.rush(old)
        for member in old_members:
            member.process.terminate()
        for member in old_members:
            member.process.wait(TIMEOUT)
        left = {"billing": self.backlog(old, "billing")}
        eventually("the group is ready", lambda: any(
            (row.get("group"), row["state"]) == ("billing", "ready to move") for row in new.rows("mirror", "status", "old")))
        new_members = self.billing("new", new)
        eventually("the group works here", lambda: all(self.billed([member]) for member in new_members))

        # Step 3.
        self.rush(old)
        old_streams.stop()
        left["Streams"] = self.backlog(old, "shop.counter")
        (before,) = producer.stop()
        promotion = new.attempt("mirror", "promote", "old")
        self.assertEqual(promotion.stdout, "promoted 4 topics: start their producers here\n", promotion.stderr)

        # Step 4.
        producer, new_streams = self.orders(new), self.streams("new", new)
        eventually("Streams works here", lambda: len(self.working_times(new_streams)) > self.HEAD_START)
        (after,) = producer.stop()
        orders = list(range(next(self.numbers)))
        eventually("all is billed", lambda: self.backlog(new, "billing") == 0)
        eventually("all is counted", lambda: self.backlog(new, "shop.counter") == 0 and len(flat(read(new, self.TOTALS))) >= len(orders), every=1)

        self.assertEqual(sorted(int(record.value) for record in flat(read(new, self.ORDERS))), orders)
        self.assertEqual(sorted(self.billed(old_members + new_members)), orders)
        self.check_totals(flat(read(new, self.TOTALS)), orders)
        counted_there = len(flat(read(old, self.TOTALS)))
        self.assertTrue(all(left.values()), f"a program had no work left when it moved: {left}")
        new.logctl("mirror", "status", "old")
        report(f"{len(orders)} orders were billed once and counted once; {len(self.billed(old_members))} were billed and "
               f"{counted_there} counted at the source; waiting at the move: {left}")
        report(f"the producer stood still for {after[0] - before[-1]:.1f} s, and Streams, with its restart, for "
               f"{self.working_times(new_streams)[0] - self.working_times(old_streams)[-1]:.1f} s")

    def working_times(self, streams):
        return [int(milliseconds) / 1000 for milliseconds in re.findall(r"^working at (\d+)$", streams.output(), re.MULTILINE)]

    def check_totals(self, records, orders):
        counts, counted = collections.Counter(), []
        for record in records:
            count, order = map(int, record.value.split())
            counts[record.key] += 1
            self.assertEqual(count, counts[record.key], f"the state of {record.key} was lost or is ahead")
            counted.append(order)
        self.assertEqual(sorted(counted), orders)


class Proofs(MirrorTest):
    """One story, because Kafka takes long to start."""

    DAY_MS = 86_400_000
    ORDERS = ("shop.orders", 0)

    def write(self, topic, values, compression="none", **options):
        producer = Producer(self.old.settings(compression_type=compression, message_max_bytes=14_000_000))
        for value in values:
            producer.produce(topic, value, **options)
        self.assertEqual(producer.flush(TIMEOUT), 0)

    def refusal(self, *arguments):
        result = self.new.attempt("mirror", *arguments)
        report(f"mirror {' '.join(arguments)}: {result.stderr.strip()}")
        self.assertEqual(result.returncode, 1)
        return result.stdout + result.stderr

    def test_nothing_is_left_behind_or_deleted_by_a_promotion(self):
        self.old, self.new = Kafka(self.site, 1, "log.retention.check.interval.ms=3600000"), ProgLog(self.site, 3, flags=["--retention-interval=1s"])
        self.check_foresees()
        self.promotion_is_proved()
        self.source_dies()

    def check_foresees(self):
        self.old.create([NewTopic(name, 1) for name in ("big.packed", "big.read", "other")])
        self.old.create([NewTopic("big.wide", 1, config={"max.message.bytes": "14000000"})])
        self.write("big.packed", [b"first"])
        self.write("big.packed", [b"x" * 5_000_000], compression="zstd")
        self.write("big.wide", [b"first"])
        self.write("big.wide", [os.urandom(13_000_000)])
        commit(self.old, "both", {("big.read", 0): 7, ("other", 0): 0})
        found = self.refusal("check", "big", "--from", self.old.brokers, "--topics", "big.*")
        for text in "set --max-record-bytes", "set --max-batch-bytes", "group both also reads other", "beyond the end of big.read-0":
            self.assertIn(text, found)

    def promotion_is_proved(self):
        old, new = self.old, self.new
        old.create([NewTopic("shop.orders", 1, config={"retention.ms": str(7 * self.DAY_MS)}), NewTopic("log", 1)])
        self.write("shop.orders", [b"old"] * 100, timestamp=int(time.time() * 1000) - 30 * self.DAY_MS)
        self.write("shop.orders", [b"new"])
        self.write("log", [b"line"])
        commit(old, "billing", {self.ORDERS: 10})
        copier = new.copier("old", "--from", old.brokers, "--topics", "shop.*", "--rename", "log=lines")
        copier.await_output("up to date")
        copier.stop()

        commit(new, "billing", {self.ORDERS: 15})
        commit(old, "billing", {self.ORDERS: 90})
        self.assertIn("further at the source", self.refusal("status", "old"))
        self.assertIn("offset 15 of shop.orders-0 here, and 90", self.refusal("promote", "old", "--wait=3", "--quiet-period=0"))
        new.logctl("groups", "delete", "billing", "--yes")

        old.create([NewTopic("shop.taken", 1), NewTopic("shop.late", 1)])
        self.write("shop.late", [b"made while no copier ran"])
        new.logctl("topics", "create", "shop.taken")
        self.assertIn("shop.taken-0: a topic", self.refusal("promote", "old"))
        new.logctl("topics", "delete", "shop.taken", "--yes")
        promotion = new.attempt("mirror", "promote", "old")
        report(promotion.stderr + promotion.stdout)
        self.assertEqual(promotion.stdout, "promoted 4 topics: start their producers here\n")
        self.assertIn("proved: topic shop.late ends at 1 on both sides", promotion.stderr)
        self.assertEqual(committed(new, "billing"), {self.ORDERS: 90})

        # A sweep carries out all retention that is due.
        new.logctl("log", "merge")
        self.assertEqual([len(flat(read(cluster, [self.ORDERS]))) for cluster in (old, new)], [101, 101])
        self.assertEqual([record.value for record in flat(read(new, [("lines", 0)]))], [b"line"])
        new.logctl("topics", "delete", "shop.late", "--yes")
        copier.start()
        copier.await_output("topic shop.late was promoted and then deleted here")
        self.assertNotIn("shop.late", new.logctl("topics", "list"))
        copier.stop()

    def source_dies(self):
        copier = self.new.copier("rest", "--from", self.old.brokers, "--topics", "other")
        copier.await_output("up to date")
        self.old.nodes[0].kill()
        eventually("the lag has grown old", lambda: re.search(r"last seen \d\d s ago", self.new.attempt("mirror", "status", "rest").stderr), every=1)
        self.assertRegex(self.refusal("status", "rest"), r"other +1 +unknown")
        forced = self.new.attempt("mirror", "promote", "rest", "--force", "--yes")
        report(forced.stderr + forced.stdout)
        self.assertRegex(forced.stderr, r"the source was last seen \d\d s ago")


class WayBack(MirrorTest):
    def test_mirror_maker_copies_back_with_the_manuals_settings(self):
        old, new, partitions = Kafka(self.site, 3), ProgLog(self.site, 3), [("shop.orders", 0), ("shop.orders", 1)]

        def write(cluster):
            producer = Producer(cluster.settings(transactional_id="shop"))
            producer.init_transactions(TIMEOUT)
            for end in (producer.commit_transaction, producer.abort_transaction, producer.commit_transaction):
                producer.begin_transaction()
                for topic, index in partitions * 100:
                    producer.produce(topic, os.urandom(20), os.urandom(4), index, headers={"end": end.__name__})
                producer.flush(TIMEOUT)
                end(TIMEOUT)

        def without_offsets(cluster):
            return {partition: [record[1:] for record in records] for partition, records in read(cluster, partitions).items()}

        old.create([NewTopic("shop.orders", len(partitions))])
        write(old)
        copier = new.copier("old", "--from", old.brokers, "--topics", "shop.*")
        copier.await_output("up to date")
        new.logctl("mirror", "promote", "old")
        copier.stop()
        write(new)
        commit(new, "billing", new.ends(partitions))
        # Kafka knows neither the settings of a queue's topics nor such a small segment, and keeps records for a week by default.
        new.logctl("queues", "create", "shop.jobs", "--delete-finished")
        new.logctl("topics", "create", "shop.odd", "--config=segment.bytes=100", "--config=proglog.schema.action=count")

        results(old.admin.delete_topics(["shop.orders"]))
        (properties,) = re.findall(r"```properties\n(.*?)```", MANUAL.read_text(), re.DOTALL)
        mirror_maker = self.site.mirror_maker(properties.replace("proglog:9092", new.brokers).replace("kafka:9092", old.brokers))
        expected = without_offsets(new)
        eventually("the records are back", lambda: mirror_maker.check() or sum(old.ends(partitions).values()) >= len(flat(expected)))
        self.assertEqual(without_offsets(old), expected)
        for topic in "shop.jobs", "shop.jobs.dead", "shop.odd":
            (settings,) = results(old.admin.describe_configs([ConfigResource("topic", topic)])).values()
            self.assertEqual(settings["retention.ms"].value, "-1")
        report(f"MirrorMaker 2 has copied {len(flat(expected))} records back")
        eventually("the group has its offsets", lambda: committed(old, "billing") == old.ends(partitions), every=1)


class ShareGroups(MirrorTest):
    SETTINGS = "\n".join(f"share.coordinator.state.topic.{name}=1" for name in ("replication.factor", "min.isr", "num.partitions"))

    def work(self, cluster, count):
        """Accepts at least that many records, and returns their partitions and offsets."""
        worker, offsets = ShareConsumer(cluster.settings(group_id="workers")), []
        worker.subscribe(["shop.jobs"])
        while len(offsets) < count:
            offsets += [(message.partition(), message.offset()) for message in eventually("records come", lambda: worker.poll(1))]
            self.assertEqual(set(worker.commit_sync(TIMEOUT).values()), {None})
        worker.close()
        return offsets

    def test_a_share_group_goes_on_where_it_was(self):
        old = Kafka(self.site, 1, self.SETTINGS)
        old.create([NewTopic("shop.jobs", 3)])
        tool = self.site.start_script("configs", "kafka-configs.sh", "--bootstrap-server", old.brokers, "--alter", "--group", "workers",
                                      "--add-config", "share.auto.offset.reset=earliest")
        self.assertEqual(tool.process.wait(TIMEOUT), 0, tool.output())

        def write(cluster, partition):
            producer = Producer(cluster.settings(linger_ms=60_000, batch_num_messages=5))
            producer.list_topics("shop.jobs", TIMEOUT)
            for _ in range(5):
                producer.produce("shop.jobs", "job", partition=partition)
            producer.flush(TIMEOUT)

        # Partition 0 is finished, 1 has a lag, and 2 has no start.
        for partition in 0, 1, 1:
            write(old, partition)
            self.work(old, 5)
        write(old, 1)
        new = ProgLog(self.site, 1)
        new.copier("old", "--from", old.brokers, "--topics", "shop.*")
        eventually("the group is ready", lambda: "ready to move" in new.attempt("mirror", "status", "old").stdout)
        promotion = new.attempt("mirror", "promote", "old")
        self.assertEqual(promotion.returncode, 0, promotion.stderr)
        self.assertIn("no start for it in shop.jobs-2", promotion.stderr)
        write(new, 0)
        # Kafka's start is one acknowledgement behind, so offsets 5 to 9 of partition 1 come again.
        self.assertEqual(sorted(self.work(new, 15)), [(0, offset) for offset in range(5, 10)] + [(1, offset) for offset in range(5, 15)])


class Rights(MirrorTest):
    def test_acls_are_copied_and_hold_here(self):
        certificates = issue_certificates(self.site.folder / "certificates", nodes=1, clients=["ann"])
        old = Kafka(self.site, 1, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS")
        new = ProgLog(self.site, 1, certificates)
        old.create([NewTopic("shop.orders", 1), NewTopic("shop.cards", 1)])
        allow, deny, literal = AclPermissionType.ALLOW, AclPermissionType.DENY, ResourcePatternType.LITERAL
        acls = [
            AclBinding(ResourceType.TOPIC, "shop.", ResourcePatternType.PREFIXED, "User:CN=ann", "*", AclOperation.READ, allow),
            AclBinding(ResourceType.TOPIC, "shop.cards", literal, "User:CN=ann", "*", AclOperation.READ, deny),
            AclBinding(ResourceType.GROUP, "*", literal, "User:*", "127.0.0.1", AclOperation.READ, allow),
            AclBinding(ResourceType.TRANSACTIONAL_ID, "shop", literal, "User:bob", "*", AclOperation.WRITE, allow),
            AclBinding(ResourceType.BROKER, "kafka-cluster", literal, "User:bob", "*", AclOperation.ALL, allow)]
        everything = AclBindingFilter(ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY, AclPermissionType.ANY)
        by_name = AclBinding(ResourceType.TOPIC, "shop.orders", literal, "User:bob", "till.example.com", AclOperation.WRITE, allow)
        results(old.admin.create_acls([*acls, by_name]))
        eventually("the broker has the ACLs", lambda: len(old.admin.describe_acls(everything).result(TIMEOUT)) == len(acls) + 1)
        quota = self.site.start_script("quota", "kafka-configs.sh", "--bootstrap-server", old.brokers, "--alter", "--user", "bob",
                                       "--add-config", "producer_byte_rate=1000")
        self.assertEqual(quota.process.wait(TIMEOUT), 0, quota.output())

        copier = new.copier("old", "--from", old.brokers, "--topics", "shop.*", "--acls")
        for text in f"copied {len(acls)} ACLs", "till.example.com", "copied 1 quota":
            copier.await_output(text)
        self.assertCountEqual(new.admin.describe_acls(everything).result(TIMEOUT), acls)
        read(new, [("shop.orders", 0)], **certificate(certificates, "ann"))
        with self.assertRaisesRegex(KafkaException, "TOPIC_AUTHORIZATION_FAILED"):
            read(new, [("shop.cards", 0)], **certificate(certificates, "ann"))

        def revoke(operation):
            results(old.admin.delete_acls([AclBindingFilter(ResourceType.TOPIC, None, ResourcePatternType.ANY, "User:CN=ann", None, AclOperation.READ, operation)]))

        revoke(deny)
        copier.await_output("removed the ACL 'deny User:CN=ann")
        copier.stop()
        revoke(allow)
        eventually("the broker has dropped it", lambda: len(old.admin.describe_acls(everything).result(TIMEOUT)) == len(acls) - 1)
        self.assertIn("topic prefix shop.' is only here", new.attempt("mirror", "promote", "old", "--wait=3").stderr)
        new.logctl("acl", "remove", "--user", "CN=ann", "--yes")
        self.assertIn("are those of the source", new.attempt("mirror", "promote", "old").stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
