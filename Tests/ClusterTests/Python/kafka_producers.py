"""Producers whose requests are late, refused, too large or of unknown outcome."""

import itertools
import os
import signal
import time
import urllib.request

import confluent_kafka
import grpc
from kafka.record.default_records import DefaultRecordBatchBuilder

from cluster import await_answer
from kafka_cluster import ClusterCase
from kafka_support import HOSTS, TIMEOUT, eventually, logctl, settings, unique, values, write
from kafka_wire import MESSAGES, Connection

NOT_LEADER, TIMED_OUT, TOO_LARGE, OUT_OF_ORDER = 6, 7, 10, 45
GZIP = 1
# A retry has the same bytes.
TIMESTAMP = int(time.time() * 1000)


def batch(*contents, producer=-1, sequence=-1, transactional=False, codec=0):
    builder = DefaultRecordBatchBuilder(2, codec, transactional, producer, min(producer, 0), sequence, 1 << 30)
    for offset, value in enumerate(contents):
        builder.append(offset, TIMESTAMP, None, value.encode(), [])
    return bytes(builder.build())


def send(connection, topic, *batches, **given):
    """One request, with a batch for each partition from 0 on."""
    kind = MESSAGES["ProduceRequest"].TopicProduceData.PartitionProduceData
    partitions = [kind(index=index, records=records) for index, records in enumerate(batches)]
    connection.send("Produce", 9, name=topic, acks=-1, partition_data=partitions, **given)


def results(connection):
    return [(result.error_code, result.base_offset) for result in connection.receive("Produce", 9).responses[0].partition_responses]


def produce(connection, topic, *batches, **given):
    send(connection, topic, *batches, **given)
    return results(connection)


def leader():
    return Connection(HOSTS[0]).ask("FindCoordinator", 0, key="g").host


def create(connection, partitions=1, name=None):
    name = name or unique()
    created = connection.ask("CreateTopics", 4, name=name, num_partitions=partitions, replication_factor=-1, assignments=[], configs=[])
    assert created.topics[0].error_code == 0, created
    return name


def metrics(host):
    lines = urllib.request.urlopen(f"http://{host}:8402/metrics").read().decode().splitlines()
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if line.startswith("proglog_"))}


class Transactional:
    """A producer for partition 0, which may use any connection."""

    def __init__(self, connection, topic):
        self.topic, name = topic, unique()
        self.id = connection.ask("InitProducerId", 4, transactional_id=name, transaction_timeout_ms=600_000).producer_id
        self.given = dict(transactional_id=name, producer_id=self.id, v3_and_below_transactional_id=name, v3_and_below_producer_id=self.id)

    def write(self, connection, sequence, *contents):
        connection.ask("AddPartitionsToTxn", 3, name=self.topic, partitions=[0], **self.given)
        self.send(connection, sequence, *contents)
        return results(connection)[0]

    def send(self, connection, sequence, *contents):
        send(connection, self.topic, batch(*contents, producer=self.id, sequence=sequence, transactional=True), **self.given)

    def end(self, connection, commits):
        assert connection.ask("EndTxn", 3, committed=commits, **self.given).error_code == 0


class Requests(ClusterCase):
    def setUp(self):
        self.host = leader()
        self.leader = Connection(self.host)
        self.topic = create(self.leader)

    def connect(self):
        connection = Connection(self.host)
        connection.ask("ApiVersions", 0)
        return connection

    def transfer(self, *name):
        """Returns the name of the new leader, once it has committed something."""
        before = leader()
        logctl("cluster", "transfer", *name)
        host = eventually("another node leads", lambda: (found := leader()) != before and found)
        await_answer("it is ready", lambda: Connection(host).ask("ListOffsets", 5, name="log", timestamp=-1).topics[0].partitions[0].error_code,
                     0, meanwhile=[NOT_LEADER])
        return host

    def test_a_sequence_that_is_reused_after_an_abort_is_a_new_batch(self):
        producer = Transactional(self.leader, self.topic)
        for sequence, contents in [(0, "b"), (1, "cd")]:
            _, aborted = producer.write(self.leader, sequence, "aborted")
            producer.end(self.leader, commits=False)
            self.assertEqual([producer.write(self.leader, sequence, *contents) for _ in range(2)], [(0, aborted + 2)] * 2)
            producer.end(self.leader, commits=True)
        self.assertEqual(values(self.topic), list("bcd"))

    def test_a_late_batch_of_an_aborted_transaction_does_not_stand_in_for_the_next(self):
        old, new, producer = self.connect(), self.connect(), Transactional(self.leader, self.topic)
        new.ask("AddPartitionsToTxn", 3, name=self.topic, partitions=[0], **producer.given)
        producer.end(new, commits=False)
        new.ask("AddPartitionsToTxn", 3, name=self.topic, partitions=[0], **producer.given)
        producer.send(old, 0, "aborted")
        self.assertEqual(results(old)[0][0], 0)
        self.assertEqual(producer.write(new, 0, "wanted"), (87, -1))
        producer.end(new, commits=False)
        self.assertEqual(producer.write(new, 0, "wanted")[0], 0)
        producer.end(new, commits=True)
        self.assertEqual(values(self.topic), ["wanted"])

    def test_late_requests_do_not_reach_the_next_transaction(self):
        late = [self.connect() for _ in range(3)]
        new, producer = self.connect(), Transactional(self.leader, self.topic)
        producer.write(new, 0, "first")
        producer.end(new, commits=True)
        producer.write(new, 1, "second")
        new.ask("TxnOffsetCommit", 3, group_id=self.topic, name=self.topic, committed_offset=2, **producer.given)
        late[0].send("EndTxn", 3, committed=True, **producer.given)
        late[1].send("TxnOffsetCommit", 3, group_id=self.topic, name=self.topic, committed_offset=1, **producer.given)
        producer.send(late[2], 2, "late")
        self.assertEqual([connection.frame() for connection in late], [None] * 3)
        producer.end(new, commits=False)
        self.assertEqual(values(self.topic), ["first"])

    def test_a_late_commit_does_not_move_a_group_back(self):
        joined = self.leader.ask("JoinGroup", 3, group_id=self.topic, protocol_type="test", name="test", session_timeout_ms=60_000)
        member = dict(group_id=self.topic, member_id=joined.member_id, generation_id=joined.generation_id,
                      generation_id_or_member_epoch=joined.generation_id, name=self.topic)
        self.leader.ask("SyncGroup", 3, **member)
        new = self.connect()
        self.assertEqual(new.ask("OffsetCommit", 8, committed_offset=408, **member).topics[0].partitions[0].error_code, 0)
        self.leader.send("OffsetCommit", 8, committed_offset=369, **member)
        self.assertIsNone(self.leader.frame())
        self.assertEqual(new.ask("OffsetFetch", 7, partition_indexes=[0], **member).topics[0].partitions[0].committed_offset, 408)

    def test_programs_with_one_client_id_and_address_do_not_fence_each_other(self):
        programs = [(connection, Transactional(connection, self.topic)) for connection in (self.leader, self.connect())]
        for sequence in range(2):
            for connection, producer in programs:
                producer.write(connection, sequence, "x")
                producer.end(connection, commits=True)
                commit = connection.ask("OffsetCommit", 8, group_id=self.topic, name=self.topic)
                self.assertEqual(commit.topics[0].partitions[0].error_code, 0)
        self.assertEqual(values(self.topic), ["x"] * 4)

    def test_a_request_is_late_after_another_leader_and_shares_survive_it(self):
        producer = Transactional(self.leader, self.topic)
        name = self.name_of_leader()
        other = Connection(self.transfer())
        producer.write(other, 0, "open")
        self.transfer(name)
        self.leader.send("EndTxn", 3, committed=True, **producer.given)
        self.assertIsNone(self.leader.frame())
        producer.end(self.connect(), commits=False)
        eventually("the pair is counted", lambda: metrics(self.host).get(f'proglog_team_producer_pairs{{team="topic {self.topic}"}}') == 1)

    def name_of_leader(self):
        return next(line.split()[0] for line in logctl("servers").splitlines() if f"{self.host}:" in line)

    def test_nothing_overtakes_a_batch_that_is_split(self):
        for first in (0, 1000):
            topic, part = create(self.leader), "x" * 800_000
            send(self.leader, topic, batch(part, part, producer=7, sequence=first))
            send(self.leader, topic, last := batch("last", producer=7, sequence=first + 2))
            self.assertEqual(results(self.leader) + results(self.leader), [(TOO_LARGE, -1), (TIMED_OUT, -1)])
            again = [batch(part, producer=7, sequence=first), batch(part, producer=7, sequence=first + 1), last]
            self.assertEqual([produce(self.leader, topic, records) for records in again], [[(0, 0)], [(0, 1)], [(0, 2)]])

    def test_a_batch_behind_one_that_is_sent_again_is_no_gap(self):
        produce(self.leader, self.topic, batch("a", producer=7, sequence=0))
        produce(self.leader, self.topic, batch("b", producer=7, sequence=1)[:-1] + b"!")
        ahead = batch("c", producer=7, sequence=2)
        self.assertEqual([produce(self.leader, self.topic, ahead) for _ in range(2)], [[(TIMED_OUT, -1)], [(OUT_OF_ORDER, -1)]])

    def configs(self, topic):
        described = self.leader.ask("DescribeConfigs", 2, resource_type=2, resource_name=topic, configuration_keys=None)
        return {config.name: config.value for config in described.results[0].configs}

    def test_changes_of_settings_in_flight_do_not_undo_each_other(self):
        connections = {name: self.connect() for name in ("retention.ms", "retention.bytes", "delete.retention.ms")}
        for value in map(str, range(10**9, 10**9 + 5)):
            for name, connection in connections.items():
                connection.send("IncrementalAlterConfigs", 1, resource_type=2, resource_name=self.topic, name=name, value=value)
            for connection in connections.values():
                connection.receive("IncrementalAlterConfigs", 1)
            self.assertLessEqual({name: value for name in connections}.items(), self.configs(self.topic).items())

    def test_nor_do_they_over_grpc(self):
        with grpc.insecure_channel(f"{self.host}:8400") as channel:
            alter = channel.unary_unary("/proglog.admin.v1.Topics/AlterTopic")
            name = bytes([0x0A, len(self.topic)]) + self.topic.encode()
            for value in range(100, 105):
                # settings {retention_milliseconds}, and cleanup {minimum_lag_milliseconds}
                for call in [alter.future(name + bytes(field)) for field in ([0x1A, 2, 0x08, value], [0x2A, 2, 0x10, value])]:
                    call.result(TIMEOUT)
                configs = self.configs(self.topic)
                self.assertEqual((configs["retention.ms"], configs["min.compaction.lag.ms"]), (str(value), str(value)))

    def test_nor_do_changes_that_were_made_from_the_same_reading(self):
        with grpc.insecure_channel(f"{self.host}:8400") as channel:
            name = bytes([0x0A, len(self.topic)]) + self.topic.encode()
            # As logctl sends them: settings with an age, then with a size, each with empty previous_settings.
            for field in (0x08, 0x10):
                channel.unary_unary("/proglog.admin.v1.Topics/AlterTopic")(name + bytes([0x1A, 2, field, 100, 0x32, 0]))
        configs = self.configs(self.topic)
        self.assertEqual((configs["retention.ms"], configs["retention.bytes"]), ("100", "100"))

    def test_a_record_that_is_too_large_is_refused_as_such(self):
        for megabytes, codec in [(20, "none"), (4, "zstd")]:
            with self.assertRaises(confluent_kafka.KafkaException) as refusal:
                write(self.topic, [bytes(megabytes << 20)], compression_type=codec, message_max_bytes=30 << 20, message_timeout_ms=30_000)
            self.assertEqual(refusal.exception.args[0].code(), TOO_LARGE)

    def test_a_request_that_is_too_large_stores_the_batches_that_fit(self):
        topic = create(self.leader, 20)
        send(self.leader, topic, *[batch("x" * 1_000_000)] * 19, batch("small"))
        send(self.leader, topic, batch("next"))
        self.assertEqual(results(self.leader), [(0, 0)] * 12 + [(TIMED_OUT, -1)] * 7 + [(0, 0)])
        self.assertEqual(results(self.leader), [(0, 1)])

    def test_a_request_decompresses_a_bounded_amount(self):
        topic = create(self.leader, 10)
        large = batch(*["x" * 1_000_000] * 25, codec=GZIP)
        self.assertEqual(produce(self.leader, topic, *[large] * 9, batch("small")), [(0, 0)] * 2 + [(TIMED_OUT, -1)] * 7 + [(0, 0)])


class Teams(ClusterCase):
    size = 1
    flags = ("--dev",)
    files = {"limits-file": "topics: {shop.*: {partitions: 2000}}", "kafka-users-file": "users: {ann: sesame}"}

    @staticmethod
    def login():
        connection = Connection(HOSTS[0])
        connection.ask("SaslHandshake", 1, mechanism="PLAIN")
        assert connection.ask("SaslAuthenticate", 2, auth_bytes=b"\0ann\0sesame").error_code == 0
        return connection

    def test_a_team_leaves_space_for_others_and_all_that_is_acknowledged_is_remembered(self):
        logctl("cluster", "limits", "--producer-pairs", "65536")
        topic, connection = create(self.login(), 1000, "shop.events"), self.login()
        for producer in range(1, 67):
            request = [batch("x", producer=producer, sequence=0)] * 1000
            answers = produce(connection, topic, *request)
            if any(error for error, _ in answers):
                break
        self.assertEqual(produce(self.login(), topic, *request), answers)
        # Runs of equal answers, because unittest takes minutes to describe how two long lists differ.
        runs = [(answer, len(list(run))) for answer, run in itertools.groupby(answers)]
        self.assertEqual((producer, runs), (58, [((0, 57), 344), ((TIMED_OUT, -1), 656)]))
        connection = self.login()
        self.assertEqual(produce(connection, create(connection, name="shop.other"), request[0]), [(TIMED_OUT, -1)])
        self.assertEqual(produce(connection, create(connection, name="audit"), request[0]), [(0, 0)])
        expected = {"proglog_producer_pairs": 57_345, 'proglog_team_producer_pairs{team="topics shop.*"}': 57_344,
                    'proglog_team_producer_pairs{team="user ann"}': 1, 'proglog_team_producer_pairs_limit{team="user ann"}': 7168,
                    'proglog_producers_refused{reason="too_many_producers"}': 1}
        eventually("the metrics show it", lambda: expected.items() <= metrics(HOSTS[0]).items())
        eventually("the log names the team", lambda: "topics shop.*" in str(self.nodes[0].log_lines("used up its share")))
        logctl("topics", "delete", topic, "--purge", "--yes")
        await_answer("the share is free again", lambda: produce(connection, "shop.other", request[0]), [(0, 0)], meanwhile=[[(TIMED_OUT, -1)]])


class Compaction(ClusterCase):
    size = 1
    flags = ("--max-store-bytes=128KiB", "--max-record-bytes=32KiB", "--retention-interval=1s")

    def test_a_position_gets_to_the_end(self):
        connection = Connection(HOSTS[0])
        filler, ends = create(connection), {"marker": 2, "tombstone": 2}
        for topic in ends:
            logctl("topics", "create", topic, "--cleanup", "compact", "--tombstone-age", "1s", "--max-compaction-lag", "1s")
        producer = confluent_kafka.Producer(settings(transactional_id="changelog"))
        producer.init_transactions(TIMEOUT)
        producer.begin_transaction()
        producer.produce("marker", "value", "kept")
        producer.commit_transaction(TIMEOUT)
        producer = confluent_kafka.Producer(settings())
        producer.produce("tombstone", "value", "kept")
        producer.produce("tombstone", None, "deleted")
        self.assertEqual(producer.flush(TIMEOUT), 0)

        def is_gone(topic):
            produce(connection, filler, batch("x" * 30_000))
            fetched = connection.ask("Fetch", 10, topic=topic, fetch_offset=1, partition_max_bytes=1000).responses[0].partitions[0]
            # The answer for a gap is a control batch that begins before the requested offset.
            return fetched.records[:8] == bytes(8) and fetched.records[22] & 0x20

        for topic, end in ends.items():
            eventually(f"the {topic} is gone", lambda: is_gone(topic))
            consumer = confluent_kafka.Consumer(settings(group_id=topic, enable_partition_eof=True, check_crcs=True, fetch_wait_max_ms=10))
            self.addCleanup(consumer.close)
            consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
            self.assertEqual(consumer.poll(TIMEOUT).key(), b"kept")
            self.assertEqual(consumer.poll(TIMEOUT).error().code(), confluent_kafka.KafkaError._PARTITION_EOF)
            self.assertEqual(consumer.position([confluent_kafka.TopicPartition(topic, 0)])[0].offset, end)


class WithoutQuorum(ClusterCase):
    flags = ("--election-timeout=3s",)

    def test_an_unknown_outcome_is_answered_as_unknown(self):
        host = leader()
        connection = Connection(host)
        topics = [create(connection), "log"]
        for topic in topics:
            self.assertEqual(produce(connection, topic, batch("first", producer=7, sequence=0)), [(0, 0)])
        for follower in (node.process for node in self.nodes if node.host != host):
            follower.send_signal(signal.SIGSTOP)
            self.addCleanup(follower.send_signal, signal.SIGCONT)
            os.waitid(os.P_PID, follower.pid, os.WSTOPPED)
        for topic in topics:
            send(connection, topic, batch("in doubt"))
            send(connection, topic, batch("gap", producer=7, sequence=5))
        self.assertEqual([results(connection)[0][0] for _ in range(4)], [TIMED_OUT, NOT_LEADER] * 2)
