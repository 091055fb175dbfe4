"""logctl on a network where the advertised addresses lead nowhere, or to another cluster."""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import time
import unittest
import urllib.request

import grpc

from balancer import BALANCERS
from client_network import ClientNetwork
from cluster import SMALL_FILES, TIMEOUT, Logd, Program, eventually, tls_flags
from kafka_cluster import STEADY_LEADER, USUAL_PORTS, count_voters, loopback_address
from kafka_support import run, unique
from logins import MODEL
from programs import IS_LONG, LOGCTL, LOGD
from test_old_tables import Links

MAPPED = "127.0.0.1:18400"
# An attempt to connect ends after this time. No command may wait for that.
CONNECT_SECONDS = 10
# A consumer asks its server every 4 s and waits for 3 s. The rest is for a busy machine.
LEAVES_WITHIN = 12
QUICK_START = pathlib.Path(__file__).parents[3] / "docs/quickstart.md"
long = unittest.skipUnless(IS_LONG, "set PROGLOG_LONG_TESTS=1")


def rpc(node):
    return f"{node.host}:8400"


@unittest.skipUnless(os.geteuid() == 0, "network namespaces need root")
class Case(unittest.TestCase):
    options = ()

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.nodes = []

    @classmethod
    def start_node(cls, name, host, *flags):
        folder = pathlib.Path(tempfile.mkdtemp(dir=cls.folder))
        node = Logd(LOGD, folder, name, SMALL_FILES, STEADY_LEADER, *flags, host=host, ports=USUAL_PORTS)
        cls.addClassCleanup(node.kill)
        node.start()
        node.await_serving()
        cls.nodes.append(node)
        return node

    @classmethod
    def start_cluster(cls, flags):
        for name in "abc":
            host = loopback_address()
            join = f"--start-join-addrs={cls.nodes[0].host}:8401" if cls.nodes else "--bootstrap"
            cls.start_node(name, host, join, *flags(name, host))
        eventually("all vote", lambda: all(count_voters(node) == 3 for node in cls.nodes))

    def setUp(self):
        self.network = self.enterContext(ClientNetwork())
        self.topic = unique("t")

    def logctl(self, *arguments, addr=MAPPED, **options):
        with self.network.inside():
            return run(LOGCTL, *arguments, "--addr", addr, *self.options, **options)

    def background(self, *arguments):
        program = Program(self.folder / unique("logctl"), LOGCTL, *arguments)
        self.addCleanup(program.kill)
        with self.network.inside():
            program.start()
        return program

    def producer(self):
        """Returns a function that sends one record on a lasting stream, and waits for its answer."""
        command = [LOGCTL, "produce", "--topic", self.topic, "--addr", MAPPED]
        with self.network.inside():
            process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.enterContext(process)
        self.addCleanup(process.kill)

        def send():
            print("x", file=process.stdin, flush=True)
            self.assertTrue(process.stdout.readline())

        return send

    def freeze(self, node):
        node.process.send_signal(signal.SIGSTOP)
        self.addCleanup(node.process.send_signal, signal.SIGCONT)

    def states(self, **options):
        status = json.loads(self.logctl("cluster", "status", "--format=json", **options))
        return [member.get("state") for member in status["members"]]


class TwoClusters(Case):
    """Their nodes have the same name. The address that `wanted` advertises leads the client to `other`."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.wanted, cls.other = (cls.start_node("a", loopback_address(), "--bootstrap") for _ in range(2))

    def setUp(self):
        super().setUp()
        self.network.forward(MAPPED, rpc(self.wanted))
        self.network.forward(rpc(self.wanted), rpc(self.other))
        for node in self.nodes:
            run(LOGCTL, "topics", "create", self.topic, "--addr", rpc(node))

    def at(self, node, *arguments):
        return run(LOGCTL, *arguments, "--topic", self.topic, "--addr", rpc(node))

    def test_records_stay_in_the_cluster_at_the_mapped_port(self):
        self.logctl("produce", "--topic", self.topic, input="x\n" * 10)
        self.assertEqual([self.at(node, "consume").count("x") for node in self.nodes], [10, 0])
        self.assertEqual(self.logctl("consume", "--topic", self.topic), "x\n" * 10)
        self.assertEqual(self.states(), ["leader"])

    def test_a_consumer_ends_when_its_address_changes_hands(self):
        self.at(self.wanted, "produce", "ours")
        self.at(self.other, "produce", "theirs", "theirs")
        consumer = self.background("consume", "--follow", "--topic", self.topic, "--addr", MAPPED, "--timeout=3")
        consumer.await_output("ours")
        self.network.forward(MAPPED, rpc(self.other))
        self.network.close_connections()
        self.assertNotEqual(consumer.process.wait(TIMEOUT), 0)
        self.assertRegex(consumer.output(), rf"^ours\n.*{MAPPED}: it belongs to cluster .* restart the client")

    def test_the_console_says_that_its_address_has_changed_hands(self):
        console = self.background("console", "--addr", MAPPED, "--timeout=1")
        console.await_output("\n")

        def state():
            with self.network.inside(), urllib.request.urlopen(f"{console.output().split()[0]}state") as answer:
                return json.load(answer)

        eventually("it shows the cluster", lambda: "cluster" in state())
        self.network.forward(MAPPED, rpc(self.other))
        self.network.close_connections()
        replacement = eventually("it notices", lambda: state().get("replacement"))
        self.assertRegex(replacement, f"{MAPPED}: it belongs to cluster .* restart the client")

    def test_a_node_refuses_calls_for_other_destinations(self):
        with grpc.insecure_channel(rpc(self.other)) as channel:
            for method, key, refusal in [
                ("/log.v1.Log/Produce", "proglog-cluster", "not to cluster x"),
                ("/log.v1.Log/Produce", "proglog-node", "takes no proglog-node"),
                ("/proglog.admin.v1.Admin/GetStatus", "proglog-node", "knows no member x"),
            ]:
                with self.assertRaisesRegex(grpc.RpcError, refusal):
                    channel.unary_unary(method)(b"", metadata=[(key, "x")], timeout=TIMEOUT)

    def start_copier(self, advertised_leads_to):
        """Copies a topic from `other` to `wanted`."""
        self.topic = unique("copied")
        run(LOGCTL, "topics", "create", self.topic, "--addr", rpc(self.other))
        self.network.forward("127.0.0.1:19092", f"{self.other.host}:9092")
        self.network.forward(f"{self.other.host}:9092", f"{advertised_leads_to.host}:9092")
        return self.background(
            "mirror", "run", self.topic, "--from=127.0.0.1:19092", "--topics", self.topic, "--addr", MAPPED
        )

    def test_a_copier_reads_from_no_other_cluster(self):
        copier = self.start_copier(self.wanted)
        eventually("a refusal", lambda: "which was reached first" in copier.output())

    @long
    def test_a_copier_leaves_connections_that_drop_packets(self):
        self.start_copier(self.other)
        eventually("a topic", lambda: self.topic in self.logctl("topics", "list"))
        self.at(self.other, "produce", "first")
        eventually("a copy", lambda: "first" in self.at(self.wanted, "consume"))
        self.network.drop_connections()
        start = time.monotonic()
        self.at(self.other, "produce", "second")
        eventually("a second copy", lambda: "second" in self.at(self.wanted, "consume"), seconds=20, every=0.5)
        print(f"it took {time.monotonic() - start:.1f} s")


class OneAddress(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.front = loopback_address()
        addresses = cls.folder / "addresses"
        addresses.write_text(json.dumps({"members": dict.fromkeys("abc", f"{cls.front}:9094")}))
        cls.start_cluster(lambda *_: ["--kafka-external-port=9094", f"--kafka-addresses-file={addresses}"])

    def setUp(self):
        super().setUp()
        self.network.forward(MAPPED, rpc(self.nodes[1]))

    def drop_members(self):
        for node in self.nodes:
            self.network.drop(rpc(node))

    def forwarded(self):
        return sum(node.metric('proglog_forwarded_calls_total{outcome="answered"}') for node in self.nodes)

    def write_and_read(self):
        self.logctl("topics", "create", self.topic)
        self.logctl("produce", "--topic", self.topic, "x")
        self.assertEqual(self.logctl("consume", "--topic", self.topic), "x\n")
        self.assertEqual(self.states(), ["leader", "follower", "follower"])

    def quick_start(self, balancer):
        self.drop_members()
        routes = {f"{self.front}:{port}": [f"{node.host}:{port}" for node in self.nodes] for port in (8400, 8080, 9094)}
        self.enterContext(BALANCERS[balancer](self.folder, routes))
        for inner, outer in (8400, 8400), (8080, 8080), (9092, 9094):
            self.network.forward(f"127.0.0.1:{inner}", f"{self.front}:{outer}")
        self.network.forward(f"{self.front}:9094")
        page = QUICK_START.read_text().partition("## Kafka")[2].partition("## Three servers")[0]
        steps = re.findall(r"^\$ (.*?)\n(.*?)(?=^\$|^```)", page, re.MULTILINE | re.DOTALL)
        self.assertGreater(len(steps), 5)
        environment = {**os.environ, "PATH": f"{os.path.dirname(LOGCTL)}:{os.environ['PATH']}"}
        for command, output in steps:
            start = time.monotonic()
            with self.network.inside():
                self.assertEqual(run("sh", "-c", command, env=environment).strip(), output.strip(), command)
            if command.startswith("logctl"):
                self.assertLess(time.monotonic() - start, CONNECT_SECONDS, command)
        self.assertEqual(self.states(addr="127.0.0.1:8400"), ["leader", "follower", "follower"])
        self.logctl("topics", "delete", "orders", "--yes")

    def test_the_quick_start_works_through_haproxy(self):
        self.quick_start("haproxy")

    @long
    def test_the_quick_start_works_through_nginx(self):
        self.quick_start("nginx")

    def test_a_followers_port_serves_questions_for_each_member(self):
        self.write_and_read()
        self.assertIn("all 3 members have the same", self.logctl("log", "verify"))
        self.assertNotIn("no answer", self.logctl("cluster", "upgrade"))

    def test_a_member_relays_32_calls_of_a_user_at_a_time(self):
        channel = self.enterContext(grpc.insecure_channel(rpc(self.nodes[1])))
        status = channel.unary_unary("/proglog.admin.v1.Admin/GetStatus")

        def ask():
            return status.future(b"", metadata=[("proglog-node", "c")], timeout=TIMEOUT)

        ask().result()
        self.freeze(self.nodes[2])
        calls = [ask() for _ in range(33)]
        (refused,) = eventually("a refusal", lambda: [call for call in calls if call.done()])
        self.assertEqual(refused.code(), grpc.StatusCode.RESOURCE_EXHAUSTED)
        for call in calls:
            call.cancel()
        self.nodes[2].process.send_signal(signal.SIGCONT)
        eventually("all have room again", lambda: not any(call.exception() for call in [ask() for _ in range(32)]))

    def test_all_advertised_addresses_may_lead_to_one_follower(self):
        for node in self.nodes:
            self.network.forward(rpc(node), rpc(self.nodes[2]))
        self.write_and_read()

    def test_a_producer_goes_straight_once_it_can(self):
        self.logctl("topics", "create", self.topic)
        send = self.producer()
        send()
        before = self.forwarded()
        self.network.forward(rpc(self.nodes[0]))
        eventually("the forwarded stream ends", lambda: send() or self.forwarded() > before)
        self.network.drop(MAPPED)
        send()

    @long
    def test_clients_leave_connections_that_drop_packets(self):
        self.drop_members()
        self.logctl("queues", "create", self.topic)
        worker = self.background("queues", "work", self.topic, "--addr", MAPPED, "--", "cat")
        consumer = self.background("consume", "--follow", "--topic", self.topic, "--addr", MAPPED)
        send = self.producer()
        send()
        worker.await_output("x")
        consumer.await_output("x")
        self.network.drop_connections()
        start = time.monotonic()
        send()
        eventually(
            "the worker has a job",
            lambda: self.logctl("produce", "--topic", self.topic, "late") and "late" in worker.output(),
        )
        consumer.await_output("late")
        print(f"it took {time.monotonic() - start:.1f} s")
        self.assertLess(time.monotonic() - start, 15)


@long
class Followers(Case):
    """A leader and a reading member. The client reaches both without the links that they have to each other."""

    def setUp(self):
        super().setUp()
        self.links = self.enterContext(contextlib.closing(Links()))
        self.nodes.clear()
        for name in "ab":
            host = loopback_address()
            self.advertised = self.links.to(host)
            join = ["--reader", f"--start-join-addrs={self.nodes[0].host}:8401"] if self.nodes else ["--bootstrap"]
            node = self.start_node(name, host, f"--advertise-rpc-addr={self.advertised}", "--max-staleness=60s", *join)
            self.addCleanup(node.kill)
            node.await_ready()
            self.network.forward(self.advertised, rpc(node))
        self.network.forward(MAPPED, rpc(self.nodes[0]))
        self.logctl("topics", "create", self.topic, "--partitions=1")
        self.consumer = self.background("consume", "--follow", "--topic", self.topic, "--addr", MAPPED)
        self.follow("first")

    def follow(self, *values):
        self.logctl("produce", "--topic", self.topic, input="\n".join(values))
        start = time.monotonic()
        self.consumer.await_output(values[-1])
        return time.monotonic() - start

    def assert_leaves(self, *values):
        seconds = self.follow(*values)
        print(f"it took {seconds:.1f} s")
        self.assertGreater(seconds, 1, "the consumer was not at the follower")
        self.assertLess(seconds, LEAVES_WITHIN)
        self.assertEqual(self.consumer.output().split(), ["first", *values])

    def test_a_consumer_leaves_a_follower_that_lags(self):
        # The follower still hears its leader, whose election timeout is longer.
        self.links.delay = 8
        self.assert_leaves("second")
        self.assertLess(min(self.follow(value) for value in ("third", "fourth")), self.links.delay / 2)

    def test_a_consumer_leaves_a_follower_behind_a_slow_link(self):
        self.network.rates[self.advertised] = 20_000
        self.assert_leaves(*(os.urandom(10_000).hex() for _ in range(100)))

    def test_a_consumer_finishes_its_first_record_before_it_leaves(self):
        self.consumer.kill()
        value = os.urandom(450_000).hex()
        self.logctl("produce", "--topic", self.topic, input=value)
        self.network.rates[self.advertised] = len(value) // LEAVES_WITHIN
        start = time.monotonic()
        self.assertEqual(
            self.logctl("consume", "--topic", self.topic, "--from=1", "--follow", "--limit=1"), f"{value}\n"
        )
        self.assertGreater(time.monotonic() - start, LEAVES_WITHIN - 2, "it began the record again at the leader")

    def test_a_consumer_leaves_a_follower_that_it_cannot_reach(self):
        self.network.drop(self.advertised)
        self.assert_leaves("second")


@long
class StaleMember(Case):
    def test_clients_behind_a_balancer_leave_a_member_that_is_cut_off(self):
        links = self.enterContext(contextlib.closing(Links()))
        for name in "ab":
            host = loopback_address()
            advertised = links.to(host)
            join = ["--reader", f"--start-join-addrs={self.nodes[0].host}:8401"] if self.nodes else ["--bootstrap"]
            self.start_node(name, host, f"--advertise-rpc-addr={advertised}", "--max-staleness=3s", *join).await_ready()
            self.network.drop(advertised)
        front = f"{loopback_address()}:8400"
        self.enterContext(BALANCERS["haproxy"](self.folder, {front: [rpc(node) for node in self.nodes]}))
        self.network.forward(MAPPED, front)
        self.logctl("topics", "create", self.topic, "--partitions=1")
        links.is_cut = True
        eventually("the reader is stale", lambda: self.nodes[1].metric("proglog_raft_stale") == 1)
        # The balancer takes the members in turn, so each command after a served one begins at the reader.
        for count in range(1, 4):
            self.logctl("produce", "--topic", self.topic, "x")
            self.assertEqual(self.logctl("consume", "--topic", self.topic), "x\n" * count)


@long
class FrozenLeader(Case):
    def test_a_new_client_waits_for_the_next_leader(self):
        self.start_cluster(lambda *_: ["--election-timeout=1s"])
        leader, follower, _ = sorted(self.nodes, key=lambda node: -node.metric("proglog_raft_is_leader"))
        self.network.forward(MAPPED, rpc(follower))
        # The follower gets a connection on which to forward.
        self.logctl("topics", "create", self.topic)
        for node in self.nodes:
            self.network.forward(rpc(node))
        self.freeze(leader)
        self.logctl("cluster", "demote", leader.name)


class WithTLS(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folder = cls.folder
        run(LOGCTL, "certs", "init", "--dir", folder)
        issue = [LOGCTL, "certs", "issue", "--dir", folder]
        for user in "ann", "watcher":
            run(*issue, "--name", user, "--profile=client")
        (folder / "model").write_text(MODEL)
        (folder / "policy").write_text("p, watcher, *, monitor\np, ann, *, produce\np, ann, *, consume\n")
        files = {"acl-model": "model", "acl-policy": "policy"}

        def flags(name, host):
            run(*issue, "--name", name, "--profile=node", "--ip", host, "--dns=localhost")
            return [*tls_flags(folder, name), *(f"--{kind}-file={folder / file}" for kind, file in files.items())]

        cls.start_cluster(flags)

    def test_callers_keep_their_rights_where_advertised_addresses_have_other_names(self):
        self.network.forward(MAPPED, rpc(self.nodes[1]))
        for node, other in zip(self.nodes, self.nodes[1:] + self.nodes[:1], strict=True):
            self.network.forward(rpc(node), rpc(other))
        seed = "localhost:18400"
        self.options = tls_flags(self.folder, "ann", [""])
        self.logctl("produce", "x", addr=seed)
        self.assertEqual(self.logctl("consume", addr=seed), "x\n")
        self.assertRaisesRegex(AssertionError, "ann not permitted", self.states, addr=seed)
        self.options = tls_flags(self.folder, "watcher", [""])
        self.assertEqual(self.states(addr=seed), ["leader", "follower", "follower"])
