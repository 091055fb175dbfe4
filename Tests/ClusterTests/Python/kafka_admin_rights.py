"""Kafka's tools at a follower of a cluster with TLS. The rules let ann administer and consume "mine", and likewise "secrets-a"."""

import os
import pathlib
import ssl
import unittest
import urllib.error
import urllib.request

import grpc

import kafka_admin
from kafka_admin import SET, alter, create, described
from kafka_support import HOSTS, eventually
from kafka_wire import Connection

FOLDER = pathlib.Path(os.environ["CERTIFICATES"])
LEADER, FOLLOWER = HOSTS


def connect(user):
    context = ssl.create_default_context(cafile=FOLDER / "ca.pem")
    context.load_cert_chain(FOLDER / f"{user}.pem", FOLDER / f"{user}-key.pem")
    connection = Connection(FOLLOWER)
    connection.file.close()
    connection.socket = context.wrap_socket(connection.socket, server_hostname=FOLLOWER)
    connection.file = connection.socket.makefile("rb")
    return connection


class Rights(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.admin = connect("ann"), connect("admin")
        cls.foreign = create(cls.admin, "secrets-b")
        assert (cls.foreign.error_code, create(cls.ann, "mine").error_code) == (0, 0)

    def test_the_leader_applies_the_rules_to_the_client(self):
        change = ("retention.ms", SET, "5000")
        self.assertEqual([alter(self.ann, topic, change).error_code for topic in ("mine", "secrets-b")], [0, 29])
        self.assertEqual([described(self.admin, topic)["retention.ms"] for topic in ("mine", "secrets-b")], ["5000", "-1"])

    def test_only_members_forward(self):
        for user in ("ann", "admin"):
            credentials = grpc.ssl_channel_credentials(*((FOLDER / name).read_bytes() for name in ("ca.pem", f"{user}-key.pem", f"{user}.pem")))
            with grpc.secure_channel(f"{LEADER}:8400", credentials) as channel:
                self.assertRaisesRegex(grpc.RpcError, "only members forward", channel.unary_unary("/proglog.admin.v1.Topics/ForwardKafkaRequest"), b"")

    def test_no_answer_names_a_foreign_topic(self):
        by_id = self.ann.ask("DeleteTopics", 6, name=None, topic_id=self.foreign.topic_id).responses[0]
        misspelled = self.ann.ask("DeleteTopics", 6, name="secrets-a").responses[0]
        self.assertEqual((by_id.error_code, misspelled.error_code), (29, 3))
        self.assertNotIn("secrets-b", repr([by_id, misspelled]))
        self.assertIn("secrets-b", self.admin.ask("DeleteTopics", 6, name="secrets-a").responses[0].error_message)
        directory = self.ann.ask("DescribeLogDirs", 4, topics=None).results[0]
        self.assertEqual(([topic.name for topic in directory.topics], directory.total_bytes), (["mine"], -1))

    def test_grpc_and_http_suggest_no_foreign_topic(self):
        # Field 1 of each request is the topic's name.
        request = b"\x0a\x09secrets-a"
        for user in ("ann", "admin"):
            ca, key, certificate = (FOLDER / name for name in ("ca.pem", f"{user}-key.pem", f"{user}.pem"))
            answers = []
            with grpc.secure_channel(f"{LEADER}:8400", grpc.ssl_channel_credentials(ca.read_bytes(), key.read_bytes(), certificate.read_bytes())) as channel:
                for method in ("proglog.admin.v1.Topics/ListTopics", "proglog.admin.v1.Topics/AlterTopic", "log.v2.Log/FindOffset"):
                    with self.assertRaisesRegex(grpc.RpcError, "there is no topic") as refused:
                        channel.unary_unary(f"/{method}")(request)
                    answers.append(refused.exception.details())
            context = ssl.create_default_context(cafile=ca)
            context.load_cert_chain(certificate, key)
            with self.assertRaisesRegex(urllib.error.HTTPError, "404") as refused:
                urllib.request.urlopen(f"https://{LEADER}:8080/topics/secrets-a?offset=0", context=context)
            answers.append(refused.exception.read().decode())
            self.assertEqual(["secrets-b" in answer for answer in answers], [user == "admin"] * 4, answers)

    def test_moving_and_electing_need_admin(self):
        moved = self.ann.ask("AlterPartitionReassignments", 0, name="secrets-b", replicas=[1]).responses[0].partitions[0]
        elected = self.ann.ask("ElectLeaders", 2, topic="secrets-b", partitions=[0]).replica_election_results[0].partition_result[0]
        self.assertEqual((moved.error_code, elected.error_code), (29, 29))

    def test_pages_of_partitions_name_no_foreign_topic(self):
        page = self.ann.ask("DescribeTopicPartitions", 0, topics=[], response_partition_limit=1)
        self.assertEqual(([topic.name for topic in page.topics], page.next_cursor), (["mine"], None))
        self.assertEqual([self.ann.ask("DescribeTopicPartitions", 0, name=name).topics[0].error_code for name in ("secrets-b", "secrets-c")], [29, 29])

    def test_aborting_and_features_need_rights_to_the_cluster(self):
        def codes(user):
            aborted = user.ask("WriteTxnMarkers", 1, name="mine", partition_indexes=[0]).markers[0].topics[0].partitions[0]
            return aborted.error_code, user.ask("UpdateFeatures", 2, feature="group.version", max_version_level=1).error_code

        # A follower sends a permitted abort on to the leader, with NOT_LEADER_OR_FOLLOWER.
        self.assertEqual([codes(self.ann), codes(self.admin)], [(31, 31), (6, 0)])
        right = dict(operation=kafka_admin.CLUSTER_ACTION, permission_type=3)
        # In some rounds the follower gets the ACL only after it has refused the abort, and must judge it again.
        for _ in range(50):
            self.admin.ask("CreateAcls", 3, resource_type=4, resource_name="kafka-cluster", resource_pattern_type=3, principal="User:ann", host="*", **right)
            self.assertEqual(codes(self.ann), (6, 31))
            self.admin.ask("DeleteAcls", 3, resource_type_filter=4, resource_name_filter=None, pattern_type_filter=1,
                           principal_filter=None, host_filter=None, **right)
            eventually("ann may not abort any more", lambda: codes(self.ann) == (31, 31), every=0)

    def test_authorized_operations_follow_the_rules(self):
        found = self.ann.ask("Metadata", 12, name="mine", include_topic_authorized_operations=True).topics[0].authorized_operations
        self.assertEqual(found & {kafka_admin.READ, kafka_admin.WRITE, kafka_admin.ALTER}, {kafka_admin.READ, kafka_admin.ALTER})


if __name__ == "__main__":
    unittest.main()
