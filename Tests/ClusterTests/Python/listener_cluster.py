"""Clusters with several Kafka listeners, and a client that shows what it is told to, for test_listeners.py."""

import socket
import ssl
import subprocess

from cluster import SMALL_FILES, TIMEOUT, Logd, eventually, tls_flags
from kafka_cluster import STEADY_LEADER, count_voters
from kafka_probe import Exchange, build
from kafka_support import run
from kafka_wire import MESSAGES
from logins import MODEL
from programs import LOGCTL, LOGD

HOST = "127.0.0.1"
PASSWORD = "sesame"


def issue_certificates(folder):
    """`stranger/ann.pem` has the name of a user, but is from another authority."""
    for authority in folder, folder / "stranger":
        run(LOGCTL, "certs", "init", "--dir", authority)
        run(LOGCTL, "certs", "issue", "--dir", authority, "--name=ann", "--profile=client")
    run(LOGCTL, "certs", "issue", "--dir", folder, "--name=admin", "--profile=admin")
    for number in range(3):
        run(LOGCTL, "certs", "issue", "--dir", folder, f"--name=node-{number}", "--profile=node", f"--ip={HOST}")


class Client(Exchange):
    """One connection. With `folder`, it has TLS and trusts the authority there."""

    def __init__(self, port, folder=None, certificate=None):
        self.socket = socket.create_connection((HOST, port), TIMEOUT)
        if folder:
            context = ssl.create_default_context(cafile=folder / "ca.pem")
            if certificate:
                context.load_cert_chain(folder / f"{certificate}.pem", folder / f"{certificate}-key.pem")
            # A refused handshake then shows in the first answer, as any other closed connection does.
            self.socket = context.wrap_socket(self.socket, server_hostname=HOST, do_handshake_on_connect=False)
        self.file = self.socket.makefile("rb")

    def ask(self, api, version, **given):
        """Returns None if the server has closed the connection."""
        self.api = api
        self.version = version
        kind = MESSAGES[api + "Request"]
        request = build(kind, kind._struct.fields, {"timeout_ms": 30_000, **given})
        request.API_VERSION = version
        request.with_header(client_id="probe")
        try:
            self.socket.sendall(request.encode(header=True, framed=True))
            return self.answer()
        except (ConnectionError, ssl.SSLError):
            return None

    def log_in(self, password=PASSWORD):
        """Returns the error code of ann's login, or None if the server has closed the connection."""
        answer = self.ask("SaslHandshake", 1, mechanism="PLAIN")
        if answer and not answer.error_code:
            answer = self.ask("SaslAuthenticate", 2, auth_bytes=f"\0ann\0{password}".encode())
        return answer and answer.error_code


class Members:
    """Three nodes with TLS, rules and ann's password. node-0 leads at first."""

    def __init__(self, site, certificates, flags, programs=(LOGD,) * 3):
        """`flags` has a list for each node."""
        self.certificates = certificates
        files = {"acl-model-file": MODEL, "acl-policy-file": "", "kafka-users-file": f"users: {{ann: {PASSWORD}}}"}
        common = [STEADY_LEADER, SMALL_FILES, *(f"--{name}={site.file(name, text)}" for name, text in files.items())]
        self.nodes = []
        self.ports = []
        for number in range(3):
            name = f"node-{number}"
            start = f"--start-join-addrs={HOST}:{self.nodes[0].ports['gossip']}" if number else "--bootstrap"
            arguments = [start, *common, *tls_flags(certificates, name), *flags[number]]
            node = Logd(programs[number], site.folder, name, *arguments)
            self.nodes.append(node)
            site.callback(node.kill)
            node.start()
            node.await_serving()
            (line,) = node.log_lines("serving Kafka's clients")
            found = {name.removesuffix("_port"): int(port) for name, port in line.items() if name.endswith("_port")}
            self.ports.append({"default": node.ports["kafka"], **found})
        eventually("all vote", lambda: all(count_voters(node) == 3 for node in self.nodes), every=0.2)

    def logctl(self, *arguments, at=0):
        access = [f"--addr={HOST}:{self.nodes[at].ports['rpc']}", *tls_flags(self.certificates, "admin", [""])]
        result = subprocess.run([LOGCTL, *arguments, *access, "--timeout=60"], capture_output=True, text=True)
        assert result.returncode == 0, result.stderr
        return result.stdout
