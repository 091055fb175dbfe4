"""A node for queue_workers.py, and the same operations on a queue through HTTP and through gRPC."""

import base64
import contextlib
import http.client
import json
import urllib.parse

import grpc
from google.rpc import error_details_pb2, status_pb2

import grpc_messages
from cluster import eventually
from http_support import TIMEOUT, Server

API = "proglog.admin.v1."


def encode(value):
    return base64.b64encode(json.dumps(value).encode()).decode()


def decode(field):
    return json.loads(base64.b64decode(field))


class Refused(Exception):
    """`code` is HTTP's status, or gRPC's reason, or else its status. `details` is the body, or the reason's metadata."""

    def __init__(self, code, text, details):
        super().__init__(code, text)
        self.code, self.text, self.details = code, text, details


def refusals(*codes):
    """Returns a value for `tolerating` of `eventually` that accepts only these codes of `Refused`."""
    return lambda error: isinstance(error, Refused) and error.code in codes


class Node(Server):
    def start(self, *flags):
        super().start(*flags)
        self.channel = grpc.insecure_channel(self.addresses["rpc_addr"], [("grpc.enable_http_proxy", 0)])

    def begin(self, path, timeout=TIMEOUT, /, **fields):
        return self.channel.unary_unary(f"/{path}").future(grpc_messages.encode_request(path, fields), timeout)

    def call(self, path, timeout=TIMEOUT, /, **fields):
        try:
            return grpc_messages.decode_response(path, self.begin(path, timeout, **fields).result())
        except grpc.RpcError as error:
            info = error_details_pb2.ErrorInfo()
            for detail in status_pb2.Status.FromString(dict(error.trailing_metadata()).get("grpc-status-details-bin", b"")).details:
                detail.Unpack(info)
            raise Refused(info.reason or error.code().name, error.details(), dict(info.metadata)) from None

    def admin(self, path, /, **fields):
        return self.call(API + path, **fields)

    def web(self, method, path, body=None):
        with self.request(method, path, None if body is None else json.dumps(body).encode()) as response:
            answer = json.load(response)
        if response.status != 200:
            raise Refused(response.status, answer["error"], answer)
        return answer

    def produce(self, topic, *values, key=None, partition=0):
        self.call("log.v2.Log/Produce", topic=topic, partition=partition, records=[dict(key=key and encode(key), value=encode(value)) for value in values])

    def values(self, topic):
        """Those of all records of partition 0."""
        found = []
        while records := self.call("log.v2.Log/Consume", topic=topic, offset=len(found), wait_milliseconds=1).get("records"):
            found += [decode(record["value"]) for record in records]
        return found


class Queue:
    """Records have the form that HTTP gives them. An acknowledgement is a dictionary of HTTP's fields."""

    def __init__(self, node, name):
        self.node, self.name = node, name
        self.path = "/queues/" + urllib.parse.quote(name, safe="")

    def take(self, count=1):
        """Waits for so many records."""
        records = []
        eventually(f"{count} records arrive", lambda: records.extend(self.receive(count - len(records), 5000)) or len(records) == count, TIMEOUT, 0)
        return records

    def settle(self, records, action="accept", **fields):
        """Returns the receipts whose locks had ended."""
        return self.acknowledge([dict(receipt=record["receipt"], action=action, **fields) for record in records])

    def counts(self):
        """Those that are not 0."""
        return {name: int(count) for name, count in self.describe()["counts"].items() if count}

    def has_workers(self):
        try:
            self.node.admin("Queues/RemoveTopics", name=self.name)
        except Refused as refusal:
            assert refusal.code == "QUEUE_HAS_WORKERS", refusal
            return True
        return False


class HTTPQueue(Queue):
    def create(self, *topics, settings={}):
        return self.node.web("PUT", self.path, dict(topics=topics, settings=settings))["is_new"]

    def describe(self):
        return self.node.web("GET", self.path)

    def names(self):
        return [queue["name"] for queue in self.node.web("GET", "/queues")["queues"]]

    def delete(self):
        self.node.web("DELETE", self.path)

    def receive(self, count=100, wait=0):
        return self.node.web("POST", f"{self.path}/receive?max_records={count}&wait_milliseconds={wait}")["records"]

    def acknowledge(self, acknowledgements):
        return self.node.web("POST", f"{self.path}/acknowledge", dict(acknowledgements=acknowledgements))["ended_receipts"]

    def finish(self, record, topic, value, **fields):
        """Accepts a record and appends its result, whose offset it returns."""
        append = [dict(topic=topic, partition=0, records=[dict(value=value)], **fields)]
        return self.node.web("POST", f"{self.path}/acknowledge", dict(receipt=record["receipt"], append=append))["partitions"][0]["offset"]

    @contextlib.contextmanager
    def abandoned_receive(self):
        with contextlib.closing(http.client.HTTPConnection(self.node.addresses["http_addr"])) as connection:
            connection.request("POST", f"{self.path}/receive?wait_milliseconds=50000")
            yield


class GRPCQueue(Queue):
    def create(self, *topics, settings={}):
        values = {name: json.dumps(value).strip('"') for name, value in settings.items() if value is not None}
        return "is_new" in self.node.admin("Queues/CreateQueue", name=self.name, topics=list(topics), settings=values,
                                           reset_settings=list(settings.keys() - values.keys()))

    def describe(self):
        queue = self.node.admin("Queues/DescribeQueue", name=self.name)["queue"]
        return queue | dict(settings={setting["name"]: setting["value"] for setting in queue["settings"] if "is_set" in setting})

    def names(self):
        return [queue["name"] for queue in self.node.admin("Queues/ListQueues").get("queues", [])]

    def delete(self):
        self.node.admin("Queues/DeleteQueue", name=self.name)

    def receive(self, count=100, wait=0):
        answer = self.node.call("log.v2.Queues/Receive", queue=self.name, max_records=count, wait_milliseconds=wait)
        return [dict(partition=0, offset=int(delivery["record"].get("offset", 0)), value=decode(delivery["record"]["value"])) | delivery
                for delivery in answer.get("deliveries", [])]

    def acknowledge(self, acknowledgements):
        messages = [fields | dict(action=f"ACTION_{fields['action'].upper()}") for fields in acknowledgements]
        return self.node.call("log.v2.Queues/Acknowledge", queue=self.name, acknowledgements=messages).get("ended_receipts", [])

    def finish(self, record, topic, value, **fields):
        partition = dict(topic=topic, records=[dict(value=encode(value))], **fields)
        return int(self.node.call("log.v2.Queues/AcknowledgeAndAppend", queue=self.name, partitions=[partition],
                                  acknowledgements=[dict(receipt=record["receipt"], action="ACTION_ACCEPT")])["offsets"][0])

    @contextlib.contextmanager
    def abandoned_receive(self):
        call = self.node.begin("log.v2.Queues/Receive", queue=self.name, wait_milliseconds=50_000)
        yield
        call.cancel()
