"""The members, settings and tools of share groups, against three nodes on loopback."""

import contextlib
import os
import pathlib
import subprocess
import tempfile
import unittest

from kafka_assigned_groups import Cluster
from kafka_cases import TIME, batch, produce
from kafka_probe import Probe, versions_of
from kafka_share_group_cases import LOCK, OF_GROUP, Member, configure
from kafka_support import TIMEOUT, eventually, run
from programs import LOGCTL

NOT_COORDINATOR, UNKNOWN_MEMBER_ID, GROUP_MAX_SIZE_REACHED = 16, 25, 81


class WithCluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.cluster = Cluster(cls.folder, cls.enterClassContext(contextlib.ExitStack()))

    def probes(self, name):
        """One for each running node, the leader's first."""
        addresses = [("127.0.0.1", self.cluster.nodes[node].ports["kafka"]) for node in self.cluster.addresses]
        probes = [Probe(address, name, {api: newest for api, (_, newest) in versions_of(address).items()}, lags=False) for address in addresses]

        def leader():
            port = probes[0].do("FindCoordinator", 0, key=name).port
            return next((k for k in probes if k.address[1] == port), None)

        first = eventually("a running node leads", leader)
        return sorted(probes, key=lambda k: k is not first)

    def logctl(self, *arguments):
        return subprocess.run([LOGCTL, *arguments, "--addr", self.cluster.all("rpc"), "--timeout", "60"], capture_output=True, text=True, timeout=TIMEOUT)


def members(k, api="ShareGroupDescribe"):
    (group,) = k.do(api, group_ids=[k.name]).groups
    assert group.error_code == 0, group
    return group.members


class Members(WithCluster):
    def test_any_node_serves_settings_but_only_the_leader_members(self):
        probes = self.probes("anywhere")
        for number, writer in enumerate(probes):
            self.assertEqual(configure(writer, None, LOCK, f"200{number}").responses[0].error_code, 0)
            for reader in probes:
                described = reader.do("DescribeConfigs", resource_type=OF_GROUP, configuration_keys=[LOCK])
                self.assertEqual(described.results[0].configs[0].value, f"200{number}")
                self.assertIn("anywhere", str(reader.do("ListConfigResources", resource_types=[OF_GROUP])))
        refused = probes[1].start("ShareGroupHeartbeat", member_id="m", subscribed_topic_names=["log"]).answer()
        self.assertEqual(refused.error_code, NOT_COORDINATOR)

    def test_silent_members_are_removed_after_the_timeout_of_their_group(self):
        groups = {kind: self.probes(f"silent-{kind}")[0] for kind in ("Share", "Consumer")}
        for kind, k in groups.items():
            configure(k, None, f"{kind.lower()}.heartbeat.interval.ms", "200")
            configure(k, None, f"{kind.lower()}.session.timeout.ms", "1000")
            answer = k.do(f"{kind}GroupHeartbeat", member_id="m", subscribed_topic_names=["log"], rebalance_timeout_ms=600_000, topic_partitions=[])
            self.assertEqual((answer.error_code, answer.heartbeat_interval_ms), (0, 200))
        # The default is 45 s.
        eventually("both have timed out", lambda: not any(members(k, f"{kind}GroupDescribe") for kind, k in groups.items()), seconds=40)

    def test_members_are_bounded_in_bytes_and_leaving_frees_them(self):
        k = self.probes("crowd")[0]
        configure(k, None, "share.session.timeout.ms", "600000")
        topics = dict(subscribed_topic_names=[f"{number:0>30000}" for number in range(30)])
        crowd = []
        while (answer := (member := Member(k, f"m{len(crowd)}")).ask(None, **topics)).error_code == 0:
            crowd.append(member)
            self.assertLess(len(crowd), 200)
        self.assertEqual(answer.error_code, GROUP_MAX_SIZE_REACHED)
        self.assertIn("run fewer consumers", answer.error_message)
        for leaving in crowd:
            leaving.ask(None, member_epoch=-1)
        self.assertEqual(member.ask(None, **topics).error_code, 0)

    def test_consumer_groups_of_grpc_refuse_the_name_of_a_queue(self):
        k = self.probes("taken")[0]
        k.create()
        Member(k, "m").await_partitions(1)
        for command in (["groups", "reset", k.name, "--topic", k.name, "--to", "earliest"], ["consume", "--topic", k.name, "--group", k.name]):
            self.assertIn("is a queue", self.logctl(*command).stderr)

    def test_the_next_leader_has_the_group_and_its_members_join_again(self):
        k = self.probes("moving")[0]
        k.create(partitions=2)
        member = Member(k, "m")
        member.await_partitions(2)
        self.cluster.kill_leader()
        eventually("another leads", lambda: " leader " in self.logctl("cluster", "status").stdout)
        member.k = self.probes("moving")[0]
        self.assertEqual(members(member.k), [])
        self.assertEqual(member.ask(None).error_code, UNKNOWN_MEMBER_ID)
        member.epoch = 0
        member.await_partitions(2)


@unittest.skipUnless(os.environ.get("KAFKA_HOME"), "set KAFKA_HOME to an Apache Kafka 4.3")
class Tools(WithCluster):
    def tool(self, command):
        name, *arguments = command.split()
        # Without KAFKA_JMX_OPTS, Kafka's scripts start a JMX agent, which listens on all interfaces.
        variables = dict(LOG_DIR=str(self.folder), KAFKA_JMX_OPTS="-Dno.jmx", KAFKA_JVM_PERFORMANCE_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
        output = run(f"{os.environ['KAFKA_HOME']}/bin/{name}.sh", "--bootstrap-server", self.cluster.all("kafka"), *arguments, env=os.environ | variables)
        print(f"$ {command}\n{output}")
        return output

    def test_the_life_of_a_share_group(self):
        k = self.probes("workers")[0]
        k.create("jobs")
        produce(k, None, batch(times=[TIME] * 3, value=b"job"), name="jobs")
        group = "kafka-share-groups --group workers"
        self.assertIn("Completed", self.tool("kafka-configs --alter --group workers --add-config share.auto.offset.reset=earliest"))
        self.assertIn("share.auto.offset.reset=earliest", self.tool("kafka-configs --describe --entity-type groups"))
        self.assertEqual(self.tool("kafka-console-share-consumer --group workers --topic jobs --max-messages 3").split(), ["job"] * 3)
        self.assertRegex(self.tool(f"{group} --describe"), r"workers +jobs +0 +3 +0")
        self.assertRegex(self.tool("kafka-groups --list"), "workers +Share +share")
        self.assertRegex(self.tool(f"{group} --reset-offsets --topic jobs --to-earliest --execute"), r"workers +jobs +0 +0")
        produce(k, None, batch(times=[TIME] * 4997), name="jobs")
        self.assertIn(", 5000, ", self.tool("kafka-share-consumer-perf-test --group workers --topic jobs --num-records 5000 --timeout 60000"))
        member = Member(k, "by-hand")
        member.ask(None, subscribed_topic_names=["jobs"])
        self.assertRegex(self.tool(f"{group} --describe --members"), "by-hand .* jobs:0")
        member.ask(None, member_epoch=-1)
        self.assertRegex(self.tool("kafka-share-groups --list --state"), "workers +Empty")
        self.assertRegex(self.tool(f"{group} --delete-offsets --topic jobs"), "jobs +Successful")
        self.assertIn("was successful", self.tool(f"{group} --delete"))
