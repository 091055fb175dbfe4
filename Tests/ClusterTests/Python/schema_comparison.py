"""Compares logctl with Confluent's serializers, fastavro and Google's protobuf, in both directions.

usage: schema_comparison.py LOGD LOGCTL SEED ROUNDS
KARAPACE is the command that starts Karapace.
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
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import json_format
from google.type import money_pb2
from http_support import TIMEOUT, Server, eventually

VERSIONS = 3
RECORDS = 12
# The default strategy asks for associations, which only Confluent's own registry has.
BY_TOPIC = {"subject.name.strategy.type": "TOPIC"}
# `read` gives the reference's value for a record's bytes. `name` is the type that logctl should report.
Record = collections.namedtuple("Record", "data read name")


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
    process = subprocess.Popen(shlex.split(os.environ["KARAPACE"]), env=os.environ | {f"KARAPACE_{name}": value for name, value in settings.items()})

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


class Comparison:
    def __init__(self, server, url, java):
        self.server = server
        self.url = url
        self.java = java
        self.client = SchemaRegistryClient({"url": url})
        self.producer = confluent_kafka.Producer({"bootstrap.servers": server.addresses["kafka_addr"], "log_level": 3})
        self.counts = collections.Counter()

    def reference(self, name, schema, kind, references=()):
        self.client.register_schema(name, Schema(schema if kind == "PROTOBUF" else json.dumps(schema), kind, list(references)))
        return SchemaReference(name, name, 1)

    def avro(self, context, _):
        base, make_base = generate.avro_record(generate.avro_leaves(), f"base.{next(generate.NAMES)}")
        shared, make_shared = generate.avro_record([(base["name"], make_base)], f"shared.{next(generate.NAMES)}")
        reference = self.reference(shared["name"], shared, "AVRO", [self.reference(base["name"], base, "AVRO")])
        types = [generate.avro_type(kind) for kind in ["array", "map", "record"] + ["union"] * 6]
        types += [(shared["name"], make_shared), (["null", "Order"], lambda: ("shop.Order", make()) if random.random() < 0.2 else None)]
        schema, make = generate.avro_record(types, "shop.Order")
        write = AvroSerializer(self.client, Schema(json.dumps(schema), "AVRO", [reference]), conf=BY_TOPIC)
        read = AvroDeserializer(self.client, conf=BY_TOPIC)
        records = [Record(write(make(), context), lambda data: read(data, context), "shop.Order") for _ in range(RECORDS)]
        write = AvroSerializer(self.client, '"bytes"', conf=BY_TOPIC)
        return records + [records[0]._replace(data=write(random.randbytes(5), context), name=None)]

    def protobuf(self, context, version):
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
        if version < 2:
            references = []
            for name, text in files.items():
                references = [self.reference(name, text, "PROTOBUF", references)]
            # Python's client cannot read Karapace's references, so it serializes on its own, and the ID is put in afterwards.
            client = SchemaRegistryClient.new_client({"url": "mock://"})
            text_id = self.client.get_latest_version(references[0].subject).schema_id
        records = []
        for kind, count in (module.Order, RECORDS), (module.Other, 2), (module.Order.Line, 2):
            def read(data, reader=ProtobufDeserializer(kind, BY_TOPIC)):
                return json_format.MessageToDict(reader(data, context), always_print_fields_with_no_presence=True, preserving_proto_field_name=True)

            write = ProtobufSerializer(kind, client, BY_TOPIC)
            records += [Record(write(generate.fill(kind(), packed), context), read, kind.DESCRIPTOR.full_name) for _ in range(count)]
        if text_id:
            records = [record._replace(data=text_id.to_bytes(5) + record.data[5:]) for record in records]
        self.publish(package, records)
        for ending in "proto", "desc":
            self.decode(f"Protobuf, by a .{ending} file", package, records, "--value-schema", folder / package / f"order.{ending}", "--proto-path", folder)
        return records

    def json(self, context, version):
        # Karapace has no references between JSON schemas.
        schema = {"title": "Order", "type": "object", "properties": {f"id{version}": {"type": "integer"}, "tags": {"$ref": "#/definitions/tags"}},
                  "definitions": {"tags": {"type": "array", "items": {"type": ["string", "null", "boolean"]}}}}
        write = JSONSerializer(Schema(json.dumps(schema), "JSON"), self.client, conf=BY_TOPIC)
        read = JSONDeserializer(None, schema_registry_client=self.client, conf=BY_TOPIC)
        values = [{f"id{version}": generate.integer(64), "tags": [generate.text(), None, True], "share": random.random()} for _ in range(RECORDS)]
        return [Record(write(value, context), lambda data: read(data, context), "Order") for value in values]

    def publish(self, topic, records):
        self.server.logctl("topics", "create", topic, "--partitions", "1")
        for record in records:
            self.producer.produce(topic, record.data)
        assert self.producer.flush(TIMEOUT) == 0

    def decode(self, what, topic, records, *flags):
        lines = self.server.logctl("consume", "--topic", topic, "--format", "json", *flags).splitlines()
        for line, record in zip(lines, records, strict=True):
            ours = json.loads(line, parse_float=decimal.Decimal)
            assert "value_json" in ours and ours.get("value_type") == record.name, (what, ours.get("value_error"), ours.get("value_type"), record.name)
            assert same(ours["value_json"], record.read(record.data)), (what, ours["value_json"], record.read(record.data))
        self.counts[what] += len(records)

    def encode(self, source, topic, records):
        """Produces the records from their JSON alone, so that logctl cannot copy their bytes."""
        values = self.server.logctl("consume", "--topic", source, "--registry", self.url).splitlines()
        lines = [b'{"value_json":%s,"value_schema_id":%d,"value_type":%s}\n' % (value, int.from_bytes(record.data[1:5]), json.dumps(record.name).encode())
                 for value, record in zip(values, records, strict=True)]
        self.publish(topic, [])
        self.server.logctl("produce", "--topic", topic, "--registry", self.url, "--input", "json", input=b"".join(lines))
        stored = map(json.loads, self.server.logctl("consume", "--topic", topic, "--format", "json").splitlines())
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

    def run(self, kind, make):
        topic = next(generate.NAMES)
        records = [record for version in range(VERSIONS) for record in make(SerializationContext(topic, "value"), version)]
        random.shuffle(records)
        self.publish(topic, records)
        self.decode(f"{kind}, Python to logctl", topic, records, "--registry", self.url)
        records = self.unchanged(f"{kind}, logctl to Python", records, self.encode(topic, f"{topic}-logctl", records))
        if self.java and kind != "JSON":
            topic += "-java"
            records = self.unchanged(f"{kind}, logctl to Java", records, [self.relay(kind, topic, record) for record in records])
            self.publish(topic, records)
            self.decode(f"{kind}, Java to logctl", topic, records, "--registry", self.url)


def main(logd, logctl, seed, rounds):
    if not os.environ.get("KARAPACE"):
        sys.exit("set KARAPACE to the command that starts Karapace, such as 'python3 -m karapace'")
    random.seed(int(seed))
    with Server((logd, logctl)) as server, contextlib.ExitStack() as stack:
        sys.path.append(server.folder.name)
        url = stack.enter_context(karapace(server))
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
