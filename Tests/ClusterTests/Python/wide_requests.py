"""Requests with longer lists than a node handles in one step, against one node on loopback."""

import io
import itertools
import pathlib
import re
import struct
import tempfile
import unittest

import greedy_clients as clients
from cluster import SMALL_FILES, TIMEOUT, Logd, eventually
from greedy_clients import string
from kafka_support import run
from programs import LOGCTL, LOGD

PARTITIONS = 4500
UNKNOWN_PARTITION, UNKNOWN_MEMBER, STORAGE_ERROR, NO_REASSIGNMENT = 3, 25, 56, 85
NULL_TEXT = b"\xff\xff"
# A batch's records follow its header.
HEADER_BYTES = 61


def topics(parts):
    """Encodes (topic, bytes) pairs, with one element for each run of a topic."""
    runs = [(name, [fields for _, fields in run]) for name, run in itertools.groupby(parts, lambda part: part[0])]
    return struct.pack(">i", len(runs)) + b"".join(string(name) + struct.pack(">i", len(run)) + b"".join(run) for name, run in runs)


def array(elements):
    return struct.pack(">i", len(elements)) + b"".join(elements)


def unpack(file, layout):
    return struct.unpack(layout, file.read(struct.calcsize(layout)))


def batch(value):
    return clients.topic_batch([value], codec=0)


class WideRequests(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.start()

    def start(self):
        self.node = Logd(LOGD, self.folder, "n1", "--bootstrap", SMALL_FILES)
        self.node.start()
        self.addCleanup(self.node.kill)
        self.node.addresses = self.node.await_serving()
        self.node.await_ready()

    def create(self, topic, partitions):
        run(LOGCTL, "topics", "create", topic, f"--partitions={partitions}", "--addr", self.node.addresses["rpc"])

    def connect(self):
        return self.enterContext(self.enterContext(clients.connect(self.node, "kafka", None)).makefile("rwb"))

    def send(self, connection, api, version, body):
        connection.write(clients.kafka_request(api, version, body))
        connection.flush()

    def ask(self, api, version, body):
        with clients.connect(self.node, "kafka", None) as connection:
            connection.sendall(clients.kafka_request(api, version, body))
            return clients.kafka_answer(connection)

    def produce(self, connection, parts):
        self.send(connection, 0, 3, struct.pack(">hhi", -1, -1, 30_000)
                  + topics((topic, struct.pack(">ii", index, len(records)) + records) for topic, index, records in parts))

    def fetch(self, connection, parts, most_bytes=1 << 20):
        """It waits for a record for longer than the connection does."""
        self.send(connection, 1, 4, struct.pack(">iiiib", -1, int(TIMEOUT * 2000), 1, 1 << 30, 0)
                  + topics((topic, struct.pack(">iqi", index, offset, most_bytes)) for topic, index, offset in parts))

    def results(self, connection, skipped_bytes):
        """Yields the next answer once for each of its partitions."""
        length = int.from_bytes(connection.read(4), "big")
        self.assertTrue(length, self.node.output()[-2000:])
        answer = io.BytesIO(connection.read(length)[skipped_bytes:])
        for _ in range(*unpack(answer, ">i")):
            answer.read(*unpack(answer, ">h"))
            yield from itertools.repeat(answer, *unpack(answer, ">i"))

    def produced(self, connection):
        """The index, error and offset of each partition."""
        return [unpack(answer, ">ihqq")[:3] for answer in self.results(connection, 4)]

    def fetched(self, connection):
        """The batches of each partition."""
        found = []
        for answer in self.results(connection, 8):
            _, error, _, _, _, length = unpack(answer, ">ihqqii")
            self.assertEqual(error, 0)
            found.append(answer.read(max(0, length)))
        return found

    def test_pauses_keep_the_order_and_skip_no_partition(self):
        self.create("wide", PARTITIONS)
        self.create("narrow", 1)
        writer, reader, last = self.connect(), self.connect(), PARTITIONS - 1
        batches = [batch(b"%d" % index) for index in range(PARTITIONS + 1)]
        narrow = ("narrow", 0, batch(b"narrow"))
        self.produce(writer, [narrow, *(("wide", index, records) for index, records in enumerate(batches)), narrow])
        for _ in range(20):
            self.produce(writer, [narrow])
        self.assertEqual(self.produced(writer),
                         [(0, 0, 0), *((index, 0, 0) for index in range(PARTITIONS)), (PARTITIONS, UNKNOWN_PARTITION, -1), (0, 0, 1)])
        self.assertEqual([self.produced(writer) for _ in range(20)], [[(0, 0, offset)] for offset in range(2, 22)])

        self.fetch(reader, [("wide", index, 0) for index in range(PARTITIONS)])
        self.assertEqual([found[HEADER_BYTES:] for found in self.fetched(reader)], [sent[HEADER_BYTES:] for sent in batches[:-1]])

        self.fetch(reader, [("narrow", 0, 22) if index % 2 else ("wide", index, 0) for index in range(PARTITIONS)])
        self.assertEqual([found[HEADER_BYTES:] for found in self.fetched(reader)],
                         [b"" if index % 2 else batches[index][HEADER_BYTES:] for index in range(PARTITIONS)])

        self.fetch(reader, [("wide", index, 1) for index in range(PARTITIONS)])
        # This takes more steps than the Fetch needs to begin waiting.
        self.produce(writer, [narrow] * PARTITIONS + [("wide", last, batch(b"late"))])
        self.assertEqual([index for index, found in enumerate(self.fetched(reader)) if found], [last])

    def test_many_small_partitions_fill_a_larger_answer_around_a_damaged_one(self):
        count, damaged = 400, 100
        self.create("backlog", count)
        connection = self.connect()
        batches = [batch(b"<partition %03d>" % index + bytes(20_000)) for index in range(count)]
        for first in range(0, count, 20):
            self.produce(connection, [("backlog", index, batches[index]) for index in range(first, first + 20)])
            self.assertEqual({error for _, error, _ in self.produced(connection)}, {0})
        self.node.kill()
        self.start()
        mark = b"<partition %03d>" % damaged
        [store] = [path for path in self.folder.rglob("*.store") if mark in path.read_bytes()]
        with store.open("r+b") as file:
            file.seek(file.read().index(mark))
            file.write(b"!")

        connection = self.connect()
        self.fetch(connection, [("backlog", index, 0) for index in range(count)])
        found = []
        for answer in self.results(connection, 8):
            _, error, _, _, _, length = unpack(answer, ">ihqqii")
            found.append((error, answer.read(max(0, length))[HEADER_BYTES:]))
        served = count * (16 << 10) // len(batches[0])
        expected = [(0, sent[HEADER_BYTES:] if index <= served else b"") for index, sent in enumerate(batches)]
        expected[damaged] = (STORAGE_ERROR, b"")
        self.assertEqual([index for index in range(count) if found[index] != expected[index]], [])

    def test_a_partition_that_was_read_ahead_is_named_again_and_again(self):
        self.create("backlog", 1)
        connection = self.connect()
        self.produce(connection, [("backlog", 0, batch(b"first")), ("backlog", 0, batch(b"second"))])
        self.assertEqual(self.produced(connection), [(0, 0, 0), (0, 0, 1)])
        # After a restart the records are only on the disk.
        self.node.kill()
        self.start()
        connection = self.connect()

        def is_served_from_a_read_ahead():
            # The second of two prompt requests begins it.
            for parts in [("backlog", 0, 0)], [("backlog", 0, 0)], [("backlog", 0, 1)] * 20_000:
                self.fetch(connection, parts, most_bytes=1)
            answers = [self.fetched(connection) for _ in range(3)]
            self.assertEqual([found[HEADER_BYTES:] for found in answers[-1] if found], [batch(b"second")[HEADER_BYTES:]])
            return self.node.metric("proglog_kafka_read_ahead_hits_total", default=0)

        eventually("a read ahead is used", is_served_from_a_read_ahead)

    def test_group_requests_with_long_lists(self):
        # A choice among these in quadratic time would hold the event loop for many seconds.
        offers = array([string(f"{number:x}") + bytes(4) for number in range(50_000)])
        joined = self.ask(11, 0, string("group") + struct.pack(">i", 600_000) + string("") + string("consumer") + offers)
        self.assertEqual(joined[:9], struct.pack(">hi", 0, 1) + string("0"))
        member = joined[9:11 + joined[10]]
        strangers = [string(str(number)) for number in range(PARTITIONS)]
        assignments = [name + bytes(4) for name in strangers] + [member + array([b"1"]), member + array([b"2"])]
        self.assertEqual(self.ask(14, 0, string("group") + struct.pack(">i", 1) + member + array(assignments)), bytes(2) + array([b"1"]))
        leaving = [*((name, UNKNOWN_MEMBER) for name in strangers), (member, 0), (member, UNKNOWN_MEMBER)]
        self.assertEqual(self.ask(13, 3, string("group") + array([name + NULL_TEXT for name, _ in leaving])),
                         bytes(6) + array([name + NULL_TEXT + struct.pack(">h", error) for name, error in leaving]))

    def test_cancelled_waits_leave_the_others_waiting(self):
        self.create("quiet", 1)
        reader = self.connect()
        self.fetch(reader, [("quiet", 0, 0)] * 1000)
        for count in PARTITIONS, 10:
            self.ask(1, 4, struct.pack(">iiiib", -1, 200, 1, 1, 0) + topics([("quiet", struct.pack(">iqi", 0, 0, 1))] * count))
        self.produce(self.connect(), [("quiet", 0, batch(b"late"))])
        self.assertEqual([found[HEADER_BYTES:] for found in self.fetched(reader)], [batch(b"late")[HEADER_BYTES:]] * 1000)

    def test_overlong_name_with_many_partitions_is_refused(self):
        def commit(count):
            return self.ask(8, 2, string("group") + struct.pack(">ihq", -1, 0, -1) + topics([("a" * 32_000, bytes(14))] * count))

        self.assertEqual(commit(16)[-2:], struct.pack(">h", UNKNOWN_PARTITION))
        self.assertRaises(ConnectionResetError, commit, 17)
        eventually("the reason is logged", lambda: "the topic name has 32000 characters" in self.node.output())

    def test_topic_requests_with_long_lists(self):
        wanted = b"".join(b"\7t%05d" % number + struct.pack(">ih", 1, -1) + b"\1\1\0" for number in range(10_001))
        checked = self.ask(19, 5, b"\0" + clients.varint(10_002) + wanted + struct.pack(">i?x", 30_000, True))
        self.assertEqual(re.findall(rb"\x07t(\d{5})\0\0\0", checked), [b"%05d" % number for number in range(10_001)])
        self.assertEqual(checked.count(b"cleanup.policy"), 10_000)

        settings = [string("retention.ms") + string(str(1_000_000 + number)) for number in range(PARTITIONS)]
        self.ask(19, 1, array([string("one") + struct.pack(">ihi", 1, -1, 0) + array(settings)]) + struct.pack(">i?", 30_000, False))
        self.assertIn(settings[-1], self.ask(32, 1, array([b"\2" + string("one") + array([string("retention.ms")])]) + b"\0"))

        cancellations = b"\2\4one" + clients.varint(PARTITIONS + 1) + bytes(6) * PARTITIONS
        self.assertEqual(self.ask(45, 0, bytes(5) + cancellations + bytes(2)).count(struct.pack(">ih", 0, NO_REASSIGNMENT)), PARTITIONS)
