"""Compares logctl with Confluent's serializers, fastavro and Google's protobuf, in both directions.

usage: schema_comparison.py LOGD LOGCTL SEED ROUNDS
The schemas are in the built-in registry, and topics check the content of the serializers' records.
KARAPACE is a command that starts Karapace as the registry instead; topics then check nothing.
CONFLUENT_JARS is a folder with Confluent's Java serializers and their dependencies; without it, Java is left out.
"""

import base64
import collections
import contextlib
import datetime
import decimal
import importlib
import json
import os
import pathlib
import random
import shlex
import socket
import struct
import subprocess
import sys
import uuid

import confluent_kafka
import requests
import schema_generators as generate
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import json_format
from google.type import money_pb2
from http_support import TIMEOUT, Server, eventually

VERSIONS = 3
RECORDS = 12
KARAPACE = os.environ.get("KARAPACE")
# The default strategy asks for associations first, and does not understand Karapace's refusal.
SETTINGS = {"subject.name.strategy.type": "TOPIC"} if KARAPACE else {}
IN_HEADERS = {"schema.id.serializer": header_schema_id_serializer}
# `read` gives the reference's value for a record's bytes. `name` is the type that logctl should report.
Record = collections.namedtuple("Record", "data read name headers")


def serialized(topic, value, write, read, name):
    context = SerializationContext(topic, "value", [])
    return Record(write(value, context), lambda data: read(data, context), name, context.headers)


def same(ours, theirs):
    """Whether our JSON, with its fractions as Decimals, stands for the reference's value."""
    if isinstance(ours, dict) and len(ours) == 1 and not (isinstance(theirs, dict) and ours.keys() == theirs.keys()):
        return same(*ours.values(), theirs)  # A union that names its branch.
    match theirs:
        case dict():
            return ours.keys() == theirs.keys() and all(same(ours[name], theirs[name]) for name in theirs)
        case list():
            return len(ours) == len(theirs) and all(map(same, ours, theirs))
        case float():  # Libraries print 32 bits with different numbers of digits.
            return float(ours) == theirs or (len(ours.normalize().as_tuple().digits) <= 9 and struct.pack("f", ours) == struct.pack("f", theirs))
        case bytes():
            return base64.b64decode(ours) == theirs
        case datetime.date() | datetime.time():
            return type(theirs).fromisoformat(ours) == theirs
        case uuid.UUID():
            return ours == str(theirs)
    return ours == theirs and isinstance(ours, bool) == isinstance(theirs, bool)


@contextlib.contextmanager
def karapace(server):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    url = f"http://127.0.0.1:{port}"
    settings = {"KARAPACE_REGISTRY": "true", "HOST": "127.0.0.1", "ADVERTISED_HOSTNAME": "127.0.0.1", "PORT": str(port),
                "BOOTSTRAP_URI": server.addresses["kafka_addr"], "COMPATIBILITY": "NONE", "LOG_LEVEL": "ERROR"}
    process = subprocess.Popen(shlex.split(KARAPACE), env=os.environ | {f"KARAPACE_{name}": value for name, value in settings.items()})

    def writes():
        assert process.poll() is None, "Karapace has exited"
        with contextlib.suppress(requests.ConnectionError):
            return requests.post(f"{url}/subjects/ready/versions", json={"schema": '"int"'}, timeout=TIMEOUT).ok

    try:
        eventually("Karapace takes schemas", writes)
        yield url
    finally:
        process.kill()
        process.wait()


def built_in(server):
    [line] = eventually("the registry listens", lambda: server.log_lines('"registry_addr"'))
    server.await_ready()
    url = f"http://{line['registry_addr']}"
    # The generated versions of a subject are unrelated.
    requests.put(f"{url}/config", json={"compatibility": "NONE"}, timeout=TIMEOUT).raise_for_status()
    return url


class Comparison:
    def __init__(self, server, url, java):
        self.server = server
        self.url = url
        self.java = java
        self.client = SchemaRegistryClient({"url": url})
        # The writers' client has cached their schemas, and would never fetch them.
        self.reading_client = self.client if KARAPACE else SchemaRegistryClient({"url": url})
        self.producer = confluent_kafka.Producer({"bootstrap.servers": server.addresses["kafka_addr"], "log_level": 3})
        self.counts = collections.Counter()

    def reference(self, name, schema, kind, references=()):
        self.client.register_schema(name, Schema(schema if kind == "PROTOBUF" else json.dumps(schema), kind, list(references)))
        return SchemaReference(name, name, 1)

    def avro(self, topic, _, settings):
        base, make_base = generate.avro_record(generate.avro_leaves(), f"base.{next(generate.NAMES)}")
        shared, make_shared = generate.avro_record([(base["name"], make_base)], f"shared.{next(generate.NAMES)}")
        reference = self.reference(shared["name"], shared, "AVRO", [self.reference(base["name"], base, "AVRO")])
        types = [generate.avro_type(kind) for kind in ["array", "map", "record"] + ["union"] * 6]
        types += [(shared["name"], make_shared), (["null", "Order"], lambda: ("shop.Order", make()) if random.random() < 0.2 else None)]
        schema, make = generate.avro_record(types, "shop.Order")
        write = AvroSerializer(self.client, Schema(json.dumps(schema), "AVRO", [reference]), conf=settings)
        read = AvroDeserializer(self.reading_client, conf=SETTINGS)
        records = [serialized(topic, make(), write, read, "shop.Order") for _ in range(RECORDS)]
        write = AvroSerializer(self.client, '"bytes"', conf=settings)
        return records + [serialized(topic, random.randbytes(8), write, read, None)]

    def protobuf(self, topic, version, settings):
        package = next(generate.NAMES).lower()
        folder = pathlib.Path(self.server.folder.name)
        (folder / package).mkdir()
        files = generate.proto_files(package, "proto3" if version else "proto2")
        for name, text in files.items():
            (folder / name).write_text(text)
        subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I.", f"-I{pathlib.Path(money_pb2.__file__).parents[2]}", "--python_out=.",
                        "--include_imports", f"-o{package}/order.desc", *files], cwd=folder, check=True)
        importlib.invalidate_caches()
        module = importlib.import_module(f"{package}.order_pb2")
        packed = importlib.import_module(f"{package}.base_pb2").Base
        client = self.client
        text_id = None
        # The serializer registers a descriptor, which Karapace can store for proto3 only. People also register text.
        if version == 1 or (version == 0 and settings != IN_HEADERS):
            references = []
            for name, text in files.items():
                schema = Schema(text, "PROTOBUF", references)
                references = [self.reference(name, text, "PROTOBUF", references)]
            if KARAPACE:
                # Python's client cannot read Karapace's references, so it serializes on its own, and the ID is put in afterwards.
                client = SchemaRegistryClient.new_client({"url": "mock://"})
                text_id = self.client.get_latest_version(references[0].subject).schema_id
            else:
                # The serializer then has to find the text by its descriptor.
                client.register_schema(f"{topic}-value", schema)
                settings = settings | {"auto.register.schemas": False}
        records = []
        for kind, count in (module.Order, RECORDS), (module.Other, 2), (module.Order.Line, 2):
            def read(data, context, reader=ProtobufDeserializer(kind, SETTINGS, None if KARAPACE else self.reading_client)):
                return json_format.MessageToDict(reader(data, context), always_print_fields_with_no_presence=True, preserving_proto_field_name=True)

            write = ProtobufSerializer(kind, client, settings)
            records += [serialized(topic, generate.fill(kind(), packed), write, read, kind.DESCRIPTOR.full_name) for _ in range(count)]
        if text_id:
            records = [record._replace(data=text_id.to_bytes(5) + record.data[5:]) for record in records]
        if records[0].headers:
            return records
        self.publish(package, records, is_checked=False)
        for ending in "proto", "desc":
            self.decode(f"Protobuf, by a .{ending} file", package, records, "--value-schema", folder / package / f"order.{ending}", "--proto-path", folder)
        return records

    def json(self, topic, version, settings):
        schema = {"title": "Order", "type": "object", "properties": {f"id{version}": {"type": "integer"}, "tags": {"$ref": "#/definitions/tags"}},
                  "definitions": {"tags": {"type": "array", "items": {"type": ["string", "null", "boolean"]}}}}
        references = []
        # Karapace has no references between JSON schemas.
        if version and not KARAPACE:
            references = [self.reference(f"{next(generate.NAMES)}.json", schema.pop("definitions")["tags"], "JSON")]
            schema["properties"]["tags"] = {"$ref": references[0].name}
        write = JSONSerializer(Schema(json.dumps(schema), "JSON", references), self.client, conf=settings)
        read = JSONDeserializer(None, schema_registry_client=self.reading_client, conf=SETTINGS)
        values = [{f"id{version}": generate.integer(64), "tags": [generate.text(), None, True], "share": random.random()} for _ in range(RECORDS)]
        return [serialized(topic, value, write, read, "Order") for value in values]

    def refusals(self, topic, records):
        errors = []
        for record in records:
            self.producer.produce(topic, record.data, headers=record.headers, on_delivery=lambda error, _: errors.append(error))
        assert self.producer.flush(TIMEOUT) == 0
        return [error.name() for error in errors if error]

    def publish(self, topic, records, is_checked=not KARAPACE):
        self.server.logctl("topics", "create", topic, "--partitions", "1", *["--config", "proglog.schema.check=content"] * is_checked)
        # Otherwise the producer may wait a second before it looks for the topic.
        self.producer.list_topics(topic, TIMEOUT)
        assert not (errors := self.refusals(topic, records)), (errors, self.server.output()[-2000:])
        if is_checked:
            # A topic that checks nothing would have accepted them too.
            longest = max(records, key=lambda record: len(record.data))
            assert self.refusals(topic, [longest._replace(data=longest.data[:-1])]) == ["INVALID_RECORD"]

    def decode(self, what, topic, records, *flags):
        lines = self.server.logctl("consume", "--topic", topic, "--format", "json", *flags).splitlines()
        for line, record in zip(lines, records, strict=True):
            ours = json.loads(line, parse_float=decimal.Decimal)
            assert "value_json" in ours and ours.get("value_type") == record.name, (what, ours.get("value_error"), ours.get("value_type"), record.name)
            # Python's deserializers want more bytes than a prefix has, even if the ID is in a header.
            if record.headers and len(record.data) <= 5:
                continue
            assert same(ours["value_json"], record.read(record.data)), (what, ours["value_json"], record.read(record.data))
            self.counts[what] += 1

    def encode(self, topic, records):
        """Produces the records from their JSON alone, so that logctl cannot copy their bytes."""
        values = self.server.logctl("consume", "--topic", topic, "--registry", self.url).splitlines()
        lines = [b'{"value_json":%s,"value_schema_id":%d,"value_type":%s}\n' % (value, int.from_bytes(record.data[1:5]), json.dumps(record.name).encode())
                 for value, record in zip(values, records, strict=True)]
        self.server.logctl("produce", "--topic", topic, "--registry", self.url, "--input", "json", input=b"".join(lines))
        stored = map(json.loads, self.server.logctl("consume", "--topic", topic, "--format", "json").splitlines()[len(records):])
        return [base64.b64decode(line["value_base64"]) if "value_base64" in line else line["value"].encode() for line in stored]

    def unchanged(self, what, records, copies):
        for record, data in zip(records, copies, strict=True):
            assert record.read(data) == record.read(record.data), (what, record.read(data), record.read(record.data))
        self.counts[what] += len(records)
        return [record._replace(data=data) for record, data in zip(records, copies)]

    def relay(self, kind, topic, record):
        print(kind, topic, record.data.hex(), file=self.java.stdin, flush=True)
        line = self.java.stdout.readline()
        assert line, "Java has failed"
        return bytes.fromhex(line)

    def write(self, what, make, settings):
        topic = next(generate.NAMES)
        records = [record for version in range(VERSIONS) for record in make(topic, version, settings)]
        random.shuffle(records)
        self.publish(topic, records)
        self.decode(what, topic, records, "--registry", self.url)
        return topic, records

    def run(self, kind, make):
        # A header names its schema by a GUID, which Karapace lacks.
        if not KARAPACE:
            self.write(f"{kind}, Python to logctl with IDs in headers", make, IN_HEADERS)
        topic, records = self.write(f"{kind}, Python to logctl", make, SETTINGS)
        records = self.unchanged(f"{kind}, logctl to Python", records, self.encode(topic, records))
        if self.java and kind != "JSON":
            topic += "-java"
            records = self.unchanged(f"{kind}, logctl to Java", records, [self.relay(kind, topic, record) for record in records])
            self.publish(topic, records)
            self.decode(f"{kind}, Java to logctl", topic, records, "--registry", self.url)


def main(logd, logctl, seed, rounds):
    random.seed(int(seed))
    with Server((logd, logctl), *[] if KARAPACE else ["--registry-port=0"]) as server, contextlib.ExitStack() as stack:
        sys.path.append(server.folder.name)
        url = stack.enter_context(karapace(server)) if KARAPACE else built_in(server)
        java = None
        if jars := os.environ.get("CONFLUENT_JARS"):
            source = pathlib.Path(__file__).parents[1] / "KafkaPrograms/SchemaRelay.java"
            java = stack.enter_context(subprocess.Popen(
                ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}/*", source, url], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        comparison = Comparison(server, url, java)
        for _ in range(int(rounds)):
            for kind, make in ("Avro", comparison.avro), ("Protobuf", comparison.protobuf), ("JSON", comparison.json):
                comparison.run(kind, make)
        for what, count in comparison.counts.items():
            print(f"{what}: {count} records agree")


if __name__ == "__main__":
    main(*sys.argv[1:])
