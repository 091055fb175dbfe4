"""Fetch sessions (KIP-227) request by request, against a node with TLS and ACLs on loopback."""

import os
import random
import unittest
import uuid

import logins
import rights_support
from cluster import await_answer

os.environ["CERTIFICATES"] = str(logins.FOLDER)
from kafka_cases import batch  # noqa: E402
from kafka_rights_probe import OPERATIONS, Client  # noqa: E402
from kafka_support import TIMEOUT, eventually, unique  # noqa: E402

OUT_OF_RANGE, UNKNOWN_TOPIC, DENIED, NOT_FOUND, WRONG_EPOCH, UNKNOWN_ID, MIXED_NAMING = 1, 3, 29, 70, 71, 100, 106
BY_NAME, BY_ID = 12, 16
ALLOW, DENY = 3, 2


def setUpModule():
    rights_support.start()
    for user in "ann", "bob", "eve":
        rights_support.issue(user)


def requests():
    return rights_support.node().metric('proglog_kafka_requests_total{api="Fetch"}')


def connect(user):
    host, port = rights_support.node().addresses["kafka"].split(":")
    return Client((host, int(port)), {}, user)


class Session:
    def __init__(self, topic, version=BY_ID, user="ann", **options):
        self.client, self.topic, self.version, self.options = connect(user), topic, version, options
        self.id = self.epoch = 0

    def send(self, offsets=None, forget=(), **given):
        partitions = [dict(partition=index, fetch_offset=offset) for index, offset in (offsets or {}).items()]
        self.client.send("Fetch", self.version, **{
            "session_id": self.id, "session_epoch": self.epoch, "partition_max_bytes": 1 << 20, "min_bytes": 1,
            # An overlong name may come with 16 partitions at a time.
            "topics": [dict(self.topic, partitions=partitions[first:first + 16]) for first in range(0, len(partitions), 16)],
            "forgotten_topics_data": [dict(self.topic, partitions=list(forget))] if forget else [], **self.options, **given})

    def wait(self, offsets=None):
        """Sends a request that only a change ends, and returns when the node has it."""
        before = requests()
        self.send(offsets, max_wait_ms=2000 * TIMEOUT)
        eventually("the request has arrived", lambda: requests() > before)

    def receive(self):
        """The error of the answer, or for each partition its error or its start, stable end, end and whether it has records."""
        answer = self.client.answer()
        if answer.error_code:
            return answer.error_code
        self.id, self.epoch, self.throttle = answer.session_id, self.epoch + 1, answer.throttle_time_ms
        return {part.partition_index: part.error_code or (part.log_start_offset, part.last_stable_offset, part.high_watermark, bool(part.records))
                for topic in answer.responses for part in topic.partitions}

    def fetch(self, *arguments, **given):
        self.send(*arguments, **given)
        return self.receive()


def each(result):
    return dict.fromkeys(range(3), result)


EMPTY, ONE_RECORD = (0, 0, 0, False), (0, 1, 1, True)


class Sessions(unittest.TestCase):
    def setUp(self):
        self.admin, self.name = connect("admin"), unique()
        self.create()
        self.rule("ann", ALLOW)

    def create(self, partitions=3):
        created = self.admin.must("CreateTopics", 7, name=self.name, num_partitions=partitions, replication_factor=1, assignments=[],
                                  configs=[dict(name="retention.ms", value="-1")])
        self.topic = dict(topic=self.name, topic_id=created.topics[0].topic_id)

    def delete(self):
        self.admin.must("DeleteTopics", 5, topic_names=[self.name])

    def rule(self, user, permission):
        self.admin.must("CreateAcls", 3, resource_type=2, resource_name=self.name, resource_pattern_type=3, principal=f"User:{user}", host="*",
                        operation=OPERATIONS["Read"], permission_type=permission)

    def write(self, index, transactional_id=None, **given):
        self.admin.must("Produce", 9, acks=-1, name=self.name, index=index, transactional_id=transactional_id, records=batch(**given))

    def open(self, *arguments, **options):
        session = Session(self.topic, *arguments, **options)
        self.assertEqual(session.fetch(each(0)), each(EMPTY))
        self.assertNotEqual(session.id, 0)
        self.assertEqual(session.fetch(), {})
        return session

    def test_answers_have_what_has_changed(self):
        sessions = [self.open(version) for version in (7, BY_NAME, BY_ID)]
        for session in sessions:
            session.wait()
        self.write(1)
        for session in sessions:
            self.assertEqual(session.receive(), {1: ONE_RECORD})
            self.assertEqual(session.fetch(), {1: ONE_RECORD})
            self.assertEqual(session.fetch({1: 1}, forget=[2], max_wait_ms=10), {})
        self.write(2)
        for session in sessions:
            self.assertEqual(session.fetch(), {})
            self.assertEqual(session.fetch({2: 0}), {2: ONE_RECORD})
            self.assertEqual((session.fetch(forget=range(3)), session.id), ({}, 0))

    def test_a_lost_answer_ends_in_a_new_session(self):
        session = self.open()
        self.write(0)
        session.fetch()
        old = dict(session_id=session.id, session_epoch=session.epoch)
        self.assertEqual(session.fetch(session_epoch=session.epoch - 1), WRONG_EPOCH)
        self.assertEqual(Session(self.topic, BY_NAME).fetch(**old), MIXED_NAMING)
        self.assertEqual(session.fetch(each(0), session_epoch=0), each(EMPTY) | {0: ONE_RECORD})
        self.assertEqual(session.fetch(**old), NOT_FOUND)

    def test_a_waiting_request_gives_way(self):
        session, other = self.open(), Session(self.topic)
        session.wait()
        other.id, other.epoch = session.id, session.epoch + 1
        other.wait()
        self.assertEqual(session.receive(), WRONG_EPOCH)
        session.fetch(session_epoch=-1)
        self.assertEqual(other.receive(), NOT_FOUND)

    def test_a_session_is_its_users(self):
        session, other = self.open(), Session(self.topic, user="bob")
        self.assertEqual(other.fetch(session_id=session.id, session_epoch=session.epoch), NOT_FOUND)
        other.fetch(session_id=session.id, session_epoch=-1)
        self.assertEqual(session.fetch(), {})

    def test_a_client_that_ignores_sessions_has_one(self):
        session = Session(self.topic)
        session.fetch(each(0))
        first = session.id
        session.fetch(each(0), session_id=0, session_epoch=0)
        self.assertEqual(session.fetch(session_id=first, session_epoch=1), NOT_FOUND)

    def test_a_revoked_right_holds_at_once(self):
        waiting, idle = self.open(), self.open()
        waiting.wait()
        self.rule("ann", DENY)
        self.assertEqual(idle.fetch(), each(DENIED))
        self.write(1)
        self.assertEqual(waiting.receive(), {1: DENIED})

    def test_a_right_of_the_policy_file_is_granted_and_revoked(self):
        session = Session(self.topic, user="bob")
        self.assertEqual(session.fetch(each(0)), each(DENIED))
        rights_support.reload("policy", f"p, bob, {self.name}, consume\n")
        await_answer("the right is granted", session.fetch, each(EMPTY), meanwhile=[each(DENIED)])
        # Without a signal, to show that the node also reads its files unasked.
        (logins.FOLDER / "policy").write_text("p, bob, other, consume\n")
        await_answer("the right is revoked", session.fetch, each(DENIED), meanwhile=[{}])

    def test_a_topic_is_deleted_restored_and_created_again(self):
        by_name, by_id = self.open(BY_NAME), self.open()
        by_id.wait()
        self.delete()
        self.assertEqual((by_name.fetch(), by_id.receive()), (each(UNKNOWN_TOPIC), each(UNKNOWN_ID)))
        logins.logctl("topics", "undelete", self.name, *logins.ADMIN)
        self.assertEqual((by_name.fetch(), by_id.fetch()), (each(EMPTY), each(EMPTY)))
        self.delete()
        self.create()
        self.write(0)
        self.assertEqual((by_name.fetch(), by_id.fetch()), ({0: ONE_RECORD}, each(UNKNOWN_ID)))
        old, by_id.topic = by_id.topic, self.topic
        self.assertEqual(by_id.fetch({0: 0}, forgotten_topics_data=[dict(old, partitions=[0, 1, 2])]), {0: ONE_RECORD})

    def test_an_unknown_id_fails_alone_and_can_be_forgotten(self):
        session = self.open()
        session.topic = dict(topic_id=uuid.uuid4())
        self.write(0)
        self.assertEqual(session.fetch({7: 0}), {0: ONE_RECORD, 7: UNKNOWN_ID})
        self.assertEqual(session.fetch(forget=[7]), {0: ONE_RECORD})

    def test_the_start_moves(self):
        current, behind = self.open(), self.open()
        self.write(0)
        current.fetch({0: 1})
        self.admin.must("DeleteRecords", 2, name=self.name, partition_index=0, offset=1)
        self.assertEqual((current.fetch(), behind.fetch()), ({0: (1, 1, 1, False)}, {0: OUT_OF_RANGE}))

    def test_a_transaction_is_read_when_it_ends(self):
        session, switching = self.open(isolation_level=1), self.open(isolation_level=1)
        producer = self.admin.must("InitProducerId", 4, transactional_id=self.name, transaction_timeout_ms=900_000)
        me = dict(transactional_id=self.name, producer_id=producer.producer_id, producer_epoch=producer.producer_epoch)
        self.admin.must("AddPartitionsToTxn", 3, name=self.name, partitions=[0], **{f"v3_and_below_{name}": value for name, value in me.items()})
        self.write(0, self.name, producer=producer.producer_id, epoch=producer.producer_epoch, sequence=0, transactional=True)
        self.assertEqual([session.fetch(), switching.fetch()], [{0: (0, 0, 1, False)}] * 2)
        self.assertEqual(switching.fetch(isolation_level=0), {0: (0, 0, 1, True)})
        session.wait()
        self.admin.must("EndTxn", 3, committed=True, **me)
        self.assertEqual(session.receive(), {0: (0, 2, 2, True)})

    def test_full_answers_starve_no_partition(self):
        session, served = self.open(max_bytes=1), []
        for _ in range(4):
            for index in range(3):
                self.write(index)
            served += [index for index, result in session.fetch().items() if result[3]]
        self.assertEqual(served, [0, 1, 2, 0])

    def test_records_that_a_quota_withholds_come_later(self):
        spender, session = self.open(), self.open()
        quota = dict(entity_type="user", entity_name="ann", key="consumer_byte_rate")
        self.admin.must("AlterClientQuotas", 1, value=10.0, **quota)
        self.write(0, value=bytes(10_000))
        answers = spender.fetch(), session.fetch()
        self.admin.must("AlterClientQuotas", 1, remove=True, **quota)
        self.assertEqual(answers, ({0: ONE_RECORD}, {0: (0, 1, 1, False)}))
        self.assertGreater(session.throttle, 0)
        self.assertEqual(session.fetch(), {0: ONE_RECORD})

    def open_implicitly(self, user="ann"):
        """Returns a client without sessions, and its offsets, once the node has opened one for it."""
        self.delete()
        self.create(70)
        session, offsets = Session(self.topic, user=user, session_epoch=-1), dict.fromkeys(range(2, 70), 0)
        for _ in range(8):
            self.assertEqual((session.fetch(offsets), session.id), (dict.fromkeys(offsets, EMPTY), 0))
        self.assertGreater(rights_support.node().metric("proglog_kafka_fetch_session_bytes"), 60_000)
        return session, offsets

    def test_a_client_without_sessions_gets_the_answers_of_a_first_request(self):
        (session, offsets), dice = self.open_implicitly(), random.Random(1)
        for step in range(40):
            self.write(dice.randrange(6))
            if step == 10:
                self.admin.must("DeleteRecords", 2, name=self.name, partition_index=3, offset=-1)
            if step == 20:
                offsets[0] = offsets.pop(69)
            if step == 38:
                self.rule("ann", DENY)
            offsets = dict(dice.sample(list(offsets.items()), len(offsets)))
            answer = session.fetch(offsets)
            self.assertEqual(list(answer.items()), list(Session(self.topic, session_epoch=-1).fetch(offsets).items()), step)
            offsets |= {index: dice.choice([result[0], result[2], result[2]]) for index, result in answer.items() if isinstance(result, tuple)}

    def test_a_client_without_sessions_is_woken(self):
        session, offsets = self.open_implicitly()
        session.wait(offsets)
        self.write(9)
        self.assertEqual(session.receive(), dict.fromkeys(offsets, EMPTY) | {9: ONE_RECORD})
        session.wait(offsets | {9: 1})
        self.delete()
        self.assertEqual(session.receive(), dict.fromkeys(offsets, UNKNOWN_ID) | {9: UNKNOWN_TOPIC})

    def test_a_user_at_the_limit_gives_way_to_another(self):
        # A long name counts for each partition, so that few of them fill the limit.
        def fill(user, partitions):
            session = Session(dict(topic="x" * 30_000), BY_NAME, user)
            self.assertEqual(len(session.fetch(dict.fromkeys(range(partitions), 0))), partitions)
            return session

        self.rule("eve", ALLOW)
        implicit, offsets = self.open_implicitly("eve")
        large, declined, small = fill("eve", 2000), fill("eve", 300), fill("ann", 300)
        self.assertEqual([bool(session.id) for session in (large, declined, small)], [True, False, True])
        self.assertEqual(large.fetch(), NOT_FOUND)
        # The oldest session was evicted first, and its client does not notice.
        self.write(9)
        self.assertEqual(implicit.fetch(offsets), dict.fromkeys(offsets, EMPTY) | {9: ONE_RECORD})
        self.assertEqual(small.fetch(dict.fromkeys(range(2300), 0)), NOT_FOUND)
        metric = rights_support.node().metric
        self.assertEqual([metric(f'proglog_kafka_fetch_session_shortages_total{{outcome="{outcome}"}}') for outcome in ("declined", "evicted")], [2, 2])
        self.assertLess(metric("proglog_kafka_fetch_session_bytes"), 1 << 20)
