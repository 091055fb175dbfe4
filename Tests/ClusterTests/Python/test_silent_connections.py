"""Connections whose packets are dropped without a reset, while new ones work. Each test has a network namespace."""

import contextlib
import ctypes
import http.client
import json
import pathlib
import re
import socket
import ssl
import struct
import subprocess
import tempfile
import unittest

from cluster import SMALL_FILES, TIMEOUT, Logd, Program, eventually, tls_flags
from kafka_cluster import STEADY_LEADER, USUAL_PORTS, count_voters
from kafka_support import run
from programs import LOGCTL, LOGD

CLONE_NEWNET = 0x40000000
LINE = "closed a connection whose packets are being dropped"
# Seconds. It takes 5, and the rest is for a busy machine.
NOTICED_WITHIN = 20
FRONT_PORT = 9094
API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)


@contextlib.contextmanager
def own_network():
    """Moves this thread, and the threads and processes that it starts, to a network that has only loopback."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as former:
        if libc.unshare(CLONE_NEWNET) != 0:
            raise unittest.SkipTest("needs root, for network namespaces")
        try:
            run("ip", "link", "set", "lo", "up", "mtu", "1500")
            yield
        finally:
            assert libc.setns(former.fileno(), CLONE_NEWNET) == 0


def connections(program, to):
    """Returns the local ports of the program's connections to an address."""
    lines = run("ss", "-Htnp", "state", "established", "dst", to).splitlines()
    return {int(line.split()[2].rpartition(":")[2]) for line in lines if f"pid={program.process.pid}," in line}


def silence(ports, directions=("--sport", "--dport")):
    rules = "".join(f"-A INPUT -p tcp {direction} {port} -j DROP\n" for port in ports for direction in directions)
    assert rules, "there is no connection"
    subprocess.run(["iptables-restore", "-w", "--noflush"], input=f"*filter\n{rules}COMMIT\n", text=True, check=True)


def await_line(program, purpose):
    pattern = re.compile(f'{LINE}.*"purpose":"{purpose}"')
    eventually(f"{program.log.stem} logs {purpose}", lambda: pattern.search(program.output()), NOTICED_WITHIN)


class Case(unittest.TestCase):
    def setUp(self):
        self.enterContext(own_network())
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, program):
        self.addCleanup(program.kill)
        program.start()
        return program


class Members(Case):
    def setUp(self):
        super().setUp()
        # Small buffers fill quickly.
        for name in "tcp_rmem", "tcp_wmem":
            pathlib.Path("/proc/sys/net/ipv4", name).write_text("4096 32768 32768")
        run(LOGCTL, "certs", "init", "--dir", self.folder)
        run(LOGCTL, "certs", "issue", "--dir", self.folder, "--name=admin", "--profile=admin")
        self.tls = ssl.create_default_context(cafile=self.folder / "ca.pem")
        self.tls.load_cert_chain(self.folder / "admin.pem", self.folder / "admin-key.pem")
        members = dict.fromkeys(["n1", "n2", "n3"], f"127.0.1.2:{FRONT_PORT}")
        (self.folder / "addresses").write_text(json.dumps({"members": members}))
        self.leader = self.start_node(1, "--bootstrap")
        self.follower, _ = (self.start_node(number, "--start-join-addrs=127.0.1.1:8401") for number in (2, 3))
        eventually("all vote", lambda: count_voters(self.follower) == len(members))

    def start_node(self, number, *flags):
        name = f"n{number}"
        host = f"127.0.1.{number}"
        issue = [LOGCTL, "certs", "issue", "--dir", self.folder, "--name", name, "--profile=node"]
        run(*issue, "--ip", host, "--ip=127.0.1.2")
        flags += (SMALL_FILES, STEADY_LEADER, *tls_flags(self.folder, name), f"--kafka-external-port={FRONT_PORT}")
        flags += (f"--kafka-addresses-file={self.folder}/addresses",)
        node = self.start(Logd(LOGD, self.folder, name, *flags, host=host, ports=USUAL_PORTS))
        node.await_serving()
        return node

    def to_leader(self):
        return connections(self.follower, f"{self.leader.host}:8400")

    def write(self):
        web = http.client.HTTPSConnection(self.follower.host, 8080, timeout=NOTICED_WITHIN, context=self.tls)
        with contextlib.closing(web):
            web.request("POST", "/topics/log/records", json.dumps({"record": {"value": "a"}}))
            return web.getresponse().status

    def tunnel(self):
        plain = socket.create_connection((self.follower.host, FRONT_PORT), NOTICED_WITHIN)
        client = self.enterContext(self.tls.wrap_socket(plain, server_hostname=self.follower.host))
        self.ask(client)
        return client

    def ask(self, client):
        client.sendall(API_VERSIONS)
        self.read_answers(client, 1)

    def read_answers(self, client, count):
        with client.makefile("rb") as answers:
            for _ in range(count):
                (length,) = struct.unpack(">i", answers.read(4))
                self.assertEqual(len(answers.read(length)), length)

    def fill(self, client):
        """Sends requests until the unread answers have closed the tunnel's window. Returns their number."""
        count = 0
        while "persist" not in run("ss", "-Htno", "src", f"{self.leader.host}:8400"):
            client.sendall(API_VERSIONS * 100)
            count += 100
        return count

    def test_silent_calls_and_tunnels_end_while_idle_and_full_ones_stay(self):
        idle = self.tunnel()
        full = self.tunnel()
        unread = self.fill(full)
        sound = self.to_leader()
        self.assertEqual(self.write(), 200)
        silent = self.tunnel()
        silence(self.to_leader() - sound)

        self.assertEqual(self.write(), 503)
        self.assertEqual(self.write(), 200)
        self.assertEqual(silent.recv(1), b"")
        self.tunnel()
        await_line(self.follower, "forwarding")
        await_line(self.leader, "forwarding")
        self.read_answers(full, unread)
        self.ask(full)
        self.ask(idle)


class Pauses(Case):
    # Longer than a silent connection is kept, and than the check that follows.
    PAUSE_MILLISECONDS = 7000

    def longest_silence(self, program):
        program.check()
        sockets = run("ss", "-HOtnpi", "state", "established").splitlines()
        own = [line for line in sockets if f"pid={program.process.pid}," in line]
        return max((int(time) for line in own for time in re.findall(r"lastack:(\d+)", line)), default=0)

    def test_calls_that_cannot_be_repeated_wait_for_their_timeout(self):
        address = self.start(Logd(LOGD, self.folder, "n1", SMALL_FILES, "--bootstrap")).await_serving()["rpc"]
        options = ("--addr", address, f"--timeout={TIMEOUT}")
        run(LOGCTL, "topics", "create", "orders", *options)
        # The pause begins with the request, which has this word.
        rule = ("INPUT", "-p", "tcp", "-m", "string", "--algo", "bm", "--string", "paused", "-j", "DROP")
        run("iptables", "-w", "-A", *rule)
        commands = [("append", "--topic=orders", "paused"), ("cluster", "remove", "paused")]
        programs = [
            self.start(Program(self.folder / f"{words[0]}.log", LOGCTL, *words, *options)) for words in commands
        ]
        eventually(
            "the pause has lasted",
            lambda: all(self.longest_silence(program) > self.PAUSE_MILLISECONDS for program in programs),
            every=0.25,
        )
        run("iptables", "-w", "-D", *rule)
        append, removal = programs
        self.assertEqual(append.process.wait(TIMEOUT), 0, append.output())
        self.assertEqual(removal.process.wait(TIMEOUT), 1)
        self.assertIn("there is no member paused", removal.output())
        self.assertEqual(run(LOGCTL, "consume", "--topic=orders", *options), "paused\n")


class Services(Case):
    def start_service(self):
        """Returns the address of a server whose kernel accepts connections, and which never answers."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def start_node(self, name, *flags, **environment):
        return self.start(Logd(LOGD, self.folder, name, SMALL_FILES, *flags, environment=environment))

    def start_operator(self, address):
        config = {
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test"}}],
            "clusters": [{"name": "test", "cluster": {"server": f"http://{address}"}}],
        }
        (self.folder / "kubeconfig").write_text(json.dumps(config))
        command = [pathlib.Path(LOGD).with_name("proglog-operator"), "--ops-addr=127.0.0.1:0", "--log-format=json"]
        environment = {"KUBECONFIG": str(self.folder / "kubeconfig")}
        return self.start(Program(self.folder / "operator.log", *command, environment=environment))

    def test_each_is_logged_and_connects_again(self):
        store, collector, seed, api = (self.start_service() for _ in range(4))
        node = self.start_node(
            "n1",
            "--bootstrap",
            "--archive-url=s3://backups/a",
            AWS_ENDPOINT_URL=f"http://{store}",
            AWS_ACCESS_KEY_ID="tester",
            AWS_SECRET_ACCESS_KEY="sesame",
            OTEL_EXPORTER_OTLP_ENDPOINT=f"http://{collector}",
            OTEL_BSP_SCHEDULE_DELAY="100",
        )
        run(LOGCTL, "produce", "--addr", node.await_serving()["rpc"], input="traced\n")
        silenced = []

        def drop(purpose, program, address):
            ports = eventually(f"a connection for {purpose}", lambda: connections(program, address))
            silence(ports)
            silenced.append((purpose, program, address, ports))

        drop("traces", node, collector)
        drop("s3", node, store)
        drop("gossip", self.start_node("n2", f"--start-join-addrs={seed}"), seed)
        drop("kubernetes", self.start_operator(api), api)
        for purpose, program, address, ports in silenced:
            with self.subTest(purpose):
                await_line(program, purpose)
                self.await_other_connection(program, address, ports)

    def await_other_connection(self, program, address, ports):
        eventually("it connects again", lambda: connections(program, address) - ports, NOTICED_WITHIN)
