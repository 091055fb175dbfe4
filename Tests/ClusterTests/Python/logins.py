"""Logins without a client certificate, against nodes and an issuer of tokens on loopback.

With PROGLOG_LONG_TESTS there are three nodes, and the cases that wait for long timers.
"""

import base64
import concurrent.futures
import http.client
import http.server
import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest

import confluent_kafka
import grpc
from confluent_kafka import admin
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa

import kafka_wire
from cluster import SMALL_FILES, Logd, tls_flags
from kafka_support import TIMEOUT, eventually, only, run
from programs import IS_LONG, LOGCTL, LOGD

# Benchmarks use this module too, without conftest.py.
os.environ.update(LOGCTL_CONFIG="/nonexistent", NO_PROXY="*", no_proxy="*")
TEMPORARY = tempfile.TemporaryDirectory()
FOLDER = pathlib.Path(TEMPORARY.name)
AUTHORITY = f"{FOLDER}/ca.pem"
ADMIN = ["--tls-cert-file", f"{FOLDER}/admin.pem", "--tls-key-file", f"{FOLDER}/admin-key.pem"]
MODEL = """[request_definition]
r = sub, obj, act
[policy_definition]
p = sub, obj, act
[policy_effect]
e = some(where (p.eft == allow))
[matchers]
m = r.sub == p.sub && r.obj == p.obj && r.act == p.act
"""
TOPICS = ["orders", "renewed", "followed", "quiet"]
NODES = []


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Key:
    def __init__(self, name):
        self.name, self.key = name, rsa.generate_private_key(65537, 2048)
        self.jwk = {"kty": "RSA", "kid": name, "e": "AQAB", "n": encode(self.key.public_key().public_numbers().n.to_bytes(256, "big"))}

    def token(self, seconds=900, **claims):
        claims = {"iss": "https://idp.test", "aud": "proglog", "sub": "ann", "exp": time.time() + seconds, **claims}
        signed = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": self.name}, claims))
        return f"{signed}.{encode(self.key.sign(signed.encode(), padding.PKCS1v15(), hashes.SHA256()))}"


KEY = Key("first")
# Seconds, of a token that a test outlives. A client must be able to start within them on a busy machine.
SHORT = 10


class Issuer(http.server.BaseHTTPRequestHandler):
    keys, padding = [KEY], ""

    def do_GET(self):
        if not self.headers.get("User-Agent", "").startswith("proglog/"):  # As a firewall would.
            self.send_error(403)
            return
        body = json.dumps({"keys": [key.jwk for key in self.keys], "padding": self.padding}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Node(Logd):
    """A running node with TLS and the rules in FOLDER."""

    def __init__(self, name, *flags, **options):
        run(LOGCTL, "certs", "issue", "--profile", "node", "--name", name, "--ip", "127.0.0.1", "--dir", FOLDER)
        super().__init__(LOGD, FOLDER, name, SMALL_FILES, "--acl-model-file", FOLDER / "model", "--acl-policy-file", FOLDER / "policy",
                         *tls_flags(FOLDER, name), *flags, **options)
        self.start()
        unittest.addModuleCleanup(self.kill)
        unittest.addModuleCleanup(self.stop)
        self.addresses = self.await_serving()

    def stop(self):
        self.process.terminate()
        assert self.process.wait(TIMEOUT) == 0, self.output()[-3000:]


def create_authority():
    """Several modules of tests use FOLDER and NODES in one process. Each calls this first, and so leaves both empty at its end."""
    def clear():
        NODES.clear()
        shutil.rmtree(FOLDER)
        FOLDER.mkdir(mode=0o700)

    unittest.addModuleCleanup(clear)
    run(LOGCTL, "certs", "init", "--dir", FOLDER)


def setUpModule():
    create_authority()
    run(LOGCTL, "certs", "issue", "--profile", "admin", "--name", "admin", "--dir", FOLDER)
    run(LOGCTL, "certs", "issue", "--profile", "node", "--name", "issuer", "--ip", "127.0.0.1", "--dir", FOLDER)
    (FOLDER / "model").write_text(MODEL)
    (FOLDER / "policy").write_text("".join(f"p, ann, {name}, {action}\n" for name in ["*", *TOPICS] for action in ("produce", "consume")))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(FOLDER / "issuer.pem", FOLDER / "issuer-key.pem")
    issuer = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Issuer)
    issuer.socket = context.wrap_socket(issuer.socket, server_side=True)
    issuer.handle_error = lambda *_: None  # A node hangs up on an answer that is too long.
    threading.Thread(target=issuer.serve_forever, daemon=True).start()
    unittest.addModuleCleanup(issuer.server_close)
    unittest.addModuleCleanup(issuer.shutdown)
    flags = ["--token-issuer=https://idp.test", "--token-audience=proglog", "--token-clock-skew=0s", f"--token-jwks-ca-file={AUTHORITY}",
             f"--token-jwks=https://127.0.0.1:{issuer.server_port}/keys"]
    NODES.append(Node("n1", "--bootstrap", *flags))
    for name in ("n2", "n3") if IS_LONG else ():
        NODES.append(Node(name, "--start-join-addrs", NODES[0].addresses["gossip"], "--io-threads=1", *flags))
    for topic in TOPICS:
        logctl("topics", "create", topic, *ADMIN)


def logctl_command(*arguments):
    return [LOGCTL, *arguments, "--addr", NODES[-1].addresses["rpc"], "--tls-ca-file", AUTHORITY, "--timeout", str(TIMEOUT // 2)]


def logctl(*arguments):
    return run(*logctl_command(*arguments))


def token_file(name, token):
    (FOLDER / f"{name}.new").write_text(token + "\n")
    return ["--token-file", str((FOLDER / f"{name}.new").replace(FOLDER / name))]


def web(token, path="/topics"):
    connection = http.client.HTTPSConnection(NODES[-1].addresses["http"], timeout=TIMEOUT, context=ssl.create_default_context(cafile=AUTHORITY))
    connection.request("GET", path, headers={"Connection": "close"} | ({"Authorization": f"Bearer {token}"} if token else {}))
    return connection.getresponse()


def status(token, path="/topics"):
    with web(token, path) as response:
        return response.status


def channel():
    return grpc.secure_channel(NODES[-1].addresses["rpc"], grpc.ssl_channel_credentials(pathlib.Path(AUTHORITY).read_bytes()))


def metadata(token):
    return [("authorization", f"Bearer {token}")] if token else []


def call(token, method="/log.v1.Log/GetServers"):
    """The code and the message of the status."""
    with channel() as connection:
        try:
            connection.unary_unary(method)(b"", metadata=metadata(token), timeout=TIMEOUT)
            return "OK"
        except grpc.RpcError as error:
            return f"{error.code().name}: {error.details()}"


def connect(node=None):
    connection = kafka_wire.Connection(*(node or NODES[-1]).addresses["kafka"].split(":"))
    connection.file.close()
    connection.socket = ssl.create_default_context(cafile=AUTHORITY).wrap_socket(connection.socket, server_hostname="127.0.0.1")
    connection.file = connection.socket.makefile("rb")
    return connection


def bearer(token):
    return f"n,,\1auth=Bearer {token}\1\1".encode()


def log_in(connection, token):
    assert connection.ask("SaslHandshake", 1, mechanism="OAUTHBEARER").error_code == 0
    return connection.ask("SaslAuthenticate", 2, auth_bytes=bearer(token))


def is_served(connection):
    connection.send("Metadata", 1, topics=None)
    return connection.frame() is not None


def librdkafka(errors, node=None, **more):
    return {"bootstrap.servers": (node or NODES[-1]).addresses["kafka"], "security.protocol": "sasl_ssl", "ssl.ca.location": AUTHORITY,
            "log_level": 0, "error_cb": errors.append, **{name.replace("_", "."): value for name, value in more.items()}}


def with_tokens(errors, seconds=900, issued=None, **claims):
    def issue(_):
        if issued is not None:
            issued.append(time.time())
        # librdkafka renews at 80 %, checks that once a second, and logs in again at 90 %: too close for a short token.
        return KEY.token(seconds, **claims), time.time() + seconds / 3

    return librdkafka(errors, sasl_mechanism="OAUTHBEARER") | {"oauth_cb": issue}


class Tokens(unittest.TestCase):
    def test_a_token_gets_the_rights_of_its_subject_on_every_port(self):
        errors = []
        # As large as those of providers that list a user's groups.
        producer = confluent_kafka.Producer(with_tokens(errors, groups="g" * 8000))
        producer.produce("orders", b"kafka", on_delivery=lambda error, _: error and errors.append(error))
        self.assertEqual((producer.flush(TIMEOUT), errors), (0, []))
        ann = token_file("ann", KEY.token(groups="g" * 8000))
        logctl("produce", "--topic", "orders", "grpc", *ann)
        self.assertEqual(logctl("consume", "--topic", "orders", *ann), "kafka\ngrpc\n")
        self.assertEqual(status(KEY.token(), "/topics/orders"), 200)

    def test_a_token_is_never_an_administrator_or_a_node(self):
        for name in ("admin", "n1"):
            token = KEY.token(sub=name)
            self.assertEqual(status(token, "/topics/orders"), 403)
            self.assertRegex(call(token, "/proglog.admin.v1.Admin/Join"), f"PERMISSION_DENIED: {name} not permitted")
            connection = connect()
            log_in(connection, token)
            self.assertEqual(connection.ask("Metadata", 1, topics=None).topics, [])

    def test_anonymous_callers_get_nothing(self):
        for path in ("/topics", "/openapi.yaml", "/nothing"):
            with web(None, path) as response:
                self.assertEqual((response.status, response.getheader("WWW-Authenticate")), (401, "Bearer"))
        for method in ("/log.v1.Log/GetServers", "/grpc.health.v1.Health/Check"):
            self.assertRegex(call(None, method), "UNAUTHENTICATED: send a token")
        self.assertFalse(is_served(connect()))

    def test_a_wrong_token_is_refused_with_the_reason(self):
        wrong = {"issuer": KEY.token(iss="https://other.test"), "audience": KEY.token(aud=["shop"]), "expired": KEY.token(-5),
                 "signature": Key("first").token(), "not a signed JWT": "opaque", "at most 12288": KEY.token(groups="g" * 9500)}
        for reason, token in wrong.items():
            self.assertRegex(call(token), f"UNAUTHENTICATED: .*{reason}")
            with web(token) as response:
                self.assertEqual((response.status, response.getheader("WWW-Authenticate")), (401, 'Bearer error="invalid_token"'))
                self.assertIn(reason, json.load(response)["error"])
            connection = connect()
            self.assertEqual(json.loads(log_in(connection, token).auth_bytes), {"status": "invalid_token"})
            answer = connection.ask("SaslAuthenticate", 2, auth_bytes=b"\1")
            self.assertEqual((answer.error_code, reason in answer.error_message, connection.frame()), (58, True, None))
            self.assertNotIn(token, NODES[-1].log.read_text())
        errors = []
        producer = confluent_kafka.Producer(with_tokens(errors, aud="shop"))
        eventually("librdkafka reports it", lambda: producer.poll(0.05) and "audience" in str(errors))
        self.assertRaisesRegex(AssertionError, "issuer", logctl, "topics", "list", *token_file("wrong", wrong["issuer"]))

    def test_a_connection_keeps_its_user(self):
        connection = connect()
        self.assertAlmostEqual(log_in(connection, KEY.token(900)).session_lifetime_ms, 900_000, delta=60_000)
        self.assertAlmostEqual(log_in(connection, KEY.token(9000)).session_lifetime_ms, 9_000_000, delta=60_000)
        self.assertTrue(is_served(connection))
        self.assertEqual((log_in(connection, KEY.token(sub="bob")).error_code, connection.frame()), (58, None))

    def test_what_waits_for_time_to_pass(self):
        """Side by side, since they only wait."""
        cases = [self.grpc_stream_ends, self.event_stream_ends, self.kafka_login_ends, self.librdkafka_logs_in_again,
                 self.logctl_continues_with_a_new_token, self.a_new_key_works_at_once_and_a_dropped_one_no_longer]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            for future in [pool.submit(case) for case in cases + [self.an_anonymous_connection_is_sent_away] * IS_LONG]:
                future.result()

    def grpc_stream_ends(self):
        with channel() as connection:
            grpc.channel_ready_future(connection).result(TIMEOUT)
            stream = connection.unary_stream("/log.v1.Log/ConsumeStream")(b"", metadata=metadata(KEY.token(SHORT)), timeout=TIMEOUT)
            self.assertRaisesRegex(grpc.RpcError, "(?s)UNAUTHENTICATED.*expired during the call", list, stream)

    def event_stream_ends(self):
        with web(KEY.token(SHORT), "/topics/quiet/events") as response:
            self.assertEqual(response.status, 200)
            self.assertIn("the token has expired", response.read().decode())

    def kafka_login_ends(self):
        lapsed, idle, token = connect(), connect(), KEY.token(SHORT)
        for connection in (lapsed, idle):
            self.assertTrue(0 < log_in(connection, token).session_lifetime_ms <= SHORT * 1000)
        began = time.monotonic()
        idle.ask("Fetch", 11, topic="quiet", min_bytes=1, max_wait_ms=100_000, max_bytes=1000, partition_max_bytes=1000)
        self.assertTrue(1 < time.monotonic() - began < SHORT + 25, "a Fetch waits until the token expires, and no longer")
        self.assertFalse(is_served(lapsed))
        self.assertEqual(log_in(idle, KEY.token()).error_code, 0)
        self.assertTrue(is_served(idle))

    def librdkafka_logs_in_again(self):
        errors, issued, sent, delivered = [], [], [], []
        producer = confluent_kafka.Producer(with_tokens(errors, SHORT, issued))

        def produce():
            sent.append(time.time())
            producer.produce("renewed", b"x", on_delivery=lambda error, _: errors.append(error) if error else delivered.append(time.time()))
            producer.flush(TIMEOUT)
            return len(delivered) < len(sent) or delivered[-1] > delivered[0] + SHORT + 1

        eventually("the first token is long gone", produce)
        # A client that is a second late loses its connection, and makes a new one.
        self.assertEqual([error for error in errors if error.name() not in ("_TRANSPORT", "_ALL_BROKERS_DOWN")], [])
        self.assertEqual(len(delivered), len(sent))
        self.assertGreater(len(issued), 1)

    def logctl_continues_with_a_new_token(self):
        began, flags = time.time(), token_file("renewed", KEY.token(SHORT))
        options = dict(stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        with (subprocess.Popen(logctl_command("consume", "--topic", "followed", "--follow", *flags), **options) as consumer,
              subprocess.Popen(logctl_command("produce", "--topic", "followed", *flags), **options) as producer):
            try:
                def passes(line):
                    print(line, file=producer.stdin, flush=True)
                    self.assertEqual(consumer.stdout.readline(), f"{line}\n")
                    return time.time() > began + SHORT + 1

                passes("first")
                token_file("renewed", KEY.token())
                eventually("the first token is long gone", lambda: passes(time.time()))
                producer.stdin.close()
                self.assertEqual(producer.wait(TIMEOUT), 0)
            finally:
                consumer.kill()
                producer.kill()

    def a_new_key_works_at_once_and_a_dropped_one_no_longer(self):
        old, new = Key("old"), Key("new")
        token = old.token()
        Issuer.keys = [KEY, old]
        self.assertEqual(call(token), "OK")
        Issuer.keys = [KEY, new]
        self.assertEqual(log_in(connect(), new.token()).auth_bytes, b"")
        if IS_LONG:
            self.assertEqual(status(token), 401)

    def an_anonymous_connection_is_sent_away(self):
        context = ssl.create_default_context(cafile=AUTHORITY)
        context.set_alpn_protocols(["h2"])
        with context.wrap_socket(socket.create_connection(NODES[0].addresses["rpc"].split(":"), 55), server_hostname="127.0.0.1") as peer:
            peer.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0")
            while peer.recv(1000):
                pass

    @unittest.skipUnless(IS_LONG, "set PROGLOG_LONG_TESTS=1")
    def test_while_the_issuer_fails_known_keys_stay_and_others_are_told_to_try_again(self):
        Issuer.padding = "x" * (256 << 10)
        self.addCleanup(setattr, Issuer, "padding", "")
        token, connection = Key("unseen").token(), connect()
        self.assertRegex(call(token), "UNAVAILABLE: .*try again")
        self.assertEqual(status(token), 503)
        connection.ask("SaslHandshake", 1, mechanism="OAUTHBEARER")
        connection.send("SaslAuthenticate", 2, auth_bytes=bearer(token))
        self.assertIsNone(connection.frame())
        self.assertEqual(call(KEY.token()), "OK")
        self.assertGreater(NODES[-1].metric("proglog_token_keys_failed_reloads_total"), 0)
        self.assertIn("the answer has more than 262144 bytes", NODES[-1].log.read_text())


class UsersInTheLog(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = Node("v3", "--bootstrap")
        cls.admin = admin.AdminClient(librdkafka([], cls.node, security_protocol="ssl", ssl_certificate_location=ADMIN[1], ssl_key_location=ADMIN[3]))
        only(cls.admin.create_topics([admin.NewTopic("orders", 1)]))

    @classmethod
    def tearDownClass(cls):
        del cls.admin

    def set_password(self, user, password, mechanism=admin.ScramMechanism.SCRAM_SHA_512):
        change = admin.UserScramCredentialUpsertion(user, admin.ScramCredentialInfo(mechanism, 8192), password.encode())
        only(self.admin.alter_user_scram_credentials([change]))

    def log_in(self, user, password):
        """None: it was refused."""
        connection = connect(self.node)
        connection.ask("SaslHandshake", 1, mechanism="PLAIN")
        error = connection.ask("SaslAuthenticate", 2, auth_bytes=f"\0{user}\0{password}".encode()).error_code
        self.assertIn(error, (0, 58))
        return None if error else connection

    def test_a_user_logs_in_every_way_without_a_certificate(self):
        for mechanism in (admin.ScramMechanism.SCRAM_SHA_256, admin.ScramMechanism.SCRAM_SHA_512):
            self.set_password("ann", "sesame", mechanism)
        for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
            errors = []
            producer = confluent_kafka.Producer(librdkafka(errors, self.node, sasl_mechanism=mechanism, sasl_username="ann", sasl_password="sesame"))
            producer.produce("orders", b"x", on_delivery=lambda error, _: error and errors.append(error))
            self.assertEqual((producer.flush(TIMEOUT), errors), (0, []))
        self.assertIsNone(self.log_in("ann", "wrong") or self.log_in("nobody", "sesame"))
        self.assertFalse(is_served(connect(self.node)))

    def test_a_new_password_keeps_open_connections_and_a_removal_ends_them(self):
        self.set_password("bob", "first")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            before = list(pool.map(self.log_in, ["bob"] * 8, ["first"] * 8))
        self.assertTrue(all(map(is_served, before)))
        self.set_password("bob", "second")
        self.assertTrue(all(map(is_served, before)))
        self.assertIsNone(self.log_in("bob", "first"))
        after = self.log_in("bob", "second")
        self.assertTrue(is_served(after))
        only(self.admin.alter_user_scram_credentials([admin.UserScramCredentialDeletion("bob", admin.ScramMechanism.SCRAM_SHA_512)]))
        self.assertFalse(any(map(is_served, before + [after])))
