"""Requests made by hand, for what clients seldom send or would hide. kafka-python's codec, which is made from Kafka's own definitions, is the judge."""

import resource
import socket
import struct
import time
import urllib.request

import kafka.protocol.admin
import kafka.protocol.consumer
import kafka.protocol.metadata
import kafka.protocol.producer
import kafka.protocol.sasl
from kafka.protocol.api_message import ApiMessage
from kafka.record.default_records import DefaultRecordBatchBuilder

from kafka_cluster import ClusterCase
from kafka_messages import CONSUMER_MESSAGES
from kafka_share_group_messages import SHARE_GROUP_MESSAGES
from kafka_support import CODECS, HOSTS, TIMEOUT, eventually, logctl, new_topic, run, unique, values

MESSAGES = {name: found for part in ("admin", "consumer", "metadata", "producer", "sasl")
            for name, found in vars(getattr(kafka.protocol, part)).items() if isinstance(found, type) and issubclass(found, ApiMessage)}
MESSAGES |= CONSUMER_MESSAGES | SHARE_GROUP_MESSAGES


def fill(kind, fields, given):
    """A message with one element in each list of structures. A field of any depth has the value that is given for its name, or its default."""
    content = {}
    for name, field in fields.items():
        if name in given:
            content[name] = given[name]
        elif field.is_struct_array() and field.tag is None:
            content[name] = [fill(field.data_class, field.fields, given)]
    return kind(**content)


def batch(value, producer=-1, sequence=-1):
    builder = DefaultRecordBatchBuilder(2, 0, False, producer, min(producer, 0), sequence, 1 << 20)
    builder.append(0, None, None, value.encode(), [])
    return bytes(builder.build())


class Connection:
    def __init__(self, host, port=9092, **header):
        self.header = header
        self.socket = socket.create_connection((host, port), TIMEOUT)
        self.file = self.socket.makefile("rb")

    def __del__(self):
        self.file.close()
        self.socket.close()

    def encode(self, api, version, **given):
        kind = MESSAGES[api + "Request"]
        request = fill(kind, kind._struct.fields, given)
        request.API_VERSION = version
        request.with_header(**self.header)
        return request.encode(header=True, framed=True)

    def send(self, api, version, **given):
        self.socket.sendall(self.encode(api, version, **given))

    def frame(self):
        """None: the server has closed the connection."""
        try:
            length = self.file.read(4)
        except ConnectionResetError:
            return None
        return self.file.read(int.from_bytes(length, "big")) if length else None

    def receive(self, api, version):
        frame = self.frame()
        assert frame, f"{api} {version} was not answered"
        kind = MESSAGES[api + "Response"]
        body = frame[5 if kind.flexible_version_q(version) and api != "ApiVersions" else 4:]
        response = kind.decode(body, version=version)
        response._header = None  # decode() leaves it unset, and encode() reads it
        assert response.encode(version) == body, f"{api} {version}: {body} is not the layout of {response}"
        return response

    def ask(self, api, version, **given):
        self.send(api, version, **given)
        return self.receive(api, version)


class Wire(ClusterCase):
    def setUp(self):
        self.topic = new_topic()
        self.host = Connection(HOSTS[0]).ask("FindCoordinator", 0, key="g").host
        self.follower = next(host for host in HOSTS if host != self.host)
        self.leader = Connection(self.host)

    def produce(self, *batches):
        for records in batches:
            self.leader.send("Produce", 9, name=self.topic, acks=-1, records=records)
        results = [self.leader.receive("Produce", 9).responses[0].partition_responses[0] for _ in batches]
        return [(result.error_code, result.base_offset) for result in results]

    def fetch(self, **given):
        return self.leader.ask("Fetch", 11, **{"topic": self.topic, "partition_max_bytes": 1 << 20, **given}).responses[0].partitions[0]

    def end(self, connection):
        return connection.ask("ListOffsets", 5, name=self.topic, timestamp=-1).topics[0].partitions[0].offset

    def metric(self, name):
        lines = urllib.request.urlopen(f"http://{self.host}:8402/metrics").read().decode().splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith(name + " "))

    def test_every_advertised_version_is_answered_in_its_layout(self):
        names = {kind.API_KEY: name[:-len("Request")] for name, kind in MESSAGES.items() if name.endswith("Request")}
        self.produce(batch("x", 1, 0))
        given = dict(name=self.topic, topic=self.topic, resource_name=self.topic, resource_type=2, group_id=self.topic, acks=-1,
                     records=batch("y"), transactional_id=self.topic, transaction_timeout_ms=1000, partition_indexes=[0],
                     coordinator_keys=["g"], groups_names=["g"], transactional_ids=[self.topic], topic_names=["missing"])
        special = {"DeleteTopics": {"name": "missing"}, "DescribeGroups": {"groups": [self.topic]}, "AddPartitionsToTxn": {"partitions": [0]}}
        for api in self.leader.ask("ApiVersions", 3).api_keys:
            name = names[api.api_key]
            # Logins are in kafka_security.py, and the oldest Produce below.
            for version in range(2 if name == "Produce" else api.min_version, 0 if name == "SaslAuthenticate" else api.max_version + 1):
                with self.subTest(api=name, version=version):
                    Connection(self.host).ask(name, version, **{**given, **special.get(name, {})})

    def test_a_newer_api_versions_is_told_what_to_ask(self):
        for version in (5, 99):
            self.leader.socket.sendall(struct.pack(">ihhih", 10, 18, version, 7, -1))
            self.assertEqual(self.leader.frame(), struct.pack(">ihihhh", 7, 35, 1, 18, 0, 4))
        self.assertEqual(self.leader.ask("ApiVersions", 4).error_code, 0)

    def test_what_is_not_supported_closes_the_connection(self):
        for api, version, given, reason in [("Produce", 1, {}, "unknown_version"), ("AlterReplicaLogDirs", 2, {}, "unknown_api"),
                                            ("OffsetCommit", 8, {"group_id": "g" * 70_000, "name": self.topic}, "malformed")]:
            connection = Connection(self.host)
            connection.send(api, version, **given)
            self.assertIsNone(connection.frame())
            self.assertGreater(self.metric(f'proglog_kafka_refusals_total{{reason="{reason}"}}'), 0)

    def test_an_old_librdkafka_compresses(self):
        for offset, codec in enumerate(CODECS):
            run("kcat", "-b", self.host, "-P", "-t", self.topic, "-z", codec, input="a" * 1000)
            self.assertEqual(self.fetch(fetch_offset=offset).records[22] & 7, offset + 1)

    def test_offsets_are_dense_from_zero_and_every_node_knows_the_end(self):
        follower = Connection(self.follower)
        for offset in range(5):
            self.assertEqual((self.end(follower), self.end(self.leader)), (offset, offset))
            new_topic()
            self.assertEqual(self.produce(batch("x")), [(0, offset)])
        epoch = int.from_bytes(self.fetch().records[12:16], "big")
        found = follower.ask("OffsetForLeaderEpoch", 4, topic=self.topic, leader_epoch=epoch).topics[0].partitions[0]
        self.assertEqual((found.leader_epoch, found.end_offset), (epoch, 5))

    def test_a_consumer_that_knows_an_older_leader_gets_no_records(self):
        self.produce(batch("x"))
        old = int.from_bytes(self.fetch().records[12:16], "big")
        logctl("cluster", "transfer")

        def epoch():
            return self.leader.ask("Metadata", 9, name=self.topic).topics[0].partitions[0].leader_epoch

        eventually("the former leader knows the new one", lambda: epoch() > old)
        answers = [self.fetch(current_leader_epoch=known) for known in (old, epoch(), 0, -1)]
        self.assertEqual([(answer.error_code, bool(answer.records)) for answer in answers], [(74, False)] + [(0, True)] * 3)

    def test_sequences_may_begin_anywhere_wrap_and_be_retried(self):
        five = [batch(str(number), 7, (2**31 - 2 + number) % 2**31) for number in range(5)]
        self.assertEqual(self.produce(*five, *five, batch("gap", 7, 4)), [(0, offset) for offset in range(5)] * 2 + [(45, -1)])
        self.assertEqual(values(self.topic), list("01234"))

    def test_nothing_overtakes_a_first_batch_that_is_to_be_sent_again(self):
        self.assertEqual(self.produce(batch("damaged", 7, 0)[:-1] + b"!", batch("second", 7, 1)), [(2, -1), (7, -1)])
        self.assertEqual(self.end(Connection(self.host)), 0)

    def test_a_producer_without_acks_learns_of_an_error(self):
        follower = Connection(self.follower)
        follower.send("Produce", 9, name=self.topic, acks=0, records=batch("x"))
        self.assertIsNone(follower.frame())

    def test_a_producer_without_acks_may_leave_at_once(self):
        # Each is a producer's first batch, which the next one waits for.
        for producer in range(1, 21):
            self.leader.send("Produce", 9, name=self.topic, acks=0, records=batch("x", producer, 0))
        self.leader = Connection(self.host)
        eventually("all are appended", lambda: self.end(self.leader) == 20)

    def test_a_fetch_waits_as_asked_and_gets_one_batch_at_least(self):
        self.produce(batch("x"))
        began = time.monotonic()
        self.assertTrue(self.fetch(min_bytes=10_000, max_wait_ms=300).records)
        self.assertGreaterEqual(time.monotonic() - began, 0.3)
        self.assertTrue(self.fetch(max_bytes=0, partition_max_bytes=0).records)
        self.assertEqual([self.fetch(fetch_offset=offset).error_code for offset in (-5, 1, 2)], [1, 0, 1])

    def test_a_committed_offset_keeps_its_epoch_and_waits_for_transactions(self):
        place = dict(group_id=unique(), name=self.topic, partition_indexes=[0], require_stable=True)

        def committed():
            found = self.leader.ask("OffsetFetch", 7, **place).topics[0].partitions[0]
            return found.error_code, found.committed_offset, found.committed_leader_epoch

        self.leader.ask("OffsetCommit", 8, committed_offset=3, committed_leader_epoch=9, **place)
        self.assertEqual(committed(), (0, 3, 9))
        producer = self.leader.ask("InitProducerId", 4, transactional_id=self.topic, transaction_timeout_ms=600_000)
        place.update(transactional_id=self.topic, producer_id=producer.producer_id)
        self.leader.ask("AddOffsetsToTxn", 3, **place)
        stranger = self.leader.ask("TxnOffsetCommit", 3, member_id="gone", generation_id=1, generation_id_or_member_epoch=1, **place)
        self.assertEqual(stranger.topics[0].partitions[0].error_code, 25)
        self.leader.ask("TxnOffsetCommit", 3, committed_offset=4, **place)
        self.assertEqual(committed(), (88, -1, -1))
        self.leader.ask("EndTxn", 3, committed=True, **place)
        self.assertEqual(committed(), (0, 4, -1))
        self.leader.ask("OffsetDelete", 0, **place)
        self.assertEqual(committed(), (0, -1, -1))

    def test_a_request_with_very_many_parts_is_answered(self):
        self.assertEqual(len(self.leader.ask("DeleteTopics", 1, topic_names=[f"?{number}" for number in range(20_000)]).responses), 20_000)

    def test_long_requests_are_answered_in_full_and_in_order(self):
        names = [f"?{number:030}" for number in range(12_000)]
        self.leader.send("DescribeGroups", 0, groups=names + names[:5])
        self.leader.send("FindCoordinator", 4, coordinator_keys=names)
        self.leader.send("OffsetFetch", 2, group_id=unique(), name=self.topic, partition_indexes=list(range(3000)))
        self.assertEqual([group.group_id for group in self.leader.receive("DescribeGroups", 0).groups], names)
        self.assertEqual([found.key for found in self.leader.receive("FindCoordinator", 4).coordinators], names)
        self.assertEqual([found.partition_index for found in self.leader.receive("OffsetFetch", 2).topics[0].partitions], list(range(3000)))
        self.assertGreater(self.metric("proglog_event_loop_longest_turn_seconds"), 0)

    def test_stalled_and_idle_clients_take_bounded_memory(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        huge = Connection(self.host)
        huge.socket.sendall(struct.pack(">i", 300_000_000))
        self.assertIsNone(huge.frame())
        before = self.metric("process_resident_memory_bytes")
        idle = [Connection(self.host) for _ in range(int(min(10_000, most - 200, self.metric("proglog_connections_limit") - 200)))]
        eventually("all are accepted", lambda: self.metric("proglog_kafka_connections") > len(idle))
        when_idle = self.metric("process_resident_memory_bytes")
        half = struct.pack(">i", 16_000_000) + bytes(8_000_000)
        for connection in idle[:100]:
            connection.socket.sendall(half)
        self.assertIsNone(idle[0].frame())
        when_stalled = self.metric("process_resident_memory_bytes")
        print(f"{len(idle)} idle connections: {when_idle - before:,.0f} bytes; 800 MB of half requests: {when_stalled - when_idle:,.0f} more")
        self.assertLess(when_idle - before, 100 << 20)
        self.assertLess(when_stalled - when_idle, 450 << 20)
        self.assertEqual(self.produce(batch("x" * 500_000)), [(0, 0)])
        self.assertEqual(idle[-1].ask("ApiVersions", 0).error_code, 0)


class WireThroughIOThreads(Wire):
    flags = (*Wire.flags, "--io-threads=2")
