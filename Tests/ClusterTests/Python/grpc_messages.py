"""The messages of Proto/, as dictionaries and without generated code."""

import functools
import pathlib
import tempfile

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from grpc_tools import protoc

PROTOS = pathlib.Path(__file__).resolve().parents[3] / "Proto"


@functools.cache
def descriptors():
    pool = descriptor_pool.DescriptorPool()
    with tempfile.NamedTemporaryFile() as output:
        assert protoc.main(["protoc", f"-I{PROTOS}", f"-o{output.name}", "--include_imports",
                            *(str(path) for path in PROTOS.glob("**/*.proto") if "google" not in path.relative_to(PROTOS).parts)]) == 0
        for file in descriptor_pb2.FileDescriptorSet.FromString(output.read()).file:
            pool.Add(file)
    return pool


def method(path):
    """`path` is like log.v2.Log/Produce."""
    return descriptors().FindMethodByName(path.replace("/", "."))


def encode_request(path, fields):
    return json_format.ParseDict(fields, message_factory.GetMessageClass(method(path).input_type)()).SerializeToString()


def decode_response(path, data):
    return json_format.MessageToDict(message_factory.GetMessageClass(method(path).output_type).FromString(data), preserving_proto_field_name=True)
