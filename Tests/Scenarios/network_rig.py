"""Servers in network namespaces. Their bridge and the clients are in a namespace that ends with this process."""

import contextlib
import json
import os
import pathlib
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from confluent_kafka.admin import AdminClient, NewTopic

from cluster import TIMEOUT, Logd, Program, eventually

VOTERS = 3
NETWORK = "192.0.2.0/24"
# It has the members, but not the clients.
MEMBERS = "192.0.2.0/29"
CLIENTS = "192.0.2.100"
PORTS = {"gossip": 8401, "rpc": 8400, "http": 8080, "ops": 8402, "kafka": 9092}
DELAY_SCRIPT = pathlib.Path(__file__).with_name("network_delay.py")
HANDSHAKES_A_HOST = 20
ISOLATED = "PROGLOG_NETWORK_IS_OWN"


class Host(NamedTuple):
    number: int

    @property
    def name(self) -> str:
        return f"node-{self.number}"

    @property
    def address(self) -> str:
        return f"192.0.2.{self.number + 1}"

    @property
    def enter(self) -> str:
        """The start of a command that runs on this host."""
        return f"ip netns exec {self.name}"


def run(command: str) -> str:
    return subprocess.run(command.split(), check=True, stdout=subprocess.PIPE, text=True).stdout


def isolate() -> None:
    """Starts this script again with a network and mounts of its own, so that it leaves nothing behind."""
    if os.geteuid() != 0:
        sys.exit("network namespaces need root")
    if ISOLATED not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", "--mount", *sys.orig_argv], {**os.environ, ISOLATED: "1"})
    run("mount -t tmpfs tmpfs /run")
    run("ip link set lo up")
    run("ip link add switch address 02:00:00:00:00:01 up type bridge")
    run(f"ip address add {CLIENTS}/24 dev switch")


def settings(**more: Any) -> dict[str, Any]:
    """Returns librdkafka's settings for the cluster."""
    servers = ",".join(f"{Host(number).address}:{PORTS['kafka']}" for number in range(VOTERS))
    chosen = {"bootstrap_servers": servers, **more}
    return {"log_level": 0, **{name.replace("_", "."): value for name, value in chosen.items()}}


def create(partitions: dict[str, int]) -> None:
    admin = AdminClient(settings())
    for future in admin.create_topics([NewTopic(name, count) for name, count in partitions.items()]).values():
        future.result(TIMEOUT)


def has_netem() -> bool:
    return subprocess.run("unshare --net tc qdisc add dev lo root netem".split(), capture_output=True).returncode == 0


@contextlib.contextmanager
def shape(enter: str, device: str, discipline: str) -> Iterator[None]:
    run(f"{enter} tc qdisc add dev {device} root {discipline}")
    try:
        yield
    finally:
        run(f"{enter} tc qdisc delete dev {device} root")


class Rig(contextlib.ExitStack):
    """The hosts and their links. A subclass starts the servers."""

    def connect(self, hosts: int, parent: str) -> None:
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(dir=parent)))
        self.hosts = [Host(number) for number in range(hosts)]
        for host in self.hosts:
            name = host.name
            hardware_address = f"02:00:00:00:01:{host.number:02x}"
            run(f"ip netns add {name}")
            self.callback(run, f"ip netns delete {name}")
            run(f"ip link add {name} up master switch type veth peer eth0 address {hardware_address} netns {name}")
            self.callback(run, f"ip link delete {name}")
            run(f"ip -n {name} address add {host.address}/24 dev eth0")
            run(f"ip -n {name} link set eth0 up")
            run(f"ip -n {name} link set lo up")

    @contextlib.contextmanager
    def limit(self, bytes_a_second: int) -> Iterator[None]:
        """Limits what each member sends."""
        with contextlib.ExitStack() as stack:
            for host in self.hosts:
                stack.enter_context(shape(host.enter, "eth0", f"tbf rate {bytes_a_second}bps burst 32kb latency 50ms"))
            yield

    @contextlib.contextmanager
    def delay_members(self, round_trip_milliseconds: int) -> Iterator[None]:
        """Delays the packets between the members."""
        with contextlib.ExitStack() as stack:
            for host in self.hosts:
                stack.enter_context(self.hold(host.enter, "eth0", MEMBERS, round_trip_milliseconds // 2))
            yield

    @contextlib.contextmanager
    def delay_all(self, round_trip_milliseconds: int) -> Iterator[None]:
        """Delays the clients' packets too."""
        milliseconds = round_trip_milliseconds // 2
        # What the bridge forwards from member to member does not pass the queue of its own device.
        senders = [("", "switch"), *((host.enter, "eth0") for host in self.hosts)]
        with contextlib.ExitStack() as stack:
            for enter, device in senders:
                if has_netem():
                    stack.enter_context(shape(enter, device, f"netem delay {milliseconds}ms"))
                else:
                    stack.enter_context(self.hold(enter, device, NETWORK, milliseconds))
            yield

    @contextlib.contextmanager
    def hold(self, enter: str, device: str, destination: str, milliseconds: int) -> Iterator[None]:
        """Delays what one host sends, without netem."""
        # While it waits for a processor, the delay grows.
        command = f"{enter} nice -n -20".split()
        program = Program(self.folder / "delay.log", *command, sys.executable, "-B", DELAY_SCRIPT, milliseconds)
        rule = f"OUTPUT -o {device} -d {destination} -j NFQUEUE --queue-num {milliseconds}"
        with contextlib.ExitStack() as stack:
            stack.callback(program.kill)
            program.start()
            program.await_output("bound")
            run(f"{enter} iptables -A {rule}")
            stack.callback(run, f"{enter} iptables -D {rule}")
            yield

    def round_trip_seconds(self) -> float:
        """Times TCP's handshake between the clients and the members, which the kernel answers without the server."""
        seconds = []
        for host in self.hosts * HANDSHAKES_A_HOST:
            with socket.socket() as probe:
                probe.settimeout(TIMEOUT)
                start = time.monotonic()
                probe.connect((host.address, PORTS["kafka"]))
                seconds.append(time.monotonic() - start)
        return statistics.median(seconds)

    def sent_bytes(self) -> list[int]:
        links = [json.loads(run(f"ip -j -s -n {host.name} link show eth0"))[0] for host in self.hosts]
        return [link["stats64"]["tx"]["bytes"] for link in links]

    def leader_changes(self) -> list[float]:
        """Returns how many each member has seen, or nothing if the system has no single leader."""
        return []


class ProgLogRig(Rig):
    def start(self, logd: str, parent: str, reading_members: int = 0) -> None:
        self.connect(VOTERS + reading_members, parent)
        self.logd = logd
        self.nodes: list[Logd] = []
        for host in self.hosts[:VOTERS]:
            self.start_node(host)
        self.await_metric("proglog_raft_voters", VOTERS)
        if reading_members:
            for host in self.hosts[VOTERS:]:
                self.start_node(host, "--reader")
            self.await_metric("proglog_raft_learners", reading_members)

    def start_node(self, host: Host, *flags: str) -> None:
        role = f"--start-join-addrs={self.hosts[0].address}:{PORTS['gossip']}" if host.number else "--bootstrap"
        node = Logd(
            self.logd,
            self.folder,
            host.name,
            role,
            "--allow-plaintext-on-network",
            *flags,
            host=host.address,
            ports=PORTS,
            wrapper=host.enter.split(),
        )
        self.callback(node.kill)
        node.start()
        node.await_serving()
        self.nodes.append(node)

    def await_metric(self, series: str, value: int) -> None:
        eventually(f"{series} is {value}", lambda: all(node.metric(series, 0) == value for node in self.nodes))

    def leader_changes(self) -> list[float]:
        return [node.metric("proglog_raft_leader_changes_total") for node in self.nodes]
