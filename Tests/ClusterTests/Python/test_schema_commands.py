"""logctl and its console with the cluster's own schema registry. A second node is the outside registry."""

import base64
import json
import os
import pathlib
import shlex
import subprocess
import unittest
import urllib.request
import uuid

from cluster import TIMEOUT, Program, eventually, free_ports
from http_support import Server
from programs import LOGCTL, PROGRAMS

ORDER = {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}
NEWER = ORDER | {"fields": [*ORDER["fields"], {"name": "item", "type": "string", "default": ""}]}
BREAKING = ORDER | {"fields": [*ORDER["fields"], {"name": "price", "type": "int"}]}
PARCEL = {"type": "record", "name": "Parcel", "fields": [{"name": "order", "type": "Order"}]}
EVENTS = 'syntax = "proto3"; message Placed { int32 id = 1; } message Cancelled { int32 id = 1; }'
ENVIRONMENT = os.environ | {"LOGCTL_CONFIG": "/nonexistent"}


def encode(data):
    return base64.b64encode(data).decode()


def web(url, body=None, origin=None):
    headers = {"Content-Type": "application/json"} | ({"Origin": origin} if origin else {})
    request = urllib.request.Request(url, body and json.dumps(body).encode(), headers)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=TIMEOUT) as answer:
        return json.load(answer)


class Node(Server):
    def __init__(self, *flags):
        super().__init__(PROGRAMS, *flags)

    def words(self, command):
        return [LOGCTL, *shlex.split(command), f"--addr={self.addresses['rpc_addr']}", f"--timeout={TIMEOUT}"]

    def run(self, command, lines="", status=0):
        result = subprocess.run(
            self.words(command),
            input=lines,
            text=True,
            capture_output=True,
            cwd=self.folder.name,
            env=ENVIRONMENT,
            check=False,
        )
        assert result.returncode == status, result
        return result

    def refusal(self, command):
        return self.run(command, status=1).stderr

    def objects(self, command):
        return [json.loads(line) for line in self.run(f"{command} --format json").stdout.splitlines()]

    def save(self, name, schema, encoding="utf-8"):
        path = pathlib.Path(self.folder.name, name)
        path.parent.mkdir(exist_ok=True)
        path.write_text(schema if isinstance(schema, str) else json.dumps(schema), encoding)
        return name

    def register(self, subject, schema, flags="", file="schema.avsc"):
        return self.objects(f"schemas register {subject} {self.save(file, schema)} {flags}")[0]

    def settings(self, arguments=""):
        return [row["value"] for row in self.objects(f"schemas config {arguments}")]

    def topic(self, name, *records):
        self.run(f"topics create {name}")
        if records:
            self.run(f"produce -t {name} --input json", json.dumps(records))


class Commands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Node())

    def console(self):
        process = self.enterContext(
            subprocess.Popen(
                self.node.words("console --allow-changes"), stdout=subprocess.PIPE, text=True, env=ENVIRONMENT
            )
        )
        self.addCleanup(process.terminate)
        url = process.stdout.readline().strip()
        return lambda path, **fields: web(url + path, fields or None, origin=url.rsplit("/", 2)[0])

    def test_a_first_record_needs_no_address_and_raw_output_stays_raw(self):
        node = self.node
        node.topic("orders")
        node.save("order.avsc", f"// Saved on Windows.\r\n{json.dumps(ORDER)}", "utf-16")
        self.assertRegex(
            node.run("schemas register orders-value order.avsc").stdout, r"^orders-value: version 1, ID \d+\n$"
        )
        node.run("produce -t orders --value-as registry", '{"id": 7}')
        node.run("produce -t orders plain")
        self.assertEqual(node.run("consume -t orders").stdout, '{"id":7}\nplain\n')
        [saved] = node.objects("schemas get orders-value")
        self.assertEqual(node.logctl("consume", "-t", "orders", "--format=raw"), saved["id"].to_bytes(5) + b"\x0eplain")
        self.assertEqual(json.loads(node.run(f"schemas get --id {saved['id']}").stdout), ORDER)
        self.assertEqual(node.register("orders-value", saved, file="answer.json"), saved)
        self.assertIn("every value", node.refusal(f"schemas register mistake {node.save('record.json', {'item': 7})}"))

    def test_a_worker_decodes_jobs_and_keeps_them_while_the_registry_is_away(self):
        node = self.node
        node.topic("jobs")
        node.register("jobs-value", ORDER)
        node.run("produce -t jobs --value-as registry", '{"id": 7}')
        node.run("produce -t jobs --input json", json.dumps([{"value": "plain"}, {"value": "\0abcde"}]))
        node.run("queues create work --topic jobs --deliveries 1")
        work = node.words("queues work work --decode --until-empty")
        options = dict(stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=ENVIRONMENT)
        away = f"--registry=http://127.0.0.1:{free_ports(1)[0]}"
        with subprocess.Popen([*work, away, "--", "cat"], **options) as worker:
            complaint = worker.stderr.readline()
            worker.terminate()
        self.assertIn("jobs wait for their schemas", complaint)
        result = subprocess.run([*work, "--", "cat"], check=True, timeout=TIMEOUT, **options)
        self.assertIn(result.stdout, ['{"id":7}plain', 'plain{"id":7}'])
        self.assertIn("jobs/0@2, delivery 1: failed: its value cannot be decoded", result.stderr)

    def test_bytes_that_only_look_framed_are_printed_as_ever(self):
        node = self.node
        node.topic("binary", {"value": "\0abcde"})
        result = node.run("consume -t binary --format json")
        self.assertEqual((result.stderr, "value_error" in result.stdout), ("", False))
        self.assertIn("value_error", node.run("consume -t binary --value-as registry --format json", status=1).stdout)

    def test_the_level_decides_and_a_check_changes_nothing(self):
        node = self.node
        self.assertIn("first version", node.run(f"schemas check level {node.save('breaking.avsc', BREAKING)}").stdout)
        node.register("level", ORDER)
        self.assertIn("price", node.run("schemas check level breaking.avsc", status=1).stdout)
        self.assertIn("schemas config", node.refusal("schemas register level breaking.avsc"))
        self.assertEqual(node.settings("level --level forward"), ["FORWARD", "READWRITE"])
        node.run("schemas check level breaking.avsc")
        self.assertEqual(node.objects("schemas list level")[0]["versions"], [1])
        self.assertEqual(node.settings("level --level default --mode readonly"), ["BACKWARD", "READONLY"])

    def test_deleting_asks_and_hides_unless_it_is_permanent(self):
        node = self.node
        for schema in ORDER, NEWER:
            node.register("gone", schema)
        self.assertIn("--yes", node.refusal("schemas delete gone"))
        node.run("schemas delete gone 1 --yes")
        self.assertRegex(node.run("schemas list gone").stdout, r"\ngone +avro +\d+ +2 +1\n")
        self.assertEqual(json.loads(node.run("schemas get gone 1").stdout), ORDER)
        node.run("schemas delete gone --permanent --yes")
        self.assertEqual(node.objects("schemas list gone --hidden"), [])

    def test_protobuf_imports_are_registered_first(self):
        node = self.node
        node.save("shop/events.proto", EVENTS)
        text = """syntax = "proto3"; import "shop/events.proto"; import "google/protobuf/timestamp.proto";
            message Entry { Placed placed = 1; google.protobuf.Timestamp at = 2; }"""
        self.assertIn("--proto-path", node.refusal(f"schemas register entries {node.save('shop/entry.proto', text)}"))
        [entry] = node.objects("schemas register entries shop/entry.proto --proto-path .")
        self.assertEqual(
            entry["references"], [{"name": "shop/events.proto", "subject": "shop/events.proto", "version": 1}]
        )
        node.run("schemas check entries shop/entry.proto --proto-path .")

    def test_a_record_that_is_produced_again_keeps_its_message(self):
        node = self.node
        number = node.register("events-value", EVENTS, file="events.proto")["id"]
        node.topic("events")
        node.run("produce -t events --value-message Cancelled", '{"id":1}')
        line = node.run("consume -t events --format json").stdout
        for flags in (
            "--value-as registry",
            "--value-subject events-value",
            f"--value-schema events.proto --value-schema-id {number}",
        ):
            node.run(f"produce -t events --input json {flags}", line)
        encoding = {"own": {"id": number, "message": "Cancelled"}}
        self.console()("produce", topic="events", headers=[], value=encode(b'{"id":2}'), valueEncoding=encoding)
        self.assertEqual([record["value_type"] for record in node.objects("consume -t events")], ["Cancelled"] * 5)

    def test_a_header_names_the_schema_until_a_frame_does(self):
        node = self.node
        name = "__value_schema_id"
        guid = encode(b"\1" + uuid.UUID(node.register("headed-value", ORDER)["guid"]).bytes)
        node.topic("headed", {"value": "\x0e", "headers": [{"name": name, "value_base64": guid}]})
        edited = node.run("consume -t headed --format json").stdout.replace('"id":7', '"id":8')
        for flags in "--value-as registry", "--value-subject headed-value":
            node.run(f"produce -t headed --input json {flags}", edited)
        call = self.console()
        for encoding in {"own": {}}, {"subject": {"name": "headed-value"}}:
            call(
                "produce",
                topic="headed",
                headers=[{"name": name, "value": guid}],
                value=encode(b'{"id":9}'),
                valueEncoding=encoding,
            )
        found = [(record["value_json"]["id"], "headers" in record) for record in node.objects("consume -t headed")]
        self.assertEqual(found, [(7, True), (8, True), (8, False), (9, True), (9, False)])

    def test_the_console_reads_versions_and_makes_a_sample(self):
        for schema in ORDER, NEWER:
            self.node.register("a/b?c", schema)
        call = self.console()
        self.assertIn("a/b?c", call("subjects"))
        detail = call("subject", subject="a/b?c")
        self.assertEqual([json.loads(detail[side]["text"]) for side in ("base", "chosen")], [ORDER, NEWER])
        self.assertEqual(list(json.loads(call("sample", subject="a/b?c")["json"])), ["id", "item"])


class Import(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Node())
        [port] = free_ports(1)
        self.source = self.enterContext(Node(f"--registry-port={port}"))
        self.flag = f"--registry http://127.0.0.1:{port}"
        self.source.register("order", ORDER)

    def test_everything_is_kept_and_a_repetition_copies_only_what_is_new(self):
        self.source.register("order", NEWER)
        # This subject sorts before the one that it refers to.
        self.source.register("box", PARCEL, "--reference Order=order:1")
        for command in "delete box --yes", "delete order 1 --yes", "config order --level NONE", "config --level FULL":
            self.source.run(f"schemas {command}")
        self.assertIn("would copy 3 of 3", self.node.run(f"schemas import {self.flag} --dry-run").stdout)
        self.assertIn("copied 3 of 3", self.node.run(f"schemas import {self.flag}").stdout)
        for command in "list --hidden", "get box 1", "get order 1", "get order 2", "config", "config order":
            self.assertEqual(self.node.objects(f"schemas {command}"), self.source.objects(f"schemas {command}"))
        self.source.register("order", BREAKING)
        self.node.settings("--mode READONLY")
        self.assertIn("copied 1 of 4", self.node.run(f"schemas import {self.flag}").stdout)
        self.assertEqual(self.node.settings(), ["FULL", "READONLY"])

    def test_a_selection_brings_its_references_and_leaves_the_global_level(self):
        self.source.register("box", PARCEL, "--reference Order=order")
        self.source.register("other", NEWER)
        self.source.settings("--level FULL")
        self.assertIn("no subject", self.node.refusal(f"schemas import {self.flag} --subjects misspelt"))
        self.node.run(f"schemas import {self.flag} --subjects 'b.*'")
        self.assertEqual([row["subject"] for row in self.node.objects("schemas list")], ["box", "order"])
        self.assertEqual((self.node.settings()[0], self.node.settings("box")[0]), ("BACKWARD", "FULL"))

    def test_a_conflict_stops_it_and_the_mode_is_restored(self):
        self.node.register("early", NEWER)
        self.assertIn("stopped at version 1 of 'order', ID 1", self.node.refusal(f"schemas import {self.flag}"))
        self.assertEqual(self.node.settings(), ["BACKWARD", "READWRITE"])
        self.node.register("order", NEWER)
        self.assertIn("another schema here", self.node.refusal(f"schemas import {self.flag}"))

    def test_a_promotion_needs_the_schemas(self):
        self.source.topic("orders")
        self.source.run("produce -t orders --value-subject order", '{"id":7}')
        mirror = f"old --from {self.source.addresses['kafka_addr']} --topics orders"
        copier = Program(
            pathlib.Path(self.node.folder.name, "copier.log"),
            *self.node.words(f"mirror run {mirror} --ignore-schema-ids"),
            environment=ENVIRONMENT,
        )
        self.addCleanup(copier.kill)
        copier.start()
        eventually("the topic is here", lambda: "orders" in self.node.run("topics list").stdout)
        copier.stop()
        promote = f"mirror promote {mirror} --quiet-period 0 {self.flag}"
        self.assertIn("nothing was promoted: the cluster lacks 1 schema version", self.node.refusal(promote))
        self.node.run(f"schemas import {self.flag}")
        self.assertIn("with the same IDs", self.node.run(promote).stderr)
        self.assertEqual(self.node.run("consume -t orders").stdout, '{"id":7}\n')
