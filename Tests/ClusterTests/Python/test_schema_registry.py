"""The schema registry and topics that check records, with real processes.

KILLS is the number of leaders that die under racing writers: 2, or 100 with PROGLOG_LONG_TESTS.
"""

import base64
import concurrent.futures
import http.client
import itertools
import json
import os
import re
import struct
import subprocess
import threading
import time
import unittest.mock
import urllib.parse
import uuid

import confluent_kafka
import confluent_kafka.admin

import rights_support
import test_mishaps
from cluster import TIMEOUT, eventually
from kafka_support import logctl, new_topic, settings, unique, write
from programs import IS_LONG
from share_consumers import NODES, Case, leader
from small_disk import fill_nearly, small_disk

KILLS = int(os.environ.get("KILLS") or (100 if IS_LONG else 2))
PORT = "--registry-port=8081"
UNAVAILABLE = 50302


def exchange(connection, method, path, body=None, headers=None):
    """Returns the answer, or the code of the error."""
    try:
        connection.request(method, path, body and json.dumps(body), headers or {})
        response = connection.getresponse()
        answer = json.load(response)
    finally:
        connection.close()
    return answer if response.status == 200 else answer.get("error_code") or answer["error"]


def ask(node, *request, port=8081):
    return exchange(http.client.HTTPConnection(node.host, port, timeout=TIMEOUT), *request)


def stream_log(node, after=""):
    """Returns the status of a stream of the topic `log`, and the IDs of its events."""
    connection = http.client.HTTPConnection(node.host, 8080, timeout=TIMEOUT)
    connection.request(
        "GET", "/topics/log/events?follow=false", headers={"Last-Event-ID": after, "Connection": "close"}
    )
    response = connection.getresponse()
    return response.status, re.findall("id: (.*/.*)", response.read().decode())


def record(name="Order", **fields):
    fields = [dict(name=field, type=kind) for field, kind in fields.items()]
    return dict(schema=json.dumps(dict(type="record", name=name, fields=fields)))


def framed(number, payload):
    return struct.pack(">bi", 0, number) + payload


class Registry(Case):
    flags = (PORT,)

    def setUp(self):
        self.follower = next(node for node in NODES if node is not leader())

    def ask(self, *request):
        return ask(self.follower, *request)

    def register(self, subject, body):
        return self.ask("POST", f"/subjects/{urllib.parse.quote(subject, safe='')}/versions", body)

    def test_other_spellings_are_the_same_version(self):
        proto = 'syntax = "proto3"; import "google/protobuf/timestamp.proto"; message M { map<string, M> m = 1; }'
        for kind, first, second in [
            ("AVRO", '"int"', '{"type": "int"}'),
            ("AVRO", '{"type":"fixed","name":"a.F","size":1}', '{"type":"fixed","namespace":"a","name":"F","size":1}'),
            ("PROTOBUF", proto, proto.replace("; ", ";\n// A comment.\n").replace(" M>", " .M>")),
            ("JSON", '{"items":{"$ref":"#"}}', '{ "items": {"$ref": "#"} }'),
            ("JSON", '{"type":"number","default":0.00}', '{"default":0.0,"type":"number"}'),
        ]:
            subject = unique()
            known = self.register(subject, dict(schemaType=kind, schema=first))
            serialized = self.ask("GET", f"/schemas/guids/{known['guid']}?format=serialized")["schema"]
            for text in second, serialized:
                self.assertEqual(self.register(subject, dict(schemaType=kind, schema=text)), known)

    def test_a_json_schema_is_found_without_its_references(self):
        part, whole = unique(), unique()
        self.register(part, dict(schemaType="JSON", schema="{}"))
        body = dict(schemaType="JSON", schema='{"$ref": "part.json"}')
        known = self.register(whole, dict(body, references=[dict(name="part.json", subject=part, version=1)]))
        self.assertEqual(self.ask("POST", f"/subjects/{whole}", body), known)

    def test_each_level_compares_in_its_direction_and_as_far_back(self):
        subject = unique()
        self.ask("PUT", f"/config/{subject}", dict(compatibility="NONE"))
        for kind in "string", "long":
            self.register(subject, record(a=kind))
        for level, expected in dict(BACKWARD=["double"], FORWARD=["int"], FULL=[], BACKWARD_TRANSITIVE=[]).items():
            self.ask("PUT", f"/config/{subject}", dict(compatibility=level))
            path = f"/compatibility/subjects/{subject}/versions"
            passing = [kind for kind in ("int", "double") if self.ask("POST", path, record(a=kind))["is_compatible"]]
            self.assertEqual(passing, expected, level)
        self.assertEqual(self.register(subject, record(a="double")), 409)

    def test_a_version_goes_only_when_nothing_needs_it(self):
        first = self.register("part", record("Part"))["id"]
        whole = self.register(
            "whole", record(a="Part") | dict(references=[dict(name="Part", subject="part", version=1)])
        )
        self.assertEqual(self.ask("GET", "/subjects/part/versions/1/referencedby"), [whole["id"]])
        steps = [
            ("part", 42206),
            ("whole!", 40405),
            ("whole", [1]),
            ("whole", 40404),
            ("part", [1]),
            ("part!", 42206),
            ("whole!", [1]),
        ]
        for target, expected in steps:
            self.assertEqual(
                self.ask("DELETE", "/subjects/" + target.replace("!", "?permanent=true")), expected, target
            )
        for command, expected in [("hold --for=1h", 42205), ("resume", [1])]:
            logctl("cluster", *command.split())
            self.assertEqual(self.ask("DELETE", "/subjects/part?permanent=true"), expected)
        # A follower serves a known ID without asking the leader. Any other read makes it catch up.
        self.assertEqual(self.ask("GET", "/subjects/part/versions?deleted=true"), 40401)
        self.assertEqual(self.ask("GET", f"/schemas/ids/{first}"), 40403)
        self.assertGreater(self.register("part", record("Part"))["id"], whole["id"])

    def test_wrong_requests_are_refused_by_their_codes(self):
        taken = self.register(unique(), record(taken="int"))["id"]
        self.ask("PUT", "/mode/imported", dict(mode="IMPORT"))
        for subject, body, code in [
            (":.other:s", record(), 42208),
            ("s", record() | dict(ruleSet=dict(domainRules=[dict(name="encrypt")])), 422),
            ("s", record(a="Missing"), 42201),
            ("s", dict(schema="[" * 100_000), 42201),
            ("s", dict(schema=json.dumps(dict(type="int", doc="x" * (2 << 20)))), 42209),
            ("s", record() | dict(id=5000), 42205),
            *(("imported", record() | dict(id=number), 42201) for number in (0, 2**31)),
            ("imported", record() | dict(id=taken), 42205),
        ]:
            self.assertEqual(self.register(subject, body), code, str(body)[:80])

    def test_a_topic_checks_the_records_of_every_protocol(self):
        topic = new_topic()
        known = self.register(f"{topic}-value", record(paid="boolean"))
        good = framed(known["id"], b"\1")
        bad = framed(known["id"], b"\7")
        foreign = framed(self.register(unique(), record(other="boolean"))["id"], b"\1")

        def check(setting, accepted, refused):
            logctl("topics", "alter", topic, "--config", setting)
            write(topic, accepted + [None])
            for value, words in refused.items():
                for codec in "none", "zstd":
                    with self.assertRaisesRegex(confluent_kafka.KafkaException, "INVALID_RECORD"):
                        write(topic, [good] * 50 + [value, good], compression_type=codec, linger_ms=1000)
                records = [dict(value_base64=base64.b64encode(each).decode()) for each in (good, value)]
                part = dict(topic=topic, partition=0, records=records)
                for path, body in [
                    (f"/topics/{topic}/records", dict(records=records)),
                    ("/append", dict(partitions=[part])),
                ]:
                    self.assertRegex(ask(self.follower, "POST", path, body, port=8080), f"record 1 .*{words}")

        check("confluent.value.schema.validation=true", [good, bad], {b"text": "no schema", foreign: "no version"})
        check("proglog.schema.check=content", [good], {bad: "paid"})
        with self.assertRaisesRegex(Exception, "names no schema"):
            logctl("produce", "-t", topic, "text")
        errors = []
        producer = confluent_kafka.Producer(settings(), on_delivery=lambda error, _: errors.append(error))
        producer.produce(topic, b"\1", headers={"__value_schema_id": b"\1" + uuid.UUID(known["guid"]).bytes})
        producer.flush(TIMEOUT)
        self.assertEqual(errors, [None])
        producer.produce(topic, b"\1", headers=[("__value_schema_id", each[:5]) for each in (foreign, good)])
        producer.flush(TIMEOUT)
        self.assertEqual(errors[1].name(), "INVALID_RECORD")
        eventually("the log has a reason", lambda: leader().log_lines("refused a record that does not fit"))
        strategy = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
        self.register(f"{topic}-Order", record(paid="boolean"))
        check(f"confluent.value.subject.name.strategy={strategy}", [good], {foreign: "record name"})
        metric = f'proglog_schema_violations_total{{topic="{topic}"}}'
        before = leader().metric(metric)
        check("proglog.schema.action=count", [good, bad, foreign], {})
        self.assertEqual(leader().metric(metric), before + 2)

    def test_what_cannot_be_checked_is_refused_before_any_record(self):
        topic = new_topic()
        subject = f"{topic}-value"
        repeated = dict(schemaType="JSON", schema=json.dumps({"title": "Pair", "pattern": r"(a)\1", "maxLength": 2}))
        known = self.register(subject, repeated)
        refusal = f"version 1 of subject '{subject}'.*back reference"
        with self.assertRaisesRegex(Exception, refusal):
            logctl("topics", "alter", topic, "--config", "proglog.schema.check=content")
        self.ask("DELETE", f"/subjects/{subject}/versions/1")
        logctl("topics", "alter", topic, "--config", "proglog.schema.check=content")
        self.assertEqual(self.register(subject, repeated), 42201)
        # The hidden version's other demands are still checked.
        for value, expected in [(b'"b"', "places"), (b'"aaa"', "maxLength")]:
            body = dict(record=dict(value_base64=base64.b64encode(framed(known["id"], value)).decode()))
            self.assertIn(expected, ask(self.follower, "POST", f"/topics/{topic}", body, port=8080))

        strategy = "confluent.value.subject.name.strategy"
        by_record = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
        self.assertIn("id", self.register(f"{topic}-Pair", repeated))
        with self.assertRaisesRegex(Exception, f"subject '{topic}-Pair'"):
            logctl("topics", "alter", topic, "--config", f"{strategy}={by_record}")

        future = unique()
        self.register(f"{future}-value", repeated)
        admin = confluent_kafka.admin.AdminClient(settings())
        wanted = confluent_kafka.admin.NewTopic(future, 1, config={"proglog.schema.check": "content"})
        for only_checks in True, False:
            with self.assertRaisesRegex(confluent_kafka.KafkaException, "back reference"):
                admin.create_topics([wanted], validate_only=only_checks)[future].result(TIMEOUT)

    def test_the_annotations_of_other_programs_do_not_stop_a_check(self):
        topic = new_topic()
        logctl("topics", "alter", topic, "--config", "proglog.schema.check=content")
        schema = {"type": "string", "connect.index": 0, "confluent:tags": ["PII"], "javaType": "Name"}
        known = self.register(f"{topic}-value", dict(schemaType="JSON", schema=json.dumps(schema)))
        for value, expected in [(b'"Ada"', "places"), (b"7", "record 0 fails")]:
            body = dict(record=dict(value_base64=base64.b64encode(framed(known["id"], value)).decode()))
            self.assertIn(expected, ask(self.follower, "POST", f"/topics/{topic}", body, port=8080))

    def test_a_value_that_was_read_as_text_is_no_tombstone(self):
        path = f"/topics/{new_topic()}"
        ask(leader(), "POST", path, dict(record=dict(value_text="kept")), port=8080)
        self.assertEqual(ask(leader(), "GET", f"{path}/records", port=8080)["records"][0]["value_text"], "kept")


class Failover(Case):
    flags = (PORT,)

    def test_racing_writers_get_distinct_ids_and_one_winner(self):
        answered = []
        stop = threading.Event()

        def work(writer):
            nodes = itertools.cycle(NODES)

            def send(*request):
                return eventually(
                    "a member answers",
                    lambda: (answer := ask(next(nodes), *request)) not in (503, 50302) and answer,
                    tolerating=lambda error: isinstance(error, (OSError, http.client.HTTPException)),
                )

            for turn in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
                body = dict(schema=json.dumps(dict(type="fixed", name=f"F{turn}", size=writer + 1)))
                if (answer := send("POST", f"/subjects/race-{turn}/versions", body)) != 409:
                    answered.append((time.monotonic(), answer["id"], turn))
                    self.assertEqual(send("GET", f"/schemas/ids/{answer['id']}")["schema"], body["schema"])

        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(8))
        self.addCleanup(stop.set)
        writers = [pool.submit(work, number) for number in range(8)]
        for _ in range(KILLS):
            node = leader()
            node.kill()
            wanted = len(answered) + 3
            eventually("registrations go on", lambda wanted=wanted: len(answered) > wanted)
            node.start(self.join_flag())
            node.await_ready()
        stop.set()
        for writer in writers:
            writer.result()
        times, ids, turns = zip(*sorted(answered), strict=True)
        self.assertEqual((len(set(ids)), len(set(turns))), (len(answered), len(answered)))
        print(f"{len(answered)} schemas; longest pause {max(b - a for a, b in itertools.pairwise(times)):.1f} s")


class Mishaps(test_mishaps.Case):
    def test_a_survivor_serves_known_ids_and_after_a_recovery_gives_out_no_lost_one(self):
        first, second, survivor = self.form(PORT)
        kept = ask(first, "POST", "/subjects/kept/versions", record(kept="int"))["id"]
        logctl("queues", "create", "jobs", "--lock=1h")
        write("jobs", ["a"])
        [job] = ask(first, "POST", "/queues/jobs/receive?wait_milliseconds=20000", port=8080)["records"]
        self.assertEqual(ask(survivor, "GET", "/subjects"), ["kept"])
        _, [event] = stream_log(first)
        self.assertEqual(stream_log(survivor, event), (200, [event]))
        first.kill()
        second.kill()
        self.assertIn("schema", ask(survivor, "GET", f"/schemas/ids/{kept}"))
        self.assertEqual(ask(survivor, "GET", f"/schemas/ids/{kept + 1}"), 50302)
        recovery = [
            "cluster",
            "recover",
            f"--cluster-id={self.status(survivor)['cluster_id']}",
            f"--addr={survivor.host}:8400",
        ]
        eventually("it is recovered", lambda: self.attempt(*recovery).returncode == 0, every=0.5)
        self.assertGreater(ask(survivor, "POST", "/subjects/new/versions", record())["id"], 1_000_000)
        refusal = ask(survivor, "POST", "/queues/jobs/acknowledge", dict(receipt=job["receipt"]), port=8080)
        self.assertIn("the lock has ended", refusal)
        self.assertEqual(stream_log(survivor, event), (404, []))

    def test_a_full_disk_refuses_new_schemas_and_serves_known_ones(self):
        disk = self.enterContext(small_disk(64 << 20))
        node = self.add("a", PORT, *test_mishaps.SMALL_SEGMENTS, data=disk / "a")
        known = ask(node, "POST", "/subjects/old/versions", record("Old"))
        write(new_topic(), ["x" * 1000] * 200, batch_size=8000)
        fill_nearly(disk)
        self.await_problem(node, "no room")

        def register():
            return ask(node, "POST", "/subjects/new/versions", record("New"))

        self.assertEqual(register(), UNAVAILABLE)
        self.assertEqual(ask(node, "POST", "/subjects/old/versions", record("Old")), known)
        (disk / "filler").unlink()
        eventually("the node has space again", lambda: register() != UNAVAILABLE)
        self.assertEqual(register()["id"], known["id"] + 1)
        self.assertEqual(node.metric('proglog_schema_share_bytes{team="anonymous"}'), 32 << 20)

    def test_a_restore_has_the_schemas(self):
        node = self.add("a", PORT, *self.start_store())
        known = ask(node, "POST", "/subjects/s/versions", record())
        self.await_backup([node])
        _, [event] = stream_log(node)
        node.kill()
        result = self.attempt("restore", "s3://backups", f"--data-dir={self.folder}/restored")
        self.assertEqual(result.returncode, 0, result.stderr)
        test_mishaps.HOSTS.clear()
        restored = self.add("restored", PORT)
        self.assertEqual(ask(restored, "GET", "/subjects/s/versions/latest"), known)
        self.assertGreater(ask(restored, "POST", "/subjects/t/versions", record("T"))["id"], 1_000_000)
        self.assertEqual(stream_log(restored, event), (404, []), "the new cluster reuses the offsets")


class Rights(unittest.TestCase):
    def test_subjects_have_the_rights_of_their_topics_with_every_login(self):
        rights_support.start("--registry-port=0")
        address = re.search(r'"registry_addr":"(.*?)"', rights_support.node().output())[1]

        def send(user, *request, headers=None):
            context = rights_support.tls(*rights_support.certificate(user))
            connection = http.client.HTTPSConnection(address, timeout=TIMEOUT, context=context)
            return exchange(
                connection, *request, headers=rights_support.authorization(user) if headers is None else headers
            )

        def with_password(password):
            return send(
                "ann",
                "GET",
                "/subjects",
                headers=dict(Authorization="Basic " + base64.b64encode(b"ann:" + password).decode()),
            )

        admin = rights_support.ADMIN
        rights_support.add_acls(
            rights_support.acl("ann", "Write", "topic", "shop"), rights_support.acl("bob", "Read", "topic", "shop")
        )
        secret = send(admin, "POST", "/subjects/bank-value/versions", record("Account"))["id"]
        referring = record(a="Account") | dict(references=[dict(name="Account", subject="bank-value", version=1)])
        for request in [
            ("ann", "GET", f"/schemas/ids/{secret}"),
            ("ann", "GET", "/subjects/bank-value/versions/1"),
            ("ann", "POST", "/subjects/shop-value/versions", referring),
            ("bob", "POST", "/subjects/shop-value/versions", record()),
            ("ann", "DELETE", "/subjects/shop-value"),
            ("ann", "PUT", "/config", dict(compatibility="NONE")),
        ]:
            self.assertEqual(send(*request), 40301, request)
        self.assertIn("id", send("ann", "POST", "/subjects/shop-key/versions", record()))
        self.assertEqual(send("ann", "GET", "/subjects", headers={}), 401)
        for new, old in [(b"first-password", b"wrong"), (b"second-password", b"first-password")]:
            subprocess.run(rights_support.logctl_command(admin, "users", "set", "ann"), input=new, check=True)
            self.assertEqual([with_password(each) for each in (new, new, old)], [["shop-key"], ["shop-key"], 401])
        send(admin, "POST", "/subjects/shop-value/versions", referring)
        self.assertEqual(send("bob", "GET", "/subjects/bank-value/versions/1")["id"], secret)
