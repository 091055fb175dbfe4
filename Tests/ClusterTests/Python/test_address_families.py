"""Every listener binds a literal address of either family, whichever addresses the machine has besides loopback."""

import json
import os
import pathlib
import subprocess
import sys

import pytest

from cluster import SMALL_FILES, TIMEOUT, Logd, Program, eventually

IPV4, IPV6 = "192.0.2.1/24", "2001:db8::1/64"
NETWORKS = {"IPv4 only": [IPV4], "IPv6 only": [IPV6], "both": [IPV4, IPV6]}
# Each address to bind, with those that a client must then reach it at.
HOSTS = {"0.0.0.0": ["127.0.0.1"], "127.0.0.1": ["127.0.0.1"], "[::]": ["127.0.0.1", "::1"], "[::1]": ["::1"]}
# Each process has a network of its own, so no port is taken.
PORTS = dict(gossip=8401, rpc=8400, http=8080, ops=8402, kafka=9092)
# It answers the operator's discovery, and then starts the operator.
API_SERVER = """
import http.server, subprocess, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'{"groups": [], "metadata": {"resourceVersion": "1"}}')
server = http.server.HTTPServer(("127.0.0.1", 6443), Handler)
subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *sys.argv[1:]])
server.serve_forever()
"""

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")


def isolated(network):
    commands = ["ip link set lo up", "ip link add eth0 type veth peer name eth1"]
    commands += [f"ip address add {address} dev eth0" for address in NETWORKS[network]]
    return ["unshare", "--net", "sh", "-ec", "; ".join([*commands, 'exec "$@"']), "sh"]


def accepts(program, host, ports):
    program.check()
    script = f"import socket\nfor h in {HOSTS[host]}:\n for p in {list(ports)}: socket.create_connection((h, p), 10)"
    command = ["nsenter", "--net", "--target", str(program.process.pid), sys.executable, "-c", script]
    return subprocess.run(command, capture_output=True, timeout=TIMEOUT, check=False).returncode == 0


@pytest.mark.parametrize("network", NETWORKS)
@pytest.mark.parametrize("host", HOSTS)
def test_logd(network, host, tmp_path):
    own = "[::1]" if ":" in host else "127.0.0.1"
    flags = ["--bootstrap", "--allow-plaintext-on-network", SMALL_FILES]
    flags += [f"--advertise-{kind}-addr={own}:{PORTS[kind]}" for kind in ("rpc", "gossip")]
    node = Logd(os.environ["LOGD"], tmp_path, "n1", *flags, host=host, ports=PORTS, wrapper=isolated(network))
    node.start()
    try:
        node.await_serving()
        assert accepts(node, host, PORTS.values())
    finally:
        node.kill()


@pytest.mark.parametrize("network", NETWORKS)
def test_operator(network, tmp_path):
    kubeconfig = {
        "current-context": "test",
        "contexts": [dict(name="test", context=dict(cluster="test"))],
        "clusters": [dict(name="test", cluster=dict(server="http://127.0.0.1:6443"))],
    }
    (tmp_path / "kubeconfig").write_text(json.dumps(kubeconfig))
    command = [pathlib.Path(os.environ["LOGD"]).with_name("proglog-operator"), "--kubeconfig", tmp_path / "kubeconfig"]
    operator = Program(tmp_path / "operator.log", *isolated(network), sys.executable, "-c", API_SERVER, *command)
    operator.start()
    try:
        operator.await_output("GET /apis")
        eventually("the operator listens", lambda: accepts(operator, "[::]", [8081]))
    finally:
        operator.kill()
