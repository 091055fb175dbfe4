"""Three nodes in network namespaces. Their bridge and the clients are in a namespace that ends with this process."""

import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
from typing import Any

from cluster import Logd, Program, eventually

HOSTS = ["192.0.2.1", "192.0.2.2", "192.0.2.3"]
# It has the members, but not the clients.
MEMBERS = "192.0.2.0/29"
CLIENTS = "192.0.2.100"
PORTS = {"gossip": 8401, "rpc": 8400, "http": 8080, "ops": 8402, "kafka": 9092}
DELAY_SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "Tests/ClusterTests/Python/delay_packets.py"
ISOLATED = "PROGLOG_NETWORK_IS_OWN"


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
    chosen = {"bootstrap_servers": ",".join(f"{host}:{PORTS['kafka']}" for host in HOSTS), **more}
    return {"log_level": 0, **{name.replace("_", "."): value for name, value in chosen.items()}}


class Rig(contextlib.ExitStack):
    def start(self, logd: str, parent: str, *flags: str) -> None:
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(dir=parent)))
        self.nodes: list[Logd] = []
        for number, host in enumerate(HOSTS):
            name = f"node-{number}"
            run(f"ip netns add {name}")
            self.callback(run, f"ip netns delete {name}")
            run(
                f"ip link add {name} up master switch type veth peer eth0 address 02:00:00:00:01:0{number} netns {name}"
            )
            self.callback(run, f"ip link delete {name}")
            run(f"ip -n {name} address add {host}/24 dev eth0")
            run(f"ip -n {name} link set eth0 up")
            run(f"ip -n {name} link set lo up")
            role = f"--start-join-addrs={HOSTS[0]}:{PORTS['gossip']}" if number else "--bootstrap"
            node = Logd(
                logd,
                self.folder,
                name,
                role,
                "--allow-plaintext-on-network",
                *flags,
                host=host,
                ports=PORTS,
                wrapper=["ip", "netns", "exec", name],
            )
            self.callback(node.kill)
            node.start()
            node.await_serving()
            self.nodes.append(node)
        eventually("all vote", lambda: all(node.metric("proglog_raft_voters") == len(HOSTS) for node in self.nodes))

    def limit(self, bytes_a_second: int) -> None:
        """Limits what each node sends."""
        for node in self.nodes:
            run(f"tc -n {node.name} qdisc add dev eth0 root tbf rate {bytes_a_second}bps burst 32kb latency 50ms")

    def delay(self, round_trip_milliseconds: int) -> None:
        """Delays the packets between the nodes."""
        queue = round_trip_milliseconds // 2
        for node in self.nodes:
            program = Program(
                self.folder / f"delay-{node.name}.log",
                "ip",
                "netns",
                "exec",
                node.name,
                sys.executable,
                DELAY_SCRIPT,
                queue,
            )
            self.callback(program.kill)
            program.start()
            program.await_output("bound")
            run(f"ip netns exec {node.name} iptables -A OUTPUT -d {MEMBERS} -j NFQUEUE --queue-num {queue}")

    def sent_bytes(self) -> list[int]:
        links = [json.loads(run(f"ip -j -s -n {node.name} link show eth0"))[0] for node in self.nodes]
        return [link["stats64"]["tx"]["bytes"] for link in links]
