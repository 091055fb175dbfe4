"""Runs the tests of queues and of Kafka's clients again, at members that do not lead."""

import json
import unittest.mock

import kafka_clients
import kafka_java
import kafka_support
import queue_workers
from balancer import Balancer
from cluster import eventually
from kafka_cluster import STEADY_LEADER, ClusterCase, loopback_address
from programs import PROGRAMS
from queue_clients import Node

EXTERNAL_PORT = 9094


class AtFollower:
    @classmethod
    def setUpClass(cls):
        leader = cls.enterClassContext(Node(PROGRAMS, STEADY_LEADER))
        join = f"--start-join-addrs={leader.addresses['gossip_addr']}"
        cls.node = cls.enterClassContext(Node(PROGRAMS, STEADY_LEADER, "--node-name=n2", join, bootstrap=False))
        eventually("both vote", lambda: cls.node.metric("proglog_raft_voters") == 2)
        cls.node.await_ready()

    # This starts a node of its own, which leads.
    test_a_node_that_stops_answers_its_workers_and_keeps_the_queue = None

    def test_a_follower_that_stops_answers_its_workers(self):
        future = self.waiting(self.queue())
        self.assertEqual(self.node.stop(), 0)
        self.assertEqual(future.result(queue_workers.PROMPTLY), [])
        self.node.start()
        self.node.await_ready()


class QueuesOverHTTP(AtFollower, queue_workers.OverHTTP):
    pass


class QueuesOverGRPC(AtFollower, queue_workers.OverGRPC):
    pass


class KafkaAtOneAddress(kafka_clients.Libraries, kafka_java.Java):
    flags = (*ClusterCase.flags, f"--kafka-external-port={EXTERNAL_PORT}")

    @classmethod
    def setUpClass(cls):
        front = f"{loopback_address()}:{EXTERNAL_PORT}"
        # The leader is left out, as a member is that has joined since the file was written.
        members = {"node-2": front, "node-3": front}
        cls.files = {"kafka-addresses-file": json.dumps({"members": members})}
        super().setUpClass()
        cls.enterClassContext(Balancer(cls.folder, {front: [f"{node.host}:{EXTERNAL_PORT}" for node in cls.nodes]}))
        cls.enterClassContext(unittest.mock.patch.object(kafka_support, "BROKERS", front))
