"""A server for a row of doors.yaml, in a network of its own, and the connections of its callers."""

import base64
import contextlib
import ctypes
import functools
import http.client
import json
import os
import pathlib
import re
import socket
import ssl

import grpc

import rights_cases
import rights_support
from cluster import SMALL_FILES, TIMEOUT, Logd, Program, eventually, tls_flags
from kafka_wire import MESSAGES, Connection
from logins import FOLDER, KEY, LOGCTL, LOGD, run
from rights_support import ADMIN, DENIED

CLONE_NEWNET = 0x40000000
CLONE_NEWNS = 0x20000
HOST = "127.0.0.1"
STRANGER = "stranger"
# A page in a browser, whose name its owner has pointed at the server.
PAGE = "web page"
PASSWORD = "sesame"
CLOSED = "closed"
# HTTP's statuses by gRPC's names, as rights_cases.py has them.
STATUSES = {200: "OK", 401: "UNAUTHENTICATED", 403: DENIED}
# The exit status of logd for settings that it refuses.
INVALID_SETTINGS = 64


def isolate(names):
    """Moves this process to a network of its own, where the examples keep their ports and host names."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNET | CLONE_NEWNS) != 0:
        raise PermissionError("namespaces need root")
    # As in a container, there is one more address, which leads nowhere.
    links = [
        "link add eth0 type veth peer name eth1",
        "address add 192.0.2.1/32 dev eth0",
        "link set eth0 up",
        "link set lo up",
    ]
    run("ip", "-batch", "-", input="\n".join(links))
    run("mount", "--make-rprivate", "/")
    run("mount", "-t", "tmpfs", "none", FOLDER)
    for name, text in [("hosts", f"{HOST} localhost {' '.join(names)}\n"), ("resolv.conf", "")]:
        (FOLDER / name).write_text(text)
        run("mount", "--bind", FOLDER / name, f"/etc/{name}")


def issue(name, profile, *flags):
    run(LOGCTL, "certs", "issue", "--dir", FOLDER, "--profile", profile, "--name", name, *flags)
    return f"{name}.pem"


class Server(Logd):
    """It has the settings of its row, with all paths below FOLDER, and is a cluster by itself."""

    def __init__(self, start):
        self.settings = dict(start.settings)
        self.name = "n1"
        self.host = HOST
        self.has_tls = "server-tls-cert-file" in self.settings
        listeners = self.settings.get("kafka-listener", "")
        self.has_passwords = "kafka-users-file" in self.settings or "password" in listeners
        hosts = re.findall(r"\b((?:[a-z][\w-]*\.)*[a-z][\w-]*):\d", " ".join(self.settings.values()))
        isolate(hosts)
        run(LOGCTL, "certs", "init", "--dir", FOLDER)
        issue(self.name, "node", "--ip", HOST, *(f"--dns={host}" for host in set(hosts)))
        issue("admin", "admin")
        made = {
            "tls-ca-file": (FOLDER / "ca.pem").read_text(),
            "tls-cert-file": (FOLDER / f"{self.name}.pem").read_text(),
            "tls-key-file": (FOLDER / f"{self.name}-key.pem").read_text(),
            "keyring-file": json.dumps([base64.b64encode(os.urandom(32)).decode()]),
            "token-jwks": json.dumps({"keys": [KEY.jwk]}),
            "users-file": "users:\n",
        }
        files = dict(start.files)
        for name, path in self.settings.items():
            if name.endswith(("-file", "-jwks")):
                path = "/" + path.removeprefix("https://").lstrip("/")
                self.settings[name] = f"{FOLDER}{path}"
                files[path] = files.get(path) or next(text for end, text in made.items() if name.endswith(end))
                files[path] += f"  staff: {PASSWORD}\n" * name.endswith("users-file")
        for path, text in files.items():
            pathlib.Path(f"{FOLDER}{path}").parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path(f"{FOLDER}{path}").write_text(text)
        environment = {f"LOGD_{name.upper().replace('-', '_')}": value for name, value in self.settings.items()}
        flags = [
            SMALL_FILES,
            "--bootstrap",
            f"--node-name={self.name}",
            "--log-format=json",
            f"--data-dir={FOLDER}/data",
        ]
        Program.__init__(self, FOLDER / "log", LOGD, *flags, environment=environment)

    def begin(self):
        """False: it has refused its settings."""
        self.start()
        eventually("it serves", lambda: self.process.poll() or self.log_lines('"msg":"serving"'))
        if self.process.poll() == INVALID_SETTINGS:
            return False
        self.ports = {}
        self.await_serving()
        self.await_ready()
        return True

    def logctl(self, *arguments, **options):
        flags = tls_flags(FOLDER, "admin", [""]) if self.has_tls else []
        return run(LOGCTL, *arguments, f"--addr={HOST}:{self.ports['rpc']}", *flags, **options)

    def doors(self):
        """Its sockets, by their titles in the table. The log only tells which protocol to speak."""
        kinds = {}
        for line in self.log_lines('"msg":"serving'):
            for name, value in line.items():
                if name.endswith(("_addr", "_port")):
                    kind = "kafka" if "Kafka" in line["msg"] else name.removesuffix("_addr")
                    kinds[int(value.rpartition(":")[2])] = kind
        sockets = {}
        for line in run("ss", "-Hlntup").splitlines():
            if f"pid={self.process.pid}," in line:
                transport, *_, address = line.split()[:5]
                host, _, port = address.rpartition(":")
                sockets.setdefault(int(port), set()).add((transport, host in (HOST, "[::1]")))
        found = {}
        for port, bound in sorted(sockets.items()):
            kind = kinds.get(port, "unknown")
            traits = {
                "TLS": kind not in ("gossip", "unknown") and has_tls(port),
                "UDP too": any(transport == "udp" for transport, _ in bound),
                "loopback": all(is_loopback for _, is_loopback in bound),
            }
            found[", ".join([f"{port} {kind}", *filter(traits.get, traits)])] = kind, port
        return found


@functools.cache
def has_tls(port):
    with contextlib.suppress(OSError), socket.create_connection((HOST, port), TIMEOUT) as plain:
        context(ADMIN).wrap_socket(plain, server_hostname=HOST).close()
        return True
    return False


def context(user):
    return rights_support.tls(*rights_support.certificate(user))


class Clients:
    """Each user keeps one connection to each port, for as long as the server does."""

    def __init__(self, server):
        self.server = server
        self.connections = {}
        self.kafka_ports = [port for kind, port in server.doors().values() if kind == "kafka"]
        self.tokens = {}
        # rights_cases.py then sends its requests through these connections.
        rights_support.channel = functools.cache(self.channel)
        rights_support.authorization = self.authorization
        rights_cases.web = functools.partial(self.web, server.ports["http"])
        rights_cases.kafka = lambda _: self.administrator()

    def authorization(self, user):
        return {"authorization": f"Bearer {self.tokens[user]}"} if user in self.tokens else {}

    def channel(self, *files):
        address = f"{HOST}:{self.server.ports['rpc']}"
        if not self.server.has_tls:
            return grpc.insecure_channel(address)
        keys = [path.read_bytes() for path in (FOLDER / "ca.pem", *reversed(files))]
        return grpc.secure_channel(address, grpc.ssl_channel_credentials(*keys))

    def web(self, port, user, method, path, body=None):
        if (port, user) not in self.connections:
            secure = functools.partial(http.client.HTTPSConnection, context=context(user))
            self.connections[port, user] = (secure if has_tls(port) else http.client.HTTPConnection)(
                HOST, port, timeout=TIMEOUT
            )
        connection = self.connections[port, user]
        headers = self.authorization(user) | {"Content-Type": "application/json"}
        if user == PAGE:
            # As a browser sends them.
            headers |= {"Host": f"rebind.example.com:{port}", "Accept-Language": "en"}
            headers |= {} if method == "GET" else {"Origin": f"http://{headers['Host']}"}
        is_new = connection.sock is None
        try:
            connection.request(method, path, body and json.dumps(body), headers)
            response = connection.getresponse()
            return STATUSES.get(response.status, response.status), response.read().decode()
        except (ConnectionError, ssl.SSLError):
            connection.close()
            return (CLOSED, "") if is_new else self.web(port, user, method, path, body)

    def connect(self, port, user):
        connection = Connection(HOST, port)
        connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if has_tls(port):
            connection.file.close()
            connection.socket = context(user).wrap_socket(connection.socket, server_hostname=HOST)
            connection.file = connection.socket.makefile("rb")
        return connection

    def kafka(self, port, user):
        """A connection that is served, or None. A user tries its token, its certificate and its password."""

        def log_in(mechanism, secret):
            connection = self.connect(port, STRANGER)
            if ask(connection, "SaslHandshake", 1, mechanism=mechanism):
                ask(connection, "SaslAuthenticate", 1, auth_bytes=secret.encode())
            return connection

        if (port, user) not in self.connections:
            ways = [
                lambda: self.connect(port, user),
                lambda: log_in("PLAIN", f"\0{user.removesuffix('.pem')}\0{PASSWORD}"),
            ]
            if user in self.tokens:
                ways = [lambda: log_in("OAUTHBEARER", f"n,,\1auth=Bearer {self.tokens[user]}\1\1")]
            elif "kafka-users-file" in self.server.settings:
                ways.reverse()
            elif not self.server.has_passwords:
                ways.pop()
            served = (connection for way in ways if ask(connection := way(), "Metadata", 1, topics=[]))
            self.connections[port, user] = next(served, None)
        return self.connections[port, user]

    def administrator(self):
        """A connection to the first listener that shows an administrator the topics."""
        connections = filter(None, (self.kafka(port, ADMIN) for port in self.kafka_ports))
        return next(each for each in connections if each.ask("Metadata", 1, topics=None).topics)


def ask(connection, api, version, **given):
    """None: the connection is closed."""
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        connection.send(api, version, **given)
        if frame := connection.frame():
            kind = MESSAGES[api + "Response"]
            return kind.decode(frame[5 if kind.flexible_version_q(version) else 4 :], version=version)
    return None
