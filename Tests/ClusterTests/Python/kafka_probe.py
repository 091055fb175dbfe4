"""Sends the requests of kafka_cases.py to one server, and reduces its answers to what two servers can agree on."""

import itertools
import json
import time
import uuid

from kafka.protocol.api_message import ApiMessage
from kafka.record.memory_records import MemoryRecords

from kafka_wire import MESSAGES, Connection
from kafka_support import eventually

NAMES = {kind.API_KEY: name[:-len("Request")] for name, kind in MESSAGES.items() if name.endswith("Request")}
CLOSED = "the connection is closed"
# LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, the coordinator's three, and CONCURRENT_TRANSACTIONS: clients ask again.
RETRIABLE = {5, 6, 14, 15, 16, 51}
# Wording and timing are each server's own.
IGNORED = {"error_message", "acknowledge_error_message", "batch_index_error_message", "documentation", "throttle_time_ms"}
# Lists have no order. Their elements are matched by the first of these that they have.
KEYS = ["name", "topic", "topic_name", "resource_name", "group_id", "transactional_id", "key", "member_id", "partition_index", "index",
        "partition", "api_key", "batch_index", "user", "mechanism", "entity_type"]
# The other fields of something that has failed mean nothing.
BESIDE_AN_ERROR = {"error_code", "record_errors", *KEYS}
BROKER_FIELDS = {"node_id", "broker_id", "controller_id", "leader_id", "replica_id", "replica_nodes", "isr_nodes", "replicas", "resource_name"}
# Values that each server chooses. Only their presence is compared.
OWN_FIELDS = {"host", "port", "cluster_id", "client_host", "log_dir", "total_bytes", "usable_bytes", "partition_size",
              "transaction_start_time_ms", "last_fetch_timestamp", "last_caught_up_timestamp", "log_end_offset", "finalized_features_epoch"}
OF_TOPIC = 1
# The epochs of a group rise by steps that each server chooses.
GROUP_EPOCHS = {"member_epoch", "group_epoch", "assignment_epoch"}
CHANGES_METADATA = {"CreateTopics", "DeleteTopics", "CreatePartitions", "AlterConfigs", "IncrementalAlterConfigs", "AlterUserScramCredentials",
                    "AlterClientQuotas"}


def build(kind, fields, given):
    """A message whose fields, at any depth, have the values given for their names. A list of structures has one element, or one for each
    dictionary given."""
    content = {}
    for name, field in fields.items():
        if field.is_struct_array() and field.tag is None:
            elements, inherited = given.get(name, [{}]), {key: value for key, value in given.items() if key != name}
            content[name] = elements and [build(field.data_class, field.fields, {**inherited, **element}) for element in elements]
        elif name in given:
            content[name] = given[name]
    return kind(**content)


def unless_now(milliseconds):
    """A time that a server has taken from its clock is not the same twice."""
    return "now" if abs(milliseconds / 1000 - time.time()) < 600 else milliseconds


def error_codes(value):
    if isinstance(value, list):
        return {code for element in value for code in error_codes(element)}
    if isinstance(value, dict):
        return {code for name, part in value.items() for code in ([part] if name.endswith("error_code") else error_codes(part))}
    return set()


class Exchange(Connection):
    """One request on a connection of its own, so that none waits for another or suffers from it."""

    def __init__(self, address, api, version, given):
        super().__init__(*address)
        self.api, self.version = api, version
        kind = MESSAGES[api + "Request"]
        request = build(kind, kind._struct.fields, given)
        request.API_VERSION = version
        request.with_header(client_id="probe")
        self.socket.sendall(request.encode(header=True, framed=True))

    def answer(self):
        """None: the server has closed the connection."""
        frame, kind = self.frame(), MESSAGES[self.api + "Response"]
        if frame is None:
            return None
        body = frame[5 if kind.flexible_version_q(self.version) and self.api != "ApiVersions" else 4:]
        # ApiVersions has a decode() of its own, which takes every error for one in the layout of version 0.
        return ApiMessage.decode.__func__(kind, body, version=self.version)


def versions_of(address):
    return {NAMES[api.api_key]: (api.min_version, api.max_version)
            for api in Exchange(address, "ApiVersions", 0, {}).answer().api_keys if api.api_key in NAMES}


class Probe:
    """One run of one scenario. `name` is free for its topic, group and transactional ID, and is the default for all three."""

    def __init__(self, address, name, versions, lags):
        """`versions` has one for each request. `lags`: the server acknowledges changes before they show, as Kafka does."""
        self.address, self.name, self.versions, self.lags = address, name, versions, lags
        self.answers, self.aliases, self.topics, self.ids, self.barriers = {}, {}, {}, {}, itertools.count()
        self.defaults = dict(name=name, topic=name, group_id=name, transactional_id=name, resource_name=name, resource_type=2, timeout_ms=30_000)
        self.broker = Exchange(address, "Metadata", 1, {"topics": []}).answer().brokers[0].node_id
        self.epoch = 0

    def start(self, api, version=None, **given):
        """For a request that is answered only after another; see `finish`."""
        return Exchange(self.address, api, self.versions[api] if version is None else version, {**self.defaults, **given})

    def do(self, api, version=None, **given):
        """The answer to a request that is no case. Like a client, it asks again while the error says so."""
        def attempt():
            answer = self.start(api, version, **given).answer()
            return (answer is None or not error_codes(answer.to_dict(json=False)) & RETRIABLE) and [answer]

        (answer,) = eventually(f"a final answer to {api}", attempt)
        if self.lags and api in CHANGES_METADATA:
            self._await_metadata()
        if self.lags and api in ("EndTxn", "InitProducerId"):
            eventually("the markers are written", lambda: not self.do(
                "DescribeTransactions", 0, transactional_ids=[self.name]).transaction_states[0].transaction_state.startswith("Prepare"))
        return answer

    def ask(self, api, case, since=0, until=99, keep=None, **given):
        """A case. `since` and `until` are the versions that can express it; `keep` selects this scenario's part of a list of everything."""
        if api in self.versions and since <= self.versions[api] <= until:
            return self._note(api, case, self.do(api, **given), keep)

    def finish(self, exchange, case):
        return self._note(exchange.api, case, exchange.answer(), None)

    def create(self, name=None, partitions=1, **configs):
        name = name or self.name
        settings = [dict(name=key.replace("_", "."), value=value) for key, value in configs.items()]
        created = self.do("CreateTopics", 7, name=name, num_partitions=partitions, replication_factor=1, assignments=[], configs=settings)
        assert created.topics[0].error_code == 0, created
        self.epoch = self.do("Metadata", 9, name=name).topics[0].partitions[0].leader_epoch
        self.topics[created.topics[0].topic_id] = f"the ID of {name}"
        self.ids[name] = created.topics[0].topic_id
        return self.ids[name]

    def _await_metadata(self):
        # Kafka applies changes in order, but two may become visible together before either is complete. So it takes two more.
        barrier = dict(resource_type=16, resource_name=f"barrier-{self.name}", name="interval.ms", configuration_keys=["interval.ms"])
        for value in (str(1000 + next(self.barriers)) for _ in range(2)):
            self.start("IncrementalAlterConfigs", 1, value=value, **barrier).answer()
            eventually("Kafka applies a change", lambda: value in [
                config.value for config in self.start("DescribeConfigs", 4, **barrier).answer().results[0].configs])

    def _note(self, api, case, answer, keep):
        title = f"{api} {self.versions[api]}: {case}"
        assert title not in self.answers, f"two cases are called {title}"
        content = answer and answer.to_dict(json=False)
        if content and keep:
            content[keep] = [element for element in content[keep] if self.name in str(element)]
        if content and api == "CreateTopics":
            # One default stands for all here. A case of DescribeConfigs has the whole list.
            for topic in content["topics"]:
                topic["configs"] = [config for config in topic.get("configs") or []
                                    if config["name"] == "cleanup.policy" or config["config_source"] == OF_TOPIC]
        self.answers[title] = CLOSED if answer is None else self._reduce(api, None, content)
        return answer

    def _alias(self, kind, value):
        """The same for the same value, in the order of first appearance."""
        known = self.aliases.setdefault(kind, {})
        return known.setdefault(value, f"{kind} {len(known) + 1}")

    def _reduce(self, api, field, value):
        if field == "acquired_records":
            # Clients rely on the order of this list.
            return ["{first_offset} to {last_offset}, delivery {delivery_count}".format(**found) for found in value]
        if field == "current_leader" and api.startswith("Share"):
            return [value["leader_id"], value["leader_epoch"]]
        if isinstance(value, dict):
            names = [name for name in value if name not in IGNORED and (not value.get("error_code") or name in BESIDE_AN_ERROR)]
            return {name: self._reduce(api, name, value[name]) for name in names}
        if field == "records":
            return self._batches(value)
        if isinstance(value, list):
            elements = [self._reduce(api, field, element) for element in value]
            return self._by_key(elements) if not elements or isinstance(elements[0], dict) else sorted(elements, key=str)
        if value in (None, "", -1):
            return value
        if field in OWN_FIELDS or field == "session_id" and value or api == "DescribeQuorum" and field in ("leader_epoch", "high_watermark"):
            return "present"
        if field in BROKER_FIELDS and str(value) == str(self.broker):
            return "this broker"
        if field == "log_append_time_ms":
            return unless_now(value)
        if field in GROUP_EPOCHS and value > 0:
            return self._alias("epoch", value)
        if field == "leader_epoch":
            return f"current{value - self.epoch:+}"
        if field in ("member_id", "leader", "producer_id"):
            return self._alias("producer" if field == "producer_id" else "member", value)
        if isinstance(value, uuid.UUID):
            return self._reduce(api, field, self.topics.get(value, "an ID"))
        if isinstance(value, (bytes, bytearray, memoryview)):
            return bytes(value).hex()
        if isinstance(value, (set, frozenset)):
            return sorted(value)
        if isinstance(value, str):
            return value.replace(self.name, "NAME") if len(value) < 200 else f"{len(value)} characters"
        return value

    @staticmethod
    def _by_key(elements):
        keyed = {}
        # Those that have no key are matched by their content.
        have_keys = any(name in element for element in elements for name in KEYS)
        for element in elements if have_keys else sorted(elements, key=lambda element: json.dumps(element, sort_keys=True)):
            key = str(next((element.pop(name) for name in [*KEYS, "topic_id"] if name in element), "element"))
            while key in keyed:
                key += " again"
            keyed[key] = element
        return keyed

    def _batches(self, data):
        """A line for each batch: attributes, producer and epoch, then offset, time, key, size of the value and headers of each record."""
        batches, lines = MemoryRecords(bytes(data or b"")), []
        while batch := batches.next_batch():
            assert batch.validate_crc()
            producer = f"{self._reduce('Fetch', 'producer_id', batch.producer_id)}/{batch.producer_epoch}"
            records = ["marker " + record.key.hex() if batch.is_control_batch else
                       f"{record.offset}@{unless_now(record.timestamp)} {record.key} {record.value and len(record.value)} {record.headers}" for record in batch]
            lines.append(f"{batch.base_offset} {batch.attributes:#x} {producer}: {', '.join(records)}")
        return lines
