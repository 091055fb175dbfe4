"""A node with TLS, rules, passwords and limits. The environment names its files, which these tests write while it runs."""

import asyncio
import http.client
import json
import os
import pathlib
import ssl
import struct
import unittest

import aiokafka
import grpc
import kafka
from confluent_kafka import KafkaException, Producer

import kafka_java
import kafka_programs
import kafka_wire
from kafka_support import BROKERS, HOSTS, TIMEOUT, eventually, logctl, run, settings, values, write

FOLDER = os.environ["CERTIFICATES"]
AUTHORITY = f"{FOLDER}/ca.pem"
ADMIN = ["--tls-ca-file", AUTHORITY, "--tls-cert-file", f"{FOLDER}/admin.pem", "--tls-key-file", f"{FOLDER}/admin-key.pem"]
MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]


def replace(variable, text):
    pathlib.Path(os.environ[variable] + ".new").write_text(text)
    os.replace(os.environ[variable] + ".new", os.environ[variable])


def login(mechanism="PLAIN", user="ann"):
    return dict(security_protocol="sasl_ssl", ssl_ca_location=AUTHORITY, sasl_mechanism=mechanism, sasl_username=user, sasl_password="sesame")


def connect(context=None):
    connection = kafka_wire.Connection(HOSTS[0])
    connection.file.close()
    connection.socket = (context or ssl.create_default_context(cafile=AUTHORITY)).wrap_socket(connection.socket, server_hostname=HOSTS[0])
    connection.file = connection.socket.makefile("rb")
    return connection


def log_in(user, password="sesame"):
    """None: it was refused."""
    connection = connect()
    connection.ask("SaslHandshake", 1, mechanism="PLAIN")
    error = connection.ask("SaslAuthenticate", 2, auth_bytes=f"\0{user}\0{password}".encode()).error_code
    assert error == 0 or (error == 58 and connection.frame() is None)
    return None if error else connection


def is_served(connection):
    connection.send("Metadata", 1, topics=None)
    return connection.frame() is not None


def setUpModule():
    run(os.environ["LOGCTL"], "certs", "issue", "--profile", "client", "--name", "ann", "--dir", FOLDER)
    for topic in ("mine", "slow"):
        logctl("topics", "create", topic, *ADMIN)
    replace("POLICY", "".join(f"p, ann, {topic}, {action}\n" for topic in ("mine", "slow", "brief") for action in ("produce", "consume", "admin"))
            + "p, ann, apart, consume-group\np, ann, apart, produce-transaction\np, ann, readable, consume-topic\n")
    replace("LOGD_LIMITS_FILE", "topics: {slow: {produce-rate: 1KiB}}")
    replace("LOGD_KAFKA_USERS_FILE", "users: {ann: sesame, bob: sesame, admin: sesame}")
    ann = eventually("the users are read", lambda: log_in("ann"))
    eventually("the rules are read", lambda: ann.ask("Metadata", 1, topics=None).topics)


class Security(unittest.TestCase):
    def test_every_client_logs_in_every_way(self):
        async def send(options):
            async with aiokafka.AIOKafkaProducer(**options) as producer:
                await producer.send_and_wait("mine", b"aiokafka")

        for mechanism in MECHANISMS:
            write("mine", ["confluent"], **login(mechanism))
            run("kcat", "-P", "-t", "mine", *(f"-X{name}={value}" for name, value in settings(**login(mechanism)).items()), input="kcat")
            options = dict(bootstrap_servers=BROKERS, security_protocol="SASL_SSL", sasl_mechanism=mechanism, sasl_plain_username="ann",
                           sasl_plain_password="sesame", ssl_context=ssl.create_default_context(cafile=AUTHORITY))
            producer = kafka.KafkaProducer(**options)
            producer.send("mine", b"kafka-python").get(TIMEOUT)
            producer.close()
            asyncio.run(send(options))
        found = values("mine", security_protocol="ssl", ssl_ca_location=AUTHORITY, ssl_certificate_location=f"{FOLDER}/ann.pem",
                       ssl_key_location=f"{FOLDER}/ann-key.pem")
        self.assertEqual(found, ["confluent", "kcat", "kafka-python", "aiokafka"] * 3)

    @unittest.skipUnless(os.environ.get("PROGLOG_LONG_TESTS"), "set PROGLOG_LONG_TESTS=1")
    def test_java_and_old_kafka_python_log_in(self):
        trust = ["ssl.truststore.type=PEM", f"ssl.truststore.location={AUTHORITY}"]
        both = pathlib.Path(FOLDER, "both.pem")
        both.write_text(pathlib.Path(FOLDER, "ann-key.pem").read_text() + pathlib.Path(FOLDER, "ann.pem").read_text())
        kafka_java.java_clients("brief", "security.protocol=SSL", "ssl.keystore.type=PEM", f"ssl.keystore.location={both}", *trust)
        for mechanism, module in [("PLAIN", "plain.PlainLoginModule"), ("SCRAM-SHA-512", "scram.ScramLoginModule")]:
            kafka_java.java_clients("brief", "security.protocol=SASL_SSL", f"sasl.mechanism={mechanism}", *trust,
                                    f'sasl.jaas.config=org.apache.kafka.common.security.{module} required username="ann" password="sesame";')
            kafka_programs.old_client("brief", security_protocol="SASL_SSL", sasl_mechanism=mechanism, sasl_plain_username="ann",
                                      sasl_plain_password="sesame", ssl_cafile=AUTHORITY)

    def test_old_clients_send_bare_tokens(self):
        for password, answer in [(b"wrong!", None), (b"sesame", b"")]:
            connection = connect()
            connection.ask("SaslHandshake", 0, mechanism="PLAIN")
            connection.socket.sendall(struct.pack(">i", 11) + b"\0ann\0" + password)
            self.assertEqual(connection.frame(), answer)
        self.assertTrue(is_served(connection))

    def test_nothing_is_served_before_a_login(self):
        self.assertIsNone(log_in("ann", "wrong") or log_in("nobody"))
        self.assertFalse(is_served(connect()))
        halfway = connect()
        self.assertEqual(halfway.ask("SaslHandshake", 1, mechanism="GSSAPI").mechanisms, MECHANISMS)
        halfway.ask("SaslHandshake", 1, mechanism="SCRAM-SHA-256")
        halfway.ask("SaslAuthenticate", 1, auth_bytes=b"n,,n=ann,r=x")
        self.assertFalse(is_served(halfway))

    def test_a_certificate_of_another_authority_is_refused(self):
        for command in (["init"], ["issue", "--profile", "client", "--name", "ann"]):
            run(os.environ["LOGCTL"], "certs", *command, "--dir", f"{FOLDER}/other")
        context = ssl.create_default_context(cafile=AUTHORITY)
        context.load_cert_chain(f"{FOLDER}/other/ann.pem", f"{FOLDER}/other/ann-key.pem")
        self.assertRaises((OSError, AssertionError), lambda: connect(context).ask("ApiVersions", 0))

    def test_a_removed_user_loses_open_connections(self):
        ann, bob = log_in("ann"), log_in("bob")
        replace("LOGD_KAFKA_USERS_FILE", "users: {ann: sesame, admin: sesame}")
        eventually("bob is shut out", lambda: not is_served(bob))
        self.assertTrue(is_served(ann))

    def test_rules_guard_topics_groups_and_transactions(self):
        ann = log_in("ann")
        self.assertEqual([topic.name for topic in ann.ask("Metadata", 1, topics=None).topics], ["mine", "slow"])
        self.assertEqual(log_in("admin").ask("Metadata", 1, topics=None).topics, [])
        refusals = {
            29: "Produce Fetch ListOffsets Metadata OffsetForLeaderEpoch CreateTopics DeleteTopics DeleteRecords CreatePartitions DescribeConfigs "
                "AlterConfigs IncrementalAlterConfigs DescribeProducers AddPartitionsToTxn",
            30: "JoinGroup SyncGroup Heartbeat LeaveGroup OffsetCommit OffsetFetch OffsetDelete DescribeGroups DeleteGroups AddOffsetsToTxn "
                "TxnOffsetCommit",
            53: "InitProducerId EndTxn DescribeTransactions"}
        newest = {api.api_key: api.max_version for api in ann.ask("ApiVersions", 0).api_keys}
        newest[kafka_wire.MESSAGES["FetchRequest"].API_KEY] = 12  # Later ones name topics by ID.
        special = {"DescribeGroups": {"groups": ["g"]}, "AddPartitionsToTxn": {"partitions": [0], "v3_and_below_transactional_id": "mine"}}
        for code, apis in refusals.items():
            for api in apis.split():
                response = ann.ask(api, newest[kafka_wire.MESSAGES[api + "Request"].API_KEY], name="orders", topic="orders", acks=1,
                                   resource_name="orders", resource_type=2, partition_indexes=[0], group_id="g", groups_names=["g"],
                                   transactional_id="t" if code == 53 else "mine", transactional_ids=["t"], **special.get(api, {}))
                self.assertIn(f"error_code={code}", repr(response))
        flags = [flag.replace("/admin", "/ann") for flag in ADMIN]
        for group, topic in [("g", "mine"), ("mine", "orders")]:
            self.assertRaisesRegex(AssertionError, "not permitted", logctl, "groups", "reset", group, "--topic", topic, "--to", "0", *flags)
        self.assertRaisesRegex(KafkaException, "TRANSACTIONAL_ID_AUTH", Producer(settings(transactional_id="t", **login())).init_transactions)

    def test_a_narrow_action_applies_to_one_kind_of_name(self):
        ann = log_in("ann")
        for name, is_group in [("apart", True), ("readable", False)]:
            self.assertEqual(ann.ask("DescribeGroups", 0, groups=[name]).groups[0].error_code, 0 if is_group else 30)
            self.assertEqual(ann.ask("Metadata", 1, name=name).topics[0].error_code, 29 if is_group else 3)
        logctl("topics", "create", "brief", *ADMIN)
        self.addCleanup(ann.ask, "DeleteTopics", 1, topic_names=["brief"])
        producer, errors = Producer(settings(transactional_id="apart", **login())), []
        producer.init_transactions()
        producer.begin_transaction()
        producer.produce("brief", b"narrow", on_delivery=lambda error, _: errors.append(error))
        producer.commit_transaction()
        self.assertEqual(errors, [None])
        flags = [flag.replace("/admin", "/ann") for flag in ADMIN]
        logctl("groups", "reset", "apart", "--topic", "mine", "--to", "0", *flags)
        self.assertIn("apart", logctl("groups", "list", *flags))
        self.assertIn("apart", repr(ann.ask("ListGroups", 0)))
        self.assertRaisesRegex(AssertionError, "ann not permitted to produce to apart", logctl, "produce", "--topic", "apart", "x", *flags)

    def test_a_revoked_certificate_is_refused_on_open_connections_of_every_protocol(self):
        run(os.environ["LOGCTL"], "certs", "issue", "--profile", "client", "--name", "gone", "--dir", FOLDER)
        context = ssl.create_default_context(cafile=AUTHORITY)
        context.load_cert_chain(f"{FOLDER}/gone.pem", f"{FOLDER}/gone-key.pem")
        credentials = grpc.ssl_channel_credentials(*(pathlib.Path(FOLDER, name).read_bytes() for name in ("ca.pem", "gone-key.pem", "gone.pem")))
        path = pathlib.Path(os.environ["POLICY"]).with_name("valid-certificates.yaml")
        web, broker = http.client.HTTPSConnection(HOSTS[0], 8080, context=context), connect(context)

        def status():
            web.request("POST", "/", '{"record":{"value":"eA=="}}')
            with web.getresponse() as response:
                response.read()
                return response.status

        with grpc.secure_channel(f"{HOSTS[0]}:8400", credentials) as channel:
            servers = channel.unary_unary("/log.v1.Log/GetServers")
            self.assertTrue(servers(b"") and is_served(broker) and status() == 403)
            path.with_suffix(".new").write_text("subjects: {gone: 2200-01-01T00:00:00Z}")
            path.with_suffix(".new").replace(path)
            eventually("the file is read", lambda: status() == 401)
            self.assertRaisesRegex(grpc.RpcError, "(?s)UNAUTHENTICATED.*the certificate of gone is revoked", servers, b"")
            self.assertFalse(is_served(broker))
        path.unlink()

    def test_the_id_of_a_foreign_topic_deletes_nothing(self):
        foreign = json.loads(logctl("topics", "describe", "orders", "--format", "json", *ADMIN))["id"]
        credentials = grpc.ssl_channel_credentials(*(pathlib.Path(FOLDER, name).read_bytes() for name in ("ca.pem", "ann-key.pem", "ann.pem")))
        with grpc.secure_channel(f"{HOSTS[0]}:8400", credentials) as channel:
            # Field 1 is the name, field 2 the id.
            channel.unary_unary("/proglog.admin.v1.Topics/DeleteTopic")(b"\x0a\x04mine\x12\x20" + foreign.encode())
        self.assertRegex(logctl("topics", "list", *ADMIN), "(?s)mine.*orders")

    def test_a_limit_is_told_as_throttle_time(self):
        eventually("it is throttled", lambda: log_in("ann").ask("Produce", 9, name="slow", acks=1, records=kafka_wire.batch("x" * 3000)).throttle_time_ms)


if __name__ == "__main__":
    unittest.main()
