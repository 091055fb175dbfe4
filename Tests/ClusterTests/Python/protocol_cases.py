"""The rows of the table that protocol_table.py compares. Rows depend on the ones before them, and the recording never changes: put new cases
into a new table."""

import concurrent.futures
import contextlib
import itertools

import grpc

from kafka_cases import TIME, YEAR_2100, batch
from kafka_support import eventually
from protocol_clients import Client, grpc_text, next_millisecond, normalized

MAXIMUM_RECORD_BYTES, MAXIMUM_BATCH_BYTES = 2048, 8192
MODEL = """[request_definition]
r = sub, obj, act
[policy_definition]
p = sub, obj, act, eft
[policy_effect]
e = some(where (p.eft == allow)) && !some(where (p.eft == deny))
[matchers]
m = keyMatch(r.sub, p.sub) && (r.obj == p.obj || p.obj != "*" && keyMatch(r.obj, p.obj)) && r.act == p.act
"""
RULES = {
    "nobody": [],
    "reader": ["shop.*, consume, allow", "*, consume, allow", "shop.secret, consume, deny"],
    "writer": ["shop.*, produce, allow", "*, produce, allow"],
    "owner": ["shop.*, admin, allow"],
    "narrow": ["shop.orders, produce-topic, allow", "shop.orders, consume-topic, allow", "shop.group*, consume-group, allow",
               "shop.tx, produce-transaction, allow", "shop.group*, admin-group, allow"],
    "metered*": ["*, produce, allow", "*, consume, allow"],
}
# A bucket holds one second of its rate, so a first call is throttled exactly if it counts more bytes than this.
RATE = 1000
# Each measurement needs a full bucket: a topic of its own, or for `log` a user of its own.
TOPIC_METERS = [(f"rate.{protocol}-{size}", protocol, size) for size in (700, 900, 995, 1005) for protocol in ("v2", "http", "kafka")]
USER_METERS = [(f"metered{number}", protocol, size)
               for number, (size, protocol) in enumerate(itertools.product((900, 1005), ("v1", "v2", "http", "http /", "kafka")))]
USERS = [user for user in RULES if "*" not in user] + [user for user, _, _ in USER_METERS]
POLICY = "".join(f"p, {user}, {rule}\n" for user, rules in RULES.items() for rule in rules)
RATES = f"{{produce-rate: {RATE}, consume-rate: {RATE}}}"
LIMITS = "\n".join([
    "topics:", "  few.*: {partitions: 4}", "  kept.*: {kept-bytes: 10000}", *(f"  {topic}: {RATES}" for topic, _, _ in TOPIC_METERS),
    *(f"  slow.{protocol}: {{produce-rate: 1}}" for protocol in ("v2", "http", "kafka")), "  slow.reads: {consume-rate: 1}",
    "users:", *(f"  {user}: {RATES}" for user, _, _ in USER_METERS), ""])


class Table:
    def __init__(self):
        self.rows, self.section, self.auditor, self.barriers = {}, "", None, itertools.count()

    def add(self, case, calls):
        """A row for each protocol. With an auditor, the lines of the administration log follow the answer."""
        for protocol, call in calls.items():
            name = f"{self.section}: {case} [{protocol}]"
            assert name not in self.rows, name
            answer = call().strip()
            self.rows[name] = normalized(" ## ".join([answer] + (self._logged() if self.auditor else [])))

    def one(self, case, protocol, call, /, *arguments, **fields):
        self.add(case, {protocol: lambda: call(*arguments, **fields)})

    @contextlib.contextmanager
    def auditing(self, admin):
        self.auditor = admin
        self._logged()
        yield
        self.auditor = None

    def _logged(self):
        """The lines since the last call. A line may be written after its answer, so a change that is refused marks their end."""
        mark = f"barrier-{next(self.barriers)}-"
        self.auditor.grpc("topics", "CreateTopic", name=mark, partitions=1 << 30)
        lines = eventually("the mark is logged", lambda: (found := self.auditor.node.administration_log()) and mark in found[-1] and found)
        return list(itertools.takewhile(lambda line: "barrier-" not in line, reversed(lines[:-1])))[::-1]


def prepare(calls, protocol="grpc"):
    answer = calls[protocol]()
    assert answer.startswith("OK") or protocol == "kafka" and "error_code" not in answer, answer


def appends(t, c):
    prepare(c.create("orders", 3))
    prepare(c.create("compacted", compact=True))
    for topic in ("log", "orders"):
        t.add(f"{topic}, one record", c.produce(topic, b"one"))
        t.add(f"{topic}, two records", c.produce(topic, b"two", count=2, timestamp=TIME + 1000))
        t.add(f"{topic}, no record", c.produce(topic, count=0))
        t.add(f"{topic}, a key", c.produce(topic, key=b"k", timestamp=TIME + 2000))
        t.add(f"{topic}, a header", c.produce(topic, headers=[("h", b"x")], timestamp=TIME + 3000))
        t.add(f"{topic}, an unknown partition", c.produce(topic, partition=7))
        t.one(f"{topic}, compressed", "kafka", c.send_batch, topic, batch([TIME + 4000] * 3, None, b"z" * 100, codec=1))
        t.one(f"{topic}, a wrong checksum", "kafka", c.send_batch, topic, batch(key=None)[:-1] + b"!")
        t.one(f"{topic}, a wrong count", "kafka", c.send_batch, topic, batch(key=None, count=2))
        t.one(f"{topic}, invalid acks", "kafka", c.send_batch, topic, batch(key=None), acks=2)
    t.one("a single record", "v1", c.grpc, "v1", "Produce", record=dict(value=b"single"))
    t.one("a single record", "http /", c.http, "POST", "/", {"record": {"value": "YQ=="}})
    t.one("a single record", "http", c.http, "POST", "/topics/orders?partition=2", {"record": {"value": "YQ=="}})
    t.one("an invalid batch", "v1", c.grpc, "v1", "Produce", batch=b"nonsense")
    t.add("partition by key", c.produce("orders", key=b"customer-7", partition=None))
    t.one("several partitions", "v2", c.grpc, "v2", "Produce", topic="orders", records=[dict(key=key) for key in (b"a", b"b", b"c", b"d")])
    t.add("a null value", c.produce("orders", None, key=b"k", partition=2))
    t.add("a compacted topic, no key", c.produce("compacted"))
    t.add("a compacted topic, a key", c.produce("compacted", key=b"k"))
    good = dict(topic="orders", partition=2, records=[dict(value=b"s")])
    t.one("a stream", "v2", c.stream, "v2", "ProduceStream", good, {**good, "topic": "log", "partition": 0}, {**good, "topic": "absent"}, good)
    t.one("a stream", "v1", c.stream, "v1", "ProduceStream", dict(record=dict(value=b"s")), dict(records=[dict(value=b"s")] * 2), {})
    for service in ("v1", "v2"):
        for method in ("Produce", "Consume", "FindOffset"):
            t.one(f"a malformed {method}", service, c.grpc, service, method, b"\x0a\x7f")
    for protocol, path in (("http", "/topics/orders"), ("http /", "/")):
        t.one("malformed JSON", protocol, c.http, "POST", path, b"{")
        t.one("record and records", protocol, c.http, "POST", path, {"record": {"value": ""}, "records": [{"value": ""}]})
        t.one("an offset that is no number", protocol, c.http, "GET", path + "?offset=x")
        t.one("another method", protocol, c.http, "PUT", path)


def end_of(c, topic):
    return c.start("v2", "FindOffset", dict(topic=topic, latest=True)).result().offset


def reads(t, c):
    for topic in ("log", "orders"):
        end = end_of(c, topic)
        t.add(f"{topic}, everything", c.consume(topic, 0, max_bytes=100_000))
        t.add(f"{topic}, the last record", c.consume(topic, end - 1))
        t.add(f"{topic}, two records", c.consume(topic, 0, max_records=2))
        t.add(f"{topic}, one byte", c.consume(topic, 0, max_bytes=1))
        t.add(f"{topic}, 200 bytes", c.consume(topic, 0, max_bytes=200))
        t.add(f"{topic}, inside a batch", c.consume(topic, 6, max_records=1))
        t.add(f"{topic}, inside a compressed batch", c.consume(topic, 16, max_records=1))
        t.add(f"{topic}, at the end", c.consume(topic, end))
        t.add(f"{topic}, at the end with a limit", c.consume(topic, end, max_records=5))
        t.add(f"{topic}, past the end", c.consume(topic, end + 1))
        t.add(f"{topic}, a wait that ends empty", c.consume(topic, end, wait_milliseconds=20))
        t.add(f"{topic}, a wait past the end", c.consume(topic, end + 1, wait_milliseconds=20))
        t.add(f"{topic}, an unknown partition", c.consume(topic, 0, partition=7))
        t.add(f"{topic}, a stream", c.tail(topic, 0, count=2, max_records=2))
        t.add(f"{topic}, a stream without limits", c.tail(topic, end - 1))
        t.add(f"{topic}, a stream past the end", c.tail(topic, end + 1))
        t.add(f"{topic}, a stream of an unknown partition", c.tail(topic, 0, partition=7))
        for protocol in c.consume(topic, 0):
            # The answer is the same if the record comes first.
            with concurrent.futures.ThreadPoolExecutor() as pool:
                waiting = pool.submit(c.consume(topic, end_of(c, topic), wait_milliseconds=30_000)[protocol])
                prepare(c.produce("compacted", key=b"meanwhile"), "v2")
                prepare(c.produce(topic, b"awaited"), "v2")
                t.one(f"{topic}, a wait that gets a record", protocol, waiting.result)
    t.one("stored batches", "v1", lambda: str([len(found) for found in c.start(
        "v1", "Consume", dict(offset=6, batches=True, max_records=4)).result().batches]))
    prepare(c.create("trimmed"))
    t.add("an empty topic", c.consume("trimmed", 0))
    prepare(c.produce("trimmed", count=4), "v2")
    t.add("deleting records", c.trim("trimmed", 2))
    t.add("before the start", c.consume("trimmed", 1))
    t.add("a stream before the start", c.tail("trimmed", 1))
    t.add("at the start", c.consume("trimmed", 2))


def offsets(t, c):
    moment = next_millisecond()
    prepare(c.produce("log"), "v2")
    for topic, between in (("log", moment), ("orders", TIME + 1500), ("trimmed", TIME)):
        for case, when in [("earliest",) * 2, ("latest",) * 2, ("before all", 1), ("between", between), ("after all", YEAR_2100)]:
            t.add(f"{topic}, {case}", c.find(topic, when))
        t.add(f"{topic}, an unknown partition", c.find(topic, "latest", partition=7))
    t.add("in a compressed batch", c.find("orders", TIME + 4000))
    t.one("the largest timestamp", "kafka", c.kafka, "ListOffsets", 7, replica_id=-1, name="orders", timestamp=-3)
    t.one("nothing asked", "v1", c.grpc, "v1", "FindOffset")
    t.one("nothing asked", "v2", c.grpc, "v2", "FindOffset", topic="orders")
    t.one("nothing asked", "http /", c.http, "GET", "/offsets")


def names(t, c):
    prepare(c.create("deleted"))
    prepare(c.produce("deleted"), "v2")
    stream = c.start("v2", "ConsumeStream", dict(topic="deleted"))
    next(stream)
    prepare(c.delete("deleted"))
    try:
        ending = next(stream)
    except grpc.RpcError as error:
        ending = error
    t.one("a stream whose topic is deleted", "v2", grpc_text, ending)
    for case, topic in [("unknown", "absent"), ("similar", "ordres"), ("invalid", "a b"), ("too long", "n" * 250), ("empty", ""), ("deleted",) * 2]:
        t.add(f"{case}, produce", c.produce(topic))
        t.add(f"{case}, consume", c.consume(topic, 0))
        t.add(f"{case}, stream", c.tail(topic, 0))
        t.add(f"{case}, find", c.find(topic, "latest"))
        t.add(f"{case}, describe", c.describe(topic))
    prepare(c.create("deleted"))
    t.add("created again", c.produce("deleted"))


def sizes(t, c):
    prepare(c.create("large"))
    for topic in ("log", "large"):
        t.add(f"{topic}, the largest record", c.produce(topic, b"x" * MAXIMUM_RECORD_BYTES))
        t.add(f"{topic}, a record too large", c.produce(topic, b"x" * (MAXIMUM_RECORD_BYTES + 1)))
        t.add(f"{topic}, a batch too large", c.produce(topic, b"x" * 1030, count=8))
        t.one(f"{topic}, a compressed record too large", "kafka", c.send_batch, topic, batch(key=None, value=b"x" * 3000, codec=1))
        t.one(f"{topic}, a batch too large only uncompressed", "kafka", c.send_batch, topic, batch([TIME] * 9, None, b"x" * 1000, codec=1))
    t.add("a key too large", c.produce("large", key=b"x" * (MAXIMUM_RECORD_BYTES + 1)))
    t.one("a single record too large", "v1", c.grpc, "v1", "Produce", record=dict(value=b"x" * (MAXIMUM_RECORD_BYTES + 1)))


def producers(t, c):
    prepare(c.create("numbered"))

    def send(topic, first_id, epoch, sequence):
        def fields(number):
            return dict(records=[dict(value=b"n")], producer=dict(id=first_id + number, epoch=epoch, sequence=sequence))

        calls = {"v2": lambda: c.grpc("v2", "Produce", topic=topic, partition=0, **fields(0)),
                 "kafka": lambda: c.send_batch(topic, batch(key=None, producer=first_id + 1, epoch=epoch, sequence=sequence))}
        return {**calls, "v1": lambda: c.grpc("v1", "Produce", **fields(2))} if topic == "log" else calls

    for topic, first_id in (("log", 10), ("numbered", 20)):
        for case, epoch, sequence in [("first", 0, 0), ("a retry", 0, 0), ("a gap", 0, 2), *((f"number {n}", 0, n) for n in range(1, 7)),
                                      ("a retry too old", 0, 0), ("a new epoch with a gap", 1, 3), ("a new epoch", 1, 0), ("fenced", 0, 7)]:
            t.add(f"{topic}, {case}", send(topic, first_id, epoch, sequence))
        t.add(f"{topic}, an unknown producer in mid-sequence", send(topic, first_id + 5, 0, 9))
    t.one("no partition", "v2", c.grpc, "v2", "Produce", topic="numbered", records=[{}], producer=dict(id=1))
    t.one("ID 0", "v2", c.grpc, "v2", "Produce", topic="numbered", partition=0, records=[{}], producer=dict(epoch=1))
    t.one("ID 0", "v1", c.grpc, "v1", "Produce", records=[{}], producer=dict(epoch=1))


class Transaction:
    def __init__(self, client, name, starter=None):
        answer = (starter or client).ask("InitProducerId", 4, transactional_id=name, transaction_timeout_ms=600_000)
        assert answer.error_code == 0, answer
        self.client, self.fields = client, dict(transactional_id=name, producer_id=answer.producer_id, producer_epoch=answer.producer_epoch)

    def ask(self, api, **given):
        return {"kafka": lambda: self.client.kafka(api, 3, **self.fields, **given)}

    def add(self, topic):
        return self.ask("AddPartitionsToTxn", name=topic, partitions=[0], **{f"v3_and_below_{name}": part for name, part in self.fields.items()})

    def send(self, topic, value, sequence, **given):
        records = batch(key=None, value=value, producer=self.fields["producer_id"], epoch=self.fields["producer_epoch"], sequence=sequence,
                        transactional=True)
        given = {"transactional_id": self.fields["transactional_id"], **given}
        return {"kafka": lambda: self.client.send_batch(topic, records, **given)}


def transactions(t, c):
    def observe(case, offset):
        t.add(f"{case}, consume", c.consume("ledger", offset))
        t.add(f"{case}, latest", c.find("ledger", "latest"))
        t.one(f"{case}, uncommitted", "kafka", c.fetch, "ledger", offset, isolation_level=0)
        t.one(f"{case}, describe", "grpc", c.describe("ledger")["grpc"])

    prepare(c.create("ledger"))
    prepare(c.produce("ledger", b"before"), "v2")
    first = Transaction(c, "tx")
    t.add("a partition that was not added", first.send("ledger", b"early", 0))
    t.add("adding an unknown topic", first.add("absent"))
    t.add("adding log", first.add("log"))
    t.add("adding", first.add("ledger"))
    t.add("no transactional ID", first.send("ledger", b"nameless", 0, transactional_id=None))
    t.add("producing to log", first.send("log", b"log", 0))
    t.add("producing", first.send("ledger", b"aborted", 0))
    t.add("a retry", first.send("ledger", b"aborted", 0))
    prepare(c.produce("ledger", b"beside", timestamp=TIME + 1000), "v2")
    observe("open", 0)
    t.add("open, at its first record", c.consume("ledger", 1))
    t.add("open, a wait at its first record", c.consume("ledger", 1, wait_milliseconds=20))
    t.add("open, behind its first record", c.consume("ledger", 2))
    t.add("open, a time behind its first record", c.find("ledger", TIME + 1000))
    t.add("aborting", first.ask("EndTxn", committed=False))
    observe("aborted", 0)
    t.add("aborted, at its record", c.consume("ledger", 1, max_records=1))
    t.add("aborted, at its marker", c.consume("ledger", 3))
    t.add("aborted, a stream", c.tail("ledger", 1))
    t.add("committing what was aborted", first.ask("EndTxn", committed=True))
    prepare(first.add("ledger"), "kafka")
    prepare(first.send("ledger", b"committed", 1), "kafka")
    t.add("adding a group", first.ask("AddOffsetsToTxn", group_id="in-tx"))
    t.add("offsets", first.ask("TxnOffsetCommit", group_id="in-tx", name="ledger", committed_offset=1))
    t.one("pending offsets", "kafka", c.kafka, "OffsetFetch", 7, group_id="in-tx", name="ledger", partition_indexes=[0], require_stable=True)
    t.add("committing", first.ask("EndTxn", committed=True))
    observe("committed", 3)
    t.add("committed offsets", c.group("in-tx"))
    Transaction(c, "tx")
    t.add("fenced, adding", first.add("ledger"))
    t.add("fenced, producing", first.send("ledger", b"fenced", 2))
    t.add("fenced, ending", first.ask("EndTxn", committed=True))
    t.one("listing", "kafka", c.kafka, "ListTransactions", 0)
    t.one("describing", "kafka", c.kafka, "DescribeTransactions", 0, transactional_ids=["tx", "absent"])
    t.one("a timeout too long", "kafka", c.kafka, "InitProducerId", 4, transactional_id="tx", transaction_timeout_ms=2**31 - 1)


def topics(t, c):
    with t.auditing(c):
        t.add("create", c.create("new-{}", 2))
        t.add("create again", c.create("new-{}", 2))
        t.add("create again with other partitions", c.create("new-{}", 3))
        t.add("create with settings", c.create("set-{}", kept_bytes=5000, compact=True))
        t.add("create without partitions", c.create("none-{}", 0))
        t.add("create too many partitions", c.create("many-{}", 1_000_000))
        t.one("validate only", "kafka", c.kafka, "CreateTopics", 4, name="valid", num_partitions=1, replication_factor=-1, assignments=[], configs=[],
              validate_only=True)
        t.add("grow", c.grow("new-{}", 3))
        t.add("grow to as many", c.grow("new-{}", 3))
        t.add("shrink", c.grow("new-{}", 1))
        t.add("change retention", c.retain("new-{}", 7000))
        t.add("change retention of a compacted topic", c.retain("set-{}", 7000))
        t.one("replace settings", "kafka", c.kafka, "AlterConfigs", 2, resource_type=2, resource_name="new-kafka", name="retention.ms", value="-1")
        t.one("an unknown setting", "kafka", c.kafka, "AlterConfigs", 2, resource_type=2, resource_name="new-kafka", name="no.such", value="1")
        t.one("change the owner", "grpc", c.grpc, "topics", "AlterTopic", name="new-grpc", owner="shop")
        for topic in ("log", "new-grpc", "new-kafka", "set-grpc", "set-kafka"):
            t.add(f"describe {topic}", c.describe(topic))
        t.add("delete records past the end", c.trim("trimmed", 99))
        t.add("delete all records", c.trim("trimmed", -1))
        t.add("delete records of a compacted topic", c.trim("compacted", 1))
        t.one("delete with another ID", "grpc", c.grpc, "topics", "DeleteTopic", name="new-grpc", id="1" * 32)
        t.add("delete", c.delete("new-{}"))
        t.add("delete again", c.delete("new-{}"))
        for case, topic in [("log", "log"), ("an invalid name", "a b"), ("a similar name", "ordres")]:
            t.add(f"grow {case}", c.grow(topic, 2))
            t.add(f"change {case}", c.retain(topic, 7000))
            t.add(f"delete records of {case}", c.trim(topic, 1))
            t.add(f"delete {case}", c.delete(topic))
        t.add("create log", c.create("log"))
        t.add("create an invalid name", c.create("a b"))
    t.add("list", c.topics())


def groups(t, c):
    with t.auditing(c):
        t.add("commit", c.commit("g-{}", "orders"))
        t.add("commit for log", c.commit("g-{}", "log", 2))
        t.add("commit past the end", c.commit("g-{}", "orders", 999, partition=1))
        t.add("commit for a similar topic", c.commit("g-{}", "ordres"))
        t.add("commit for an invalid topic", c.commit("g-{}", "a b"))
        t.add("commit for an unknown partition", c.commit("g-{}", "orders", partition=7))
        t.add("commit without a name", c.commit("", "orders"))
        t.add("describe", c.group("g-{}"))
        t.add("describe an unknown group", c.group("absent"))
        t.add("list", c.groups())
        t.one("delete an offset", "kafka", c.kafka, "OffsetDelete", 0, group_id="g-kafka", name="orders")
        t.add("delete", c.delete_group("g-{}"))
        t.add("delete again", c.delete_group("g-{}"))
        joined = c.ask("JoinGroup", 3, group_id="busy", session_timeout_ms=60_000, rebalance_timeout_ms=1, protocol_type="test", name="range",
                       metadata=b"")
        member = dict(group_id="busy", member_id=joined.member_id, generation_id=joined.generation_id)
        t.one("with a member, sync", "kafka", c.kafka, "SyncGroup", 3, assignment=b"a", **member)
        t.one("with a member, heartbeat", "kafka", c.kafka, "Heartbeat", 3, **member)
        t.one("with a member, its commit", "kafka", c.kafka, "OffsetCommit", 8, name="orders", committed_offset=2,
              generation_id_or_member_epoch=joined.generation_id, **member)
        t.add("with a member, commit", c.commit("busy", "orders"))
        t.add("with a member, describe", c.group("busy"))
        t.add("with a member, delete", c.delete_group("busy"))
        t.one("with a member, leave", "kafka", c.kafka, "LeaveGroup", 2, **member)
        t.add("after the member has left", c.group("busy"))


def follower(t, c, leader):
    def is_voter(client):
        status = client.start("admin", "GetStatus", {}).result()
        return [member.role for member in status.members] == [2, 2] and status.configuration_is_committed

    eventually("both are voters", lambda: is_voter(leader) and is_voter(c))
    for topic in ("log", "orders"):
        prepare(leader.produce(topic, b"replicated"), "v2")
        end = end_of(leader, topic)
        t.add(f"{topic}, consume", c.consume(topic, end - 1))
        t.add(f"{topic}, at the end", c.consume(topic, end))
        t.add(f"{topic}, past the end", c.consume(topic, end + 1))
        t.add(f"{topic}, latest", c.find(topic, "latest"))
        t.add(f"{topic}, produce", c.produce(topic))
    t.add("produce to an unknown topic", c.produce("absent"))
    t.add("consume an unknown topic", c.consume("absent", 0))
    prepare(leader.create("fresh"))
    t.add("a topic that was just created", c.find("fresh", "latest"))
    t.one("servers", "v1", c.grpc, "v1", "GetServers")
    t.one("the coordinator", "kafka", c.kafka, "FindCoordinator", 3, key="busy")
    t.one("a transactional ID", "kafka", c.kafka, "InitProducerId", 4, transactional_id="tx", transaction_timeout_ms=1000)
    with t.auditing(leader):
        t.add("create", c.create("far-{}"))
        t.add("grow", c.grow("far-kafka", 2))
        t.add("change", c.retain("far-kafka", 7000))
        t.add("describe", c.describe("far-kafka"))
        t.add("delete records", c.trim("orders", 1))
        t.add("delete", c.delete("far-kafka"))
        t.add("commit", c.commit("busy", "orders"))
        t.add("describe a group", c.group("busy"))
        t.add("list groups", c.groups())
        t.add("delete a group", c.delete_group("busy"))


def first_use(t, c):
    with t.auditing(c):
        t.add("consume", c.consume("read", 0))
        t.add("describe", c.describe("described"))
        for protocol in ("v2", "http", "kafka"):
            t.one("produce", protocol, c.produce(f"by-{protocol}")[protocol])
            t.one("produce to partition 1", protocol, c.produce(f"second-{protocol}", partition=1)[protocol])
        t.add("produce to an invalid name", c.produce("a b"))
        # The answer may come before the topic does.
        t.one("metadata", "kafka", eventually, "the topic exists", lambda: "error_code" not in (
            answer := c.kafka("Metadata", 12, name="by-metadata", allow_auto_topic_creation=True)) and answer)
    t.add("list", c.topics())


def version_1(t, c):
    """These rows were recorded at cluster version 1. protocol_table.py says which of them a cluster without topics still answers so."""
    for topic in ("log", "orders"):
        t.add(f"{topic}, produce", c.produce(topic))
        t.add(f"{topic}, consume", c.consume(topic, 0, max_records=1))
        t.add(f"{topic}, find", c.find(topic, "latest"))
        t.add(f"{topic}, describe", c.describe(topic))
    t.add("orders, commit", c.commit("g", "orders"))
    t.add("delete", c.delete("orders"))
    t.add("list", c.topics())
    t.add("list groups", c.groups())
    t.add("delete a group", c.delete_group("g"))
    t.one("a producer ID", "kafka", c.kafka, "InitProducerId", 4, transactional_id=None)


def rules(t, connect):
    admin = connect("admin")
    for topic in ("shop.orders", "shop.secret", "bank.orders"):
        prepare(admin.create(topic))
    for topic in ("log", "shop.orders"):
        prepare(admin.produce(topic), "v2")
    for group, topic in (("shop.group", "shop.orders"), ("shop.group", "bank.orders"), ("bank.group", "bank.orders")):
        prepare(admin.commit(group, topic, 0))
    for user in ("nobody", "reader", "writer", "owner", "narrow"):
        c = connect(user)
        for topic in ("log", "shop.orders"):
            t.add(f"{user}, produce to {topic}", c.produce(topic))
            t.add(f"{user}, consume {topic}", c.consume(topic, 0, max_records=1))
            t.add(f"{user}, stream {topic}", c.tail(topic, 0, max_records=1))
            t.add(f"{user}, find in {topic}", c.find(topic, "earliest"))
        t.add(f"{user}, produce to a similar name", c.produce("shop.secrets"))
        t.add(f"{user}, consume a similar name", c.consume("shop.secrets", 0))
        t.add(f"{user}, describe", c.describe("shop.secret"))
        t.add(f"{user}, describe a similar name", c.describe("shop.secrets"))
        t.add(f"{user}, list topics", c.topics())
        t.add(f"{user}, list groups", c.groups())
        t.add(f"{user}, describe a group", c.group("shop.group"))
        t.one(f"{user}, the coordinator", "kafka", c.kafka, "FindCoordinator", 3, key="shop.group")
        t.one(f"{user}, a producer ID", "kafka", c.kafka, "InitProducerId", 4, transactional_id=None)
        t.one(f"{user}, a transactional ID", "kafka", c.kafka, "InitProducerId", 4, transactional_id="shop.tx", transaction_timeout_ms=1000)
        t.one(f"{user}, list transactions", "kafka", c.kafka, "ListTransactions", 0)
        with t.auditing(admin):
            t.add(f"{user}, create", c.create("shop.new-{}"))
            t.add(f"{user}, grow", c.grow("shop.new-{}", 2))
            t.add(f"{user}, change", c.retain("shop.new-{}", 7000))
            t.add(f"{user}, delete records", c.trim("shop.orders", 0))
            t.add(f"{user}, delete", c.delete("shop.new-{}"))
            t.add(f"{user}, commit", c.commit("shop.group-{}", "shop.orders"))
            t.add(f"{user}, commit for a foreign topic", c.commit("shop.group-{}", "bank.orders"))
            t.add(f"{user}, delete a group", c.delete_group("shop.group-{}"))
    c = connect("reader")
    t.add("a denial", c.consume("shop.secret", 0))
    t.add("a foreign topic", c.consume("bank.orders", 0))
    t.add("a foreign topic that is missing", c.consume("bank.absent", 0))
    t.add("a foreign invalid name", c.consume("a b", 0))
    good = dict(topic="shop.orders", records=[dict(value=b"s")])
    t.one("a stream that turns to a foreign topic", "v2", connect("writer").stream, "v2", "ProduceStream", good, {**good, "topic": "bank.orders"})
    t.one("a stream that is denied", "v1", c.stream, "v1", "ProduceStream", dict(record=dict(value=b"s")))
    for user, name in (("writer", "shop.tx"), ("writer", "bank.tx"), ("narrow", "shop.orders"), ("narrow", "shop.tx")):
        transaction = Transaction(connect(user), name, starter=admin)
        t.add(f"{user}, transaction {name}, add", transaction.add("shop.orders"))
        t.add(f"{user}, transaction {name}, produce", transaction.send("shop.orders", b"t", 0))
        t.add(f"{user}, transaction {name}, add a group", transaction.ask("AddOffsetsToTxn", group_id="shop.group"))
        t.add(f"{user}, transaction {name}, end", transaction.ask("EndTxn", committed=False))


def limits(t, connect):
    c = connect("admin")

    def metered(call):
        before = c.node.throttled_calls()
        answer = call()
        assert answer.startswith(("OK", "200", "{")) and "error_code" not in answer, answer
        return "throttled" if c.node.throttled_calls() > before else "not throttled"

    for topic, protocol, size in TOPIC_METERS:
        prepare(c.create(topic))
        t.one(f"produce {size} bytes of {RATE} to a topic", protocol, metered, c.produce(topic, b"x" * size)[protocol])
        t.one(f"consume {size} bytes of {RATE} of a topic", protocol, metered, c.consume(topic, 0)[protocol])
    for user, protocol, size in USER_METERS:
        client, end = connect(user), end_of(c, "log")
        t.one(f"produce {size} bytes of {RATE} as a user", protocol, metered, client.produce("log", b"x" * size)[protocol])
        t.one(f"consume {size} bytes of {RATE} as a user", protocol, metered, client.consume("log", end)[protocol])

    # At a byte a second these calls are throttled for many minutes. They are never awaited.
    value = b"x" * 1500
    starts = {"v2": lambda: c.start("v2", "Produce", dict(topic="slow.v2", records=[dict(value=value)])),
              "http": lambda: c.send_http("POST", "/topics/slow.http", {"record": {"value": "eHh4" * 500}}),
              "kafka": c.produce("slow.kafka", value)["kafka"]}
    pending = []
    for protocol, start in starts.items():
        prepare(c.create(f"slow.{protocol}"))
        before = c.node.throttled_calls()
        pending.append(start())
        eventually("the call is throttled", lambda: c.node.throttled_calls() > before)
        read = c.start("v2", "Consume", dict(topic=f"slow.{protocol}", wait_milliseconds=3000)).result()
        t.one("a throttled append", protocol, str, "is in the log" if read.records else "is not in the log yet")
    t.add("produce far over the rate", c.produce("slow.v2"))
    prepare(c.create("slow.reads"))
    prepare(c.produce("slow.reads", value), "v2")
    t.one("the read that goes far over the rate", "kafka", c.fetch, "slow.reads", 0)
    t.add("consume far over the rate", c.consume("slow.reads", 0))
    t.add("a stream far over the rate", c.tail("slow.reads", 0))
    t.add("find far over the rate", c.find("slow.reads", "latest"))
    with t.auditing(c):
        t.add("partitions within the limit", c.create("few.{}", 2))
        t.add("create beyond the partitions", c.create("few.more"))
        t.add("grow beyond the partitions", c.grow("few.{}", 3))
        t.add("create without retention", c.create("kept.{}"))
        t.add("kept bytes within the limit", c.create("kept.{}", kept_bytes=5000))
        t.add("change beyond the kept bytes", c.retain("kept.{}", 5001))


def run(start, certificates):
    """`start(number, *flags)` starts a node. Returns the rows."""
    tls = [part for use in ("server", "peer") for kind, name in (("cert", "n5.pem"), ("key", "n5-key.pem"), ("ca", "ca.pem"))
           for part in (f"--{use}-tls-{kind}-file", certificates / name)]
    for flag, name, content in (("--acl-model-file", "model.conf", MODEL), ("--acl-policy-file", "policy.csv", POLICY),
                                ("--limits-file", "limits.yaml", LIMITS)):
        (certificates / name).write_text(content)
        tls += [flag, certificates / name]
    maxima = ["--max-record-bytes", str(MAXIMUM_RECORD_BYTES), "--max-batch-bytes", str(MAXIMUM_BATCH_BYTES)]
    plain, dev, empty, secure = nodes = [start(1, "--bootstrap", *maxima), start(3, "--dev"), start(4, "--bootstrap"), start(5, "--bootstrap", *tls)]
    for node in nodes:
        node.await_ready()
    # The entries of a new cluster's first round of retention would count against the bytes of a read, if they came between records.
    eventually("the first round is committed", lambda: plain.metric("proglog_raft_commit_index") >= 5)
    t, leader = Table(), Client(plain)

    def section(cases, *arguments):
        t.section = cases.__name__.replace("_", " ")
        cases(t, *arguments)

    for cases in (appends, reads, offsets, names, sizes, producers, transactions, topics, groups):
        section(cases, leader)
    # The recorded refusals are those that a follower still gives with this flag. test_one_address.py has the default.
    second = start(2, "--no-forwarding", "--start-join-addrs", f"{plain.host}:8401", *maxima)
    section(first_use, Client(dev))
    section(version_1, Client(empty))
    for cases in (rules, limits):
        section(cases, lambda user: Client(secure, certificates, user))
    second.await_ready()
    section(follower, Client(second), leader)
    return t.rows
