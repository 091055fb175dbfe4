"""Connections with TLS for kafka_rights_oracle.py, and answers reduced to who was served with what."""

import base64
import copy
import datetime
import hashlib
import hmac
import ipaddress
import os
import pathlib
import socket
import ssl

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from kafka_probe import RETRIABLE, Exchange, build, error_codes
from kafka_support import TIMEOUT, eventually
from kafka_wire import MESSAGES

FOLDER = pathlib.Path(os.environ["CERTIFICATES"])
CLIENT_HOST = "127.0.0.1"
# The error code for a connection that the server has closed.
CLOSED = "closed"
# An element of a list is called by the first of these that it has.
KEYS = ["name", "topic", "topic_name", "resource_name", "group_id", "transactional_id", "key", "user", "entity_name", "principal", "topic_id",
        "member_id", "partition_index", "partition_id", "index", "partition"]
# These lists describe the server, and rights do not change them.
IGNORED_LISTS = {"brokers", "api_keys", "supported_features", "finalized_features", "nodes", "node_endpoints", "current_voters", "observers",
                 "aborted_transactions"}
# Only whether these have any content is compared.
CONTENTS = {"records", "configs", "active_producers", "credential_infos", "values"}
# Likewise for numbers, which are negative when they are withheld.
NUMBERS = {"committed_offset", "offset", "start_offset", "end_offset", "high_watermark", "num_partitions", "total_bytes"}
OPERATIONS = dict(All=2, Read=3, Write=4, Create=5, Delete=6, Alter=7, Describe=8, ClusterAction=9, DescribeConfigs=10, AlterConfigs=11,
                  IdempotentWrite=12, TwoPhaseCommit=15)
OPERATION_NAMES = {code: name for name, code in OPERATIONS.items()}


def issue(name, subject, host=None):
    """Writes NAME.pem, a key and its certificate from the cluster's authority. `logctl certs` makes no subjects but a common name."""
    authority = x509.load_pem_x509_certificate((FOLDER / "ca.pem").read_bytes())
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.datetime.now(datetime.timezone.utc)
    builder = x509.CertificateBuilder(authority.subject, subject, key.public_key(), x509.random_serial_number(),
                                      now - datetime.timedelta(minutes=1), now + datetime.timedelta(days=1))
    usage = x509.ExtendedKeyUsageOID.SERVER_AUTH if host else x509.ExtendedKeyUsageOID.CLIENT_AUTH
    builder = builder.add_extension(x509.ExtendedKeyUsage([usage]), False)
    if host:
        builder = builder.add_extension(x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(host))]), False)
    certificate = builder.sign(serialization.load_pem_private_key((FOLDER / "ca-key.pem").read_bytes(), None), hashes.SHA256())
    pem = serialization.Encoding.PEM
    path = FOLDER / f"{name}.pem"
    path.write_bytes(key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()) + certificate.public_bytes(pem))
    return path


class Client(Exchange):
    """One connection for many requests. After the server has closed it, the next request opens another."""

    def __init__(self, address, versions, certificate=None, client_id="probe"):
        self.address, self.versions, self.client_id = address, versions, client_id
        self.context = ssl.create_default_context(cafile=FOLDER / "ca.pem")
        if certificate:
            key = FOLDER / f"{certificate}-key.pem"
            self.context.load_cert_chain(FOLDER / f"{certificate}.pem", key if key.exists() else None)
        self._connect()

    def _connect(self):
        plain = socket.create_connection(self.address, TIMEOUT, (CLIENT_HOST, 0))
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = self.context.wrap_socket(plain, server_hostname=self.address[0])
        self.file = self.socket.makefile("rb")

    def send(self, api, version=None, **given):
        if self.file.closed:
            self._connect()
        self.api, self.version = api, self.versions[api] if version is None else version
        self.socket.sendall(self.encode(api, self.version, **given))

    def encode(self, api, version, **given):
        kind = MESSAGES[api + "Request"]
        request = build(kind, kind._struct.fields, {"timeout_ms": 30_000, **given})
        request.API_VERSION = version
        request.with_header(client_id=self.client_id)
        return request.encode(header=True, framed=True)

    def ask(self, api, version=None, **given):
        """None: the server has closed the connection. Like a client, it asks again while the error says so."""
        def attempt():
            try:
                self.send(api, version, **given)
                answer = self.answer()
            except (ConnectionError, ssl.SSLEOFError, ssl.SSLZeroReturnError):
                answer = None
            if answer is None:
                self.file.close()
                self.socket.close()
            self.content = answer and answer.to_dict(json=False)
            return not error_codes(self.content) & RETRIABLE and [answer]

        return eventually(f"a final answer to {api}", attempt)[0]

    def must(self, api, version=None, **given):
        answer = self.ask(api, version, **given)
        assert answer and error_codes(self.content) <= {0}, f"{api} has failed: {answer}"
        return answer

    def log_in(self, user, password):
        """By SCRAM-SHA-256 (RFC 5802). The last answer has the outcome."""
        self.must("SaslHandshake", mechanism="SCRAM-SHA-256")
        first = f"n={user},r={os.urandom(12).hex()}"
        challenge = bytes(self.must("SaslAuthenticate", auth_bytes=f"n,,{first}".encode()).auth_bytes).decode()
        offered = dict(part.split("=", 1) for part in challenge.split(","))
        key = hmac.digest(hashlib.pbkdf2_hmac("sha256", password.encode(), base64.b64decode(offered["s"]), int(offered["i"])), b"Client Key", "sha256")
        last = f"c=biws,r={offered['r']}"
        signature = hmac.digest(hashlib.sha256(key).digest(), f"{first},{challenge},{last}".encode(), "sha256")
        proof = base64.b64encode(bytes(left ^ right for left, right in zip(key, signature))).decode()
        return self.ask("SaslAuthenticate", auth_bytes=f"{last},p={proof}".encode())


class Server:
    """Kafka or logd. `versions` has the oldest and the newest of each request. `lags`: changes are acknowledged before they apply, as in Kafka."""

    def __init__(self, address, login_address, versions, lags):
        self.address, self.login_address, self.lags = address, login_address, lags
        self.oldest, self.newest = ({api: pair[end] for api, pair in versions.items()} for end in (0, 1))
        self.admin = self.client("admin")
        self.broker = self.admin.must("Metadata", topics=[]).brokers[0].node_id

    def client(self, certificate, client_id="probe"):
        return Client(self.address, self.newest, certificate, client_id)

    def another(self):
        """The same server with an administrator's connection of its own, for another thread."""
        other = copy.copy(self)
        other.admin = self.client("admin")
        return other

    def settle(self):
        """Kafka applies changes in order, but two may become visible together before either is complete. So it takes two more."""
        if self.lags:
            for _ in range(2):
                rate, name = int.from_bytes(os.urandom(3), "big") + 1, os.urandom(8).hex()
                self.admin.must("AlterClientQuotas", entity_type="client-id", entity_name=name, key="producer_byte_rate", value=rate)
                eventually("Kafka applies a change", lambda: self.admin.must("DescribeClientQuotas", entity_type="client-id", match=name).entries)

    def create(self, name, partitions=1):
        created = self.admin.must("CreateTopics", name=name, num_partitions=partitions, replication_factor=1, assignments=[], configs=[])
        return created.topics[0].topic_id


def parts(content, ids, among=None, path=""):
    """The error code of each innermost part of an answer, by its path: {"/shop.a/0/records": 0, "/bank.a": 29}. A part that has failed is not
    opened. `ids` has the names of topics by their IDs; with `among`, the outermost named lists are reduced to these names."""
    if content is None:
        return {path: CLOSED}
    if code := content.get("error_code") or content.get("partition_error_code"):
        return {path: code}
    found = {}
    for field, value in content.items():
        if field in CONTENTS and value or field in NUMBERS and value is not None and value >= 0:
            found[f"{path}/{field}"] = 0
        elif field == "topic_config_error_code" and value:
            found[f"{path}/configs"] = value
        elif field.endswith("authorized_operations"):
            codes = [code for code in range(31) if value >> code & 1] if isinstance(value, int) else value or []
            found |= {f"{path}/may {OPERATION_NAMES[code]}": 0 for code in codes if code in OPERATION_NAMES}
        elif isinstance(value, list) and field not in IGNORED_LISTS | CONTENTS:
            for element in (element for element in value if isinstance(element, dict)):
                key = next((element[name] for name in KEYS if element.get(name) not in (None, "")), None)
                if key is None:
                    found |= parts(element, ids, among, path)
                elif among is None or key in among:
                    found |= parts(element, ids, None, f"{path}/{ids.get(key, key)}")
    return found or {path: 0}
