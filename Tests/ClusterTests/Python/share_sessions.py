"""Share sessions request by request, against a node with TLS and ACLs on loopback."""

import time
import unittest

from fetch_sessions import DENIED, UNKNOWN_ID, connect, setUpModule  # noqa: F401
from kafka_cases import batch
from kafka_share_cases import ACCEPT, CLOSING, GROUP_RESOURCE, INVALID_RECORD_STATE, NO_RECORDS, acknowledging, acquired
from kafka_support import TIMEOUT, eventually, unique
from programs import IS_LONG
from rights_support import acl, add_acls, node

SERVER_ERROR, GROUP_DENIED, NOT_FOUND, LIMIT_REACHED = -1, 30, 122, 133
# Milliseconds. The client gives up before such a wait is over.
FOREVER = 2000 * TIMEOUT


def errors(answer):
    return [(partition.error_code, partition.acknowledge_error_code) for topic in answer.responses for partition in topic.partitions]


class Session:
    def __init__(self, test, user="ann", member="worker"):
        self.client, self.epoch = connect(user), 0
        self.fields = dict(group_id=test.name, member_id=member, topic_id=test.topic_id, max_records=10, max_bytes=1 << 20, max_wait_ms=FOREVER,
                           forgotten_topics_data=[])

    def send(self, *batches, api="ShareFetch", **given):
        self.client.send(api, 2, **{**self.fields, "share_session_epoch": self.epoch, "acknowledgement_batches": acknowledging(*batches), **given})
        self.epoch += 1

    def ask(self, *batches, **given):
        self.send(*batches, **given)
        return self.client.answer()

    def wait(self):
        """Returns when the node has a request that only a change ends."""
        self.ask(max_wait_ms=0)
        series = 'proglog_kafka_requests_total{api="ShareFetch"}'
        before = node().metric(series)
        self.send()
        eventually("the request has arrived", lambda: node().metric(series) > before)
        return self

    def disconnect(self):
        self.client.file.close()
        self.client.socket.close()


class Sessions(unittest.TestCase):
    def setUp(self):
        self.admin, self.name = connect("admin"), unique()
        self.topic_id = self.admin.must("CreateTopics", 7, name=self.name, num_partitions=1, replication_factor=1, assignments=[],
                                        configs=[dict(name="retention.ms", value="-1")]).topics[0].topic_id
        self.admin.must("IncrementalAlterConfigs", 1, resource_type=GROUP_RESOURCE, resource_name=self.name, configs=[
            dict(name="share.auto.offset.reset", value="earliest"), dict(name="share.record.lock.duration.ms", value=str(FOREVER))])
        add_acls(*(acl(user, "Read", kind, self.name) for user in ("ann", "bob") for kind in ("topic", "group")))

    def write(self, **given):
        self.admin.must("Produce", 9, acks=-1, name=self.name, transactional_id=None, records=batch(**given))

    def test_a_worker_needs_the_group_and_the_topic(self):
        self.write()
        for api in "ShareFetch", "ShareAcknowledge":
            self.assertEqual(Session(self, "eve").ask(api=api).error_code, GROUP_DENIED)
        add_acls(acl("eve", "Read", "group", self.name))
        session = Session(self, "eve")
        self.assertEqual(errors(session.ask()), [(DENIED, 0)])
        self.assertEqual(errors(session.ask((0, 0, ACCEPT), partitions=[{}, dict(partition_index=7)])), [(DENIED, DENIED)] * 2)

    def test_a_right_that_ends_during_the_wait_brings_no_record(self):
        session = Session(self).wait()
        add_acls(acl("ann", "Read", "topic", self.name, "deny"))
        self.write()
        self.assertEqual(errors(session.client.answer()), [(DENIED, 0)])
        self.assertEqual(acquired(Session(self, "bob").ask()), [(0, 0, 1)])

    def test_users_with_the_same_member_id_have_sessions_of_their_own(self):
        self.write()
        session = Session(self)
        session.ask()
        self.assertEqual(Session(self, "bob").ask(share_session_epoch=CLOSING).error_code, NOT_FOUND)
        self.assertEqual(acquired(Session(self, "bob").ask(max_wait_ms=0)), [])
        self.assertEqual(errors(session.ask((0, 0, ACCEPT), max_wait_ms=0)), [(0, 0)])

    def test_a_failed_acknowledgement_ends_the_wait(self):
        session = Session(self)
        session.ask(max_wait_ms=0)
        self.assertEqual(errors(session.ask((0, 0, ACCEPT))), [(0, INVALID_RECORD_STATE)])

    def test_a_worker_that_leaves_during_the_wait_hands_its_records_on(self):
        self.write()
        leaving, staying = Session(self).wait(), Session(self, "bob").wait()
        leaving.disconnect()
        self.assertEqual(acquired(staying.client.answer()), [(0, 0, 2)])

    def test_a_new_session_ends_the_wait_of_the_old_one_and_outlives_its_connection(self):
        self.write()
        old, new = Session(self).wait(), Session(self)
        self.assertEqual((acquired(new.ask()), acquired(old.client.answer())), ([(0, 0, 2)], []))
        before = node().metric("proglog_kafka_connections")
        old.disconnect()
        eventually("the connection has ended", lambda: node().metric("proglog_kafka_connections") < before)
        self.assertEqual(errors(new.ask((0, 0, ACCEPT), max_wait_ms=0)), [(0, 0)])

    def test_a_deleted_topic_ends_the_wait(self):
        session = Session(self).wait()
        self.admin.must("DeleteTopics", 5, topic_names=[self.name])
        self.assertEqual(errors(session.client.answer()), [(UNKNOWN_ID, 0)])

    def test_a_refusal_has_its_reason_and_takes_time(self):
        self.admin.must("OffsetCommit", 8, group_id=self.name, name=self.name)
        session = Session(self)
        began = time.monotonic()
        answer = session.ask()
        self.assertGreaterEqual(time.monotonic() - began, 0.1)
        self.assertEqual(errors(answer), [(SERVER_ERROR, 0)])
        self.assertIn("is a consumer group", answer.responses[0].partitions[0].error_message)

    def test_a_quota_withholds_records_on_every_connection(self):
        quota = dict(entity_type="user", entity_name="ann", key="consumer_byte_rate")
        self.admin.must("AlterClientQuotas", 1, value=10.0, **quota)
        for _ in range(2):
            self.write(value=bytes(10_000))
        first, second = Session(self), Session(self, member="second")
        answers = first.ask(), second.ask()
        self.admin.must("AlterClientQuotas", 1, remove=True, **quota)
        self.assertEqual([(acquired(answer), errors(answer), answer.throttle_time_ms > 0) for answer in answers],
                         [([(0, 0, 1)], [(0, 0)], True), ([], [(0, 0)], True)])
        self.assertEqual(acquired(second.ask()), [(1, 1, 1)])

    @unittest.skipUnless(IS_LONG, "it names 700,000 partitions: set PROGLOG_LONG_TESTS")
    def test_a_user_at_the_limit_gives_way_to_another(self):
        def open_large(session, member):
            """Returns the error code. The codec would take seconds for each request and answer."""
            session.client.socket.sendall(large.replace(b"worker", f"{member:06}".encode()))
            return int.from_bytes(session.client.frame()[9:11], "big")

        greedy, other = Session(self), Session(self, "bob")
        # A renewal fetches nothing, so its answer has no text for each of the missing partitions.
        large = greedy.client.encode("ShareFetch", 2, **{**greedy.fields, **NO_RECORDS}, is_renew_ack=True, acknowledgement_batches=[],
                                             partitions=[dict(partition_index=index) for index in range(20_000)])
        self.assertEqual([open_large(greedy, member) for member in range(35)], [0] * 34 + [LIMIT_REACHED])
        self.assertEqual(open_large(other, 0), 0)
        self.assertEqual(greedy.ask(member_id="000000", share_session_epoch=1).error_code, NOT_FOUND)
        self.assertGreater(node().metric("proglog_kafka_share_session_evictions_total"), 0)
        greedy.disconnect()
        other.disconnect()
        eventually("the sessions have ended", lambda: node().metric("proglog_kafka_share_session_bytes") < 1 << 20)
