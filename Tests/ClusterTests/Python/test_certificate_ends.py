"""Access ends with a certificate, also on open connections, and nobody notices the end of one that was renewed.

PROGLOG_EARLIER_RELEASE names the folder of an earlier logd, which the followers of the renewal then run."""

import concurrent.futures
import contextlib
import datetime
import http.client
import ipaddress
import json
import os
import signal
import socket
import ssl
import subprocess
import time

import confluent_kafka
import grpc
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID

import grpc_messages
from cluster import SMALL_FILES, TIMEOUT, Logd, await_answer, eventually, free_ports, tls_flags
from kafka_cluster import STEADY_LEADER, count_voters
from listener_cluster import HOST, Client
from logins import MODEL
from programs import LOGCTL, LOGD

FOLLOWER = os.path.join(os.environ.get("PROGLOG_EARLIER_RELEASE", os.path.dirname(LOGD)), "logd")
PEM = serialization.Encoding.PEM
# In seconds: how long a connection outlasts the trust in its certificate, and how late a busy machine may close it.
GRACE = 10
LATENESS = 5
# What a client sends to be served. It then ignores all requests to leave.
OPENINGS = [
    ("rpc", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"),
    ("http", b"GET /topics HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n"),
    ("http", b"GET /topics/log/events HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n"),
    ("registry", b"GET /subjects HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n"),
    ("kafka", b"\0\0\0\x0a\0\x12\0\0\0\0\0\1\0\0"),
]


class Site(contextlib.ExitStack):
    """Servers, and certificates that end at a given second."""

    def __init__(self, folder):
        super().__init__()
        self.folder = folder
        self.signers = {}
        self.issue("ca", "authority", by="ca")
        self.issue("root", "admin")
        (folder / "model").write_text(MODEL)
        (folder / "policy").write_text("p, ann, *, produce\np, ann, *, consume\n")

    def issue(self, file, profile, end=None, by="ca", name=None):
        key = ec.generate_private_key(ec.SECP256R1())
        subject = x509.Name.from_rfc4514_string(f"CN={name or file}")
        issuer, signer = self.signers.get(by, (subject, key))
        times = [datetime.datetime.fromtimestamp(at, datetime.UTC) for at in (time.time() - 60, end or 1 << 33)]
        builder = x509.CertificateBuilder(issuer, subject, key.public_key(), x509.random_serial_number(), *times)
        builder = builder.add_extension(x509.BasicConstraints(profile == "authority", None), critical=True)
        if profile == "authority":
            self.signers[file] = subject, key
        else:
            names = [x509.IPAddress(ipaddress.ip_address(HOST))]
            names += [x509.UniformResourceIdentifier(f"proglog:{profile}")] * (profile != "client")
            usages = [ExtendedKeyUsageOID.CLIENT_AUTH] + [ExtendedKeyUsageOID.SERVER_AUTH] * (profile == "node")
            for extension in x509.SubjectAlternativeName(names), x509.ExtendedKeyUsage(usages):
                builder = builder.add_extension(extension, critical=False)
        chain = builder.sign(signer, hashes.SHA256()).public_bytes(PEM)
        self.write(f"{file}.pem", chain + (b"" if by in ("ca", file) else self.read(f"{by}.pem")))
        private = key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        self.write(f"{file}-key.pem", private)

    def read(self, file):
        return (self.folder / file).read_bytes()

    def write(self, file, content):
        (self.folder / "new").write_bytes(content)
        (self.folder / "new").replace(self.folder / file)

    def start(self, name, *flags, program=LOGD):
        rules = [f"--acl-{file}-file={self.folder / file}" for file in ("model", "policy")]
        node = Logd(program, self.folder, name, SMALL_FILES, *rules, *tls_flags(self.folder, name), *flags)
        self.callback(node.kill)
        node.start()
        node.await_serving()
        return node

    def tls(self, file, context=None):
        context = context or ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.folder / "ca.pem")
        context.load_cert_chain(self.folder / f"{file}.pem", self.folder / f"{file}-key.pem")
        return context

    def open(self, port, context, opening, session=None):
        """Returns None if the server does not answer."""
        plain = self.enter_context(socket.create_connection((HOST, port), GRACE + 2 * LATENESS))
        with contextlib.suppress(ConnectionError, ssl.SSLError):
            link = self.enter_context(context.wrap_socket(plain, server_hostname=HOST, session=session))
            link.sendall(opening)
            answer = link.recv(4096)
            assert not answer.startswith(b"HTTP") or answer.startswith(b"HTTP/1.1 200"), answer
            return link if answer else None

    def channel(self, node, file):
        credentials = grpc.ssl_channel_credentials(*map(self.read, ["ca.pem", f"{file}-key.pem", f"{file}.pem"]))
        return self.enter_context(grpc.secure_channel(f"{HOST}:{node.ports['rpc']}", credentials))

    def web(self, node, context):
        link = http.client.HTTPSConnection(HOST, node.ports["http"], timeout=TIMEOUT, context=context)
        return self.enter_context(contextlib.closing(link))


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as made:
        yield made


def call(channel, path, **fields):
    try:
        channel.unary_unary(f"/{path}")(grpc_messages.encode_request(path, fields), timeout=TIMEOUT)
        return "OK"
    except grpc.RpcError as error:
        return error.code().name


def request(link, method, path, body=None):
    link.request(method, path, body and json.dumps(body))
    response = link.getresponse()
    response.read()
    return response.status


def time_of_closing(link, latest):
    with contextlib.suppress(ConnectionError, ssl.SSLError, TimeoutError):
        while link.recv(4096) and time.time() < latest:
            pass
    return time.time()


def test_open_connections_end_with_their_certificate(site):
    site.issue("n1", "node")
    site.issue("dropped", "authority", by="dropped")
    trusted = site.read("ca.pem")
    site.write("ca.pem", trusted + site.read("dropped.pem"))
    (registry,) = free_ports(1)
    node = site.start("n1", "--bootstrap", f"--registry-port={registry}", "--io-threads=1")
    node.await_ready()
    ports = {**node.ports, "registry": registry}

    end = int(time.time()) + 8
    site.issue("middle", "authority", end)
    expiring = [("client", "client", end, "ca"), ("admin", "admin", end, "ca"), ("node", "node", end, "ca")]
    expiring.append(("chain", "admin", None, "middle"))
    links = {}
    for file, profile, until, issuer in [*expiring, ("distrusted", "admin", None, "dropped")]:
        site.issue(file, profile, until, issuer, name="ann")
        links |= {(file, port, text): site.open(ports[port], site.tls(file), text) for port, text in OPENINGS}
    site.issue("stolen", "node")
    links["stolen", "http", ""] = site.open(ports["http"], site.tls("stolen"), OPENINGS[1][1])
    first = links["chain", *OPENINGS[1]]
    resumed = links["chain", "http", "resumed"] = site.open(ports["http"], first.context, OPENINGS[1][1], first.session)
    assert all(links.values()) and resumed.session_reused
    stream = site.channel(node, "admin").unary_stream("/log.v1.Log/ConsumeStream")(b"", timeout=TIMEOUT)

    site.issue("leaver", "admin")
    channel = site.channel(node, "leaver")
    web = site.web(node, site.tls("leaver"))
    kafka = Client(ports["kafka"], site.folder, "leaver")
    status = "proglog.admin.v1.Admin/GetStatus"
    assert call(channel, status) == "OK" and request(web, "GET", "/topics") == 200 and kafka.ask("ListGroups", 0)
    site.write("valid-certificates.yaml", b"subjects: {leaver: none, stolen: none, '*': none, ann: all}")
    site.write("ca.pem", trusted)
    node.process.send_signal(signal.SIGHUP)
    await_answer("the file is read", lambda: call(channel, status), "UNAUTHENTICATED", meanwhile=["OK"])
    withdrawn = time.time() + GRACE
    assert request(web, "GET", "/topics") == 401 and kafka.ask("ListGroups", 0) is None

    with concurrent.futures.ThreadPoolExecutor(len(links)) as threads:
        times = threads.map(lambda link: time_of_closing(link, withdrawn + LATENESS), links.values())
    for (file, port, text), closed in zip(links, times, strict=True):
        due = withdrawn if file in ("distrusted", "stolen") else end
        assert closed < due + LATENESS, (file, port, text)
        # The other protocols close a connection to have it replaced.
        assert closed > due - 2 or port in ("rpc", "kafka"), (file, port, text)
    assert stream.done() and stream.code() == grpc.StatusCode.UNAVAILABLE
    for file in "chain", "distrusted", "stolen":
        assert not site.open(ports["http"], site.tls(file), OPENINGS[1][1]), file
    assert call(site.channel(node, "root"), status) == "OK"


def test_renewed_certificates_cause_no_election_and_no_failed_request(site):
    # A cluster must be able to form before that.
    end = int(time.time()) + 16
    names = ["n1", "n2", "n3"]
    nodes = []
    (front,) = free_ports(1)
    for name in names:
        site.issue(name, "node", end)
        join = f"--start-join-addrs={HOST}:{nodes[0].ports['rpc']}" if nodes else "--bootstrap"
        listener = f"--kafka-listener=name=front,port={front if name == 'n2' else 0},one-address={HOST}:{front}"
        flags = [join, STEADY_LEADER, listener, f"--io-threads={int(name != 'n3')}"]
        nodes.append(site.start(name, *flags, program=FOLLOWER if nodes else LOGD))
    eventually("all vote", lambda: all(count_voters(node) == 3 for node in nodes), end - time.time())
    terms = [node.metric("proglog_raft_term") for node in nodes]
    site.issue("ann", "client", end)
    context = site.tls("ann")
    # A follower of 0.6.0 loses the calls that it is forwarding when its connection ends.
    callees = nodes if FOLLOWER == LOGD else nodes[:1]
    webs = [site.web(node, context) for node in callees]

    def logctl(*arguments):
        command = [LOGCTL, *arguments, *tls_flags(site.folder, "ann", [""]), f"--addr={HOST}:{nodes[0].ports['rpc']}"]
        process = site.enter_context(subprocess.Popen(command, stdin=-1, stdout=-1, text=True, bufsize=1))
        site.callback(process.kill)
        return process

    producer = logctl("produce")
    consumer = logctl("consume", "--follow")

    def through_logctl():
        value = f"logctl {time.time()}\n"
        producer.stdin.write(value)
        assert producer.stdout.readline() and any(line.endswith(value) for line in consumer.stdout)

    files = {"ca": "ca", "certificate": "root", "key": "root-key"}
    settings = {f"ssl.{kind}.location": f"{site.folder}/{file}.pem" for kind, file in files.items()}
    kafka = confluent_kafka.Producer({"bootstrap.servers": f"{HOST}:{front}", "security.protocol": "ssl", **settings})

    def through_tunnel():
        errors = []
        kafka.produce("log", b"x", on_delivery=lambda error, _: errors.append(error))
        kafka.flush(TIMEOUT)
        assert errors == [None]

    def through_http(web):
        assert request(web, "POST", "/", {"record": {"value": "eA=="}}) == 200
        assert request(web, "GET", "/offsets?time=2020-01-01T00:00:00Z") == 200

    def through_grpc(channel):
        assert call(channel, "log.v1.Log/Produce", record={"value": "eA=="}) == "OK"

    def repeat(step, *arguments):
        while time.time() < end + 1:
            step(*arguments)

    loads = [(through_logctl,), (through_tunnel,), *((through_http, web) for web in webs)]
    loads += [(through_grpc, site.channel(node, "root")) for node in callees]
    # Each load opens its connections with the first certificates.
    for step, *arguments in loads:
        step(*arguments)
    site.issue("ann", "client")
    site.tls("ann", context)
    for node in nodes:
        site.issue(node.name, "node", end + 6 if node.name == "n3" else None)
        node.process.send_signal(signal.SIGHUP)
    with concurrent.futures.ThreadPoolExecutor(len(loads)) as threads:
        for load in [threads.submit(repeat, *load) for load in loads]:
            load.result()
    assert [node.metric("proglog_raft_term") for node in nodes] == terms

    # Nobody renews the second certificate of n3.
    lanes = [
        f'proglog_peer_connections{{direction="{way}",lane="{lane}"}}'
        for lane in ("control", "data")
        for way in ("dialed", "accepted")
    ]
    eventually(
        "n3 is cut off",
        lambda: time.time() > end + 6 and [nodes[0].metric(lane) for lane in lanes] == [1] * 4,
        6 + LATENESS,
    )
    through_http(site.web(nodes[1], context))
    assert nodes[0].metric("proglog_raft_term") == terms[0]
