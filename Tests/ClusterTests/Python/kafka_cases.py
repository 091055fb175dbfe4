"""Requests that Apache Kafka and logd are to answer alike. Each scenario runs with the oldest and with the newest versions that both serve."""

import struct
import uuid

from kafka.record.default_records import DefaultRecordBatchBuilder
from kafka.record.legacy_records import LegacyRecordBatchBuilder
from kafka.record.util import calc_crc32c

from kafka_support import CODECS, eventually

SCENARIOS = []
# Milliseconds. Topics whose records have this time are created without retention.
TIME = 1_700_000_000_000
YEAR_2100 = 4_102_444_800_000
# A marker is years younger than TIME. Kafka would begin a new segment for it, and a Fetch reads one segment.
ONE_SEGMENT = dict(retention_ms="-1", segment_ms=str(YEAR_2100))
UNKNOWN_ID = uuid.UUID(int=0x1234 << 64 | 5)
MISSING = "missing"
# Where fields are in a batch, and their formats.
FIELDS = dict(base_offset=(0, ">q"), length=(8, ">i"), magic=(16, ">b"), attributes=(21, ">h"), last_offset_delta=(23, ">i"),
              max_timestamp=(35, ">q"), epoch=(51, ">h"), sequence=(53, ">i"), count=(57, ">i"))


def scenario(function):
    SCENARIOS.append(function)
    return function


def batch(times=(TIME,), key=b"k", value=b"v", headers=(), codec=0, producer=-1, epoch=None, sequence=-1, transactional=False, offsets=None, **wrong):
    """A record for each of `times`. `wrong` overwrites fields of the header, under a checksum that matches."""
    builder = DefaultRecordBatchBuilder(2, codec, False, producer, min(producer, 0) if epoch is None else epoch, sequence, 1 << 30)
    for offset, time in zip(offsets or range(len(times)), times):
        builder.append(offset, time, key, value, list(headers))
    data = bytearray(builder.build())
    data[22] |= 0x10 * transactional
    for name, content in wrong.items():
        struct.pack_into(FIELDS[name][1], data, FIELDS[name][0], content)
    struct.pack_into(">I", data, 17, calc_crc32c(bytes(data[21:])))
    return bytes(data)


def produce(k, case, records, **given):
    given = {"acks": -1, "transactional_id": None, "records": records, **given}
    return k.ask("Produce", case, **given) if case else k.do("Produce", 9, **given)


def fetch(k, case, **given):
    topic_id = k.ids.get(given.get("topic", k.name), UNKNOWN_ID)
    return k.ask("Fetch", case, **{"topic_id": topic_id, "partition_max_bytes": 1 << 20, "forgotten_topics_data": [], **given})


def offset_at(k, case, timestamp, **given):
    return k.ask("ListOffsets", case, replica_id=-1, timestamp=timestamp, **given)


def committed(k, case, **given):
    return k.ask("OffsetFetch", case, **{"partition_indexes": [0], **given})


def commit(k, case, **given):
    return k.ask("OffsetCommit", case, **{"committed_offset": 1, **given})


def setting(k, case, name, **given):
    return k.ask("DescribeConfigs", case, configuration_keys=[name], **given)


# The cluster

@scenario
def cluster(k):
    k.create()
    k.ask("ApiVersions", "a client", client_software_name="probe", client_software_version="1.0")
    k.ask("ApiVersions", "a client's name with a space", since=3, client_software_name="a b", client_software_version="1.0")
    k.ask("DescribeCluster", "brokers")
    k.ask("DescribeCluster", "authorized operations", include_cluster_authorized_operations=True)
    k.ask("DescribeCluster", "controllers", since=1, endpoint_type=2)
    k.ask("DescribeCluster", "an unknown type of endpoint", since=1, endpoint_type=9)
    k.ask("SaslHandshake", "a listener without passwords", mechanism="PLAIN")
    k.ask("SaslAuthenticate", "no handshake", auth_bytes=b"\0ann\0sesame")
    for case, key, kind in [("a group", k.name, 0), ("an empty name", "", 0), ("a transactional ID", k.name, 1), ("an unknown type", k.name, 9)]:
        k.ask("FindCoordinator", case, since=min(kind, 1), key=key, coordinator_keys=[key], key_type=kind)
    k.ask("FindCoordinator", "several keys", since=4, coordinator_keys=["a", "b", "a"])
    k.ask("FindCoordinator", "no key", since=4, coordinator_keys=[])
    k.ask("DescribeQuorum", "the metadata log", topic_name="__cluster_metadata")
    k.ask("DescribeQuorum", "another topic", topic_name=k.name)
    k.ask("DescribeQuorum", "another partition", topic_name="__cluster_metadata", partition_index=1)


@scenario
def replicas(k):
    k.create(partitions=2, retention_ms="-1")
    produce(k, None, batch())
    k.ask("DescribeLogDirs", "a partition", partitions=[0])
    k.ask("DescribeLogDirs", "an unknown partition", partitions=[7])
    k.ask("DescribeLogDirs", "an unknown topic", topic=MISSING, partitions=[0])
    k.ask("DescribeLogDirs", "no topic", topics=[])
    k.ask("ElectLeaders", "a partition", partitions=[0])
    k.ask("ElectLeaders", "unclean", since=1, election_type=1, partitions=[0])
    k.ask("ElectLeaders", "an unknown partition", partitions=[7])
    k.ask("ElectLeaders", "an unknown topic", topic=MISSING, partitions=[0])
    k.ask("ElectLeaders", "all partitions", topic_partitions=None, keep="replica_election_results")
    k.ask("AlterPartitionReassignments", "the same replicas", replicas=[k.broker])
    k.ask("AlterPartitionReassignments", "an unknown broker", replicas=[77])
    k.ask("AlterPartitionReassignments", "a broker twice", replicas=[k.broker] * 2)
    k.ask("AlterPartitionReassignments", "no replica", replicas=[])
    k.ask("AlterPartitionReassignments", "cancelling none", replicas=None)
    k.ask("AlterPartitionReassignments", "an unknown partition", partition_index=7, replicas=[k.broker])
    k.ask("AlterPartitionReassignments", "an unknown topic", name=MISSING, replicas=[k.broker])
    k.ask("ListPartitionReassignments", "all", topics=None)
    k.ask("ListPartitionReassignments", "a partition", partition_indexes=[0])
    k.ask("ListPartitionReassignments", "an unknown topic", name=MISSING, partition_indexes=[0])


@scenario
def metadata(k):
    topic_id = k.create(partitions=2)
    k.ask("Metadata", "a topic")
    k.ask("Metadata", "a topic twice", topics=[{}, {}])
    k.ask("Metadata", "all topics", topics=None if k.versions["Metadata"] else [], keep="topics")
    k.ask("Metadata", "no topic", since=1, topics=[])
    k.ask("Metadata", "an unknown topic", name=MISSING)
    k.ask("Metadata", "an unknown topic, not to be created", since=4, name=MISSING, allow_auto_topic_creation=False)
    for case, name in [("an empty name", ""), ("a name with a space", "a b"), ("two dots", ".."), ("a name of 250 characters", "n" * 250)]:
        k.ask("Metadata", case, name=name)
    k.ask("Metadata", "by ID", since=12, name=None, topic_id=topic_id)
    k.ask("Metadata", "an unknown ID", since=12, name=None, topic_id=UNKNOWN_ID)
    k.ask("Metadata", "authorized operations", since=8, include_topic_authorized_operations=True)


# Topics

@scenario
def creating_topics(k):
    def create(case, since=0, **given):
        name = f"{k.name}-{len(k.answers)}"
        k.ask("CreateTopics", case, since, **{"name": name, "num_partitions": 1, "replication_factor": 1, "assignments": [], "configs": [], **given})

    def assigned(case, *indexes, brokers=(k.broker,), **given):
        assignments = [dict(partition_index=index, broker_ids=list(brokers)) for index in indexes]
        create(case, **{"num_partitions": -1, "replication_factor": -1, "assignments": assignments, **given})

    create("a topic", name=k.name, num_partitions=3)
    create("a topic that exists", name=k.name)
    create("validating one that exists", name=k.name, validate_only=True)
    create("validating", name=k.name + "-not", validate_only=True)
    k.ask("Metadata", "a topic that was only validated", name=k.name + "-not")
    create("defaults", num_partitions=-1, replication_factor=-1)
    create("no topic", topics=[])
    create("a topic twice", topics=[{}, {}])
    create("a good and a bad topic", topics=[{}, {"name": "a b"}])
    for count in (0, -2):
        create(f"{count} partitions", num_partitions=count)
    for factor in (0, -2, 3):
        create(f"replication factor {factor}", replication_factor=factor)
    for case, name in [("an empty name", ""), ("a dot", "."), ("a slash", "a/b"), ("an umlaut", "ä"), ("a name of 250 characters", "n" * 250),
                       ("a name of 249 characters", k.name.ljust(249, "n")), ("two underscores first", "__" + k.name)]:
        create(case, name=name)
    k.create(k.name + ".x")
    create("a name that differs by dot and underscore", name=k.name + "_x")
    assigned("assignments", 0, 1)
    assigned("assignments and a count", 0, num_partitions=1)
    assigned("assignments and a factor", 0, replication_factor=1)
    assigned("assignments with a gap", 0, 2)
    assigned("a partition assigned twice", 0, 0)
    assigned("an assignment to an unknown broker", 0, brokers=[77])
    assigned("an assignment to no broker", 0, brokers=[])
    assigned("an assignment to a broker twice", 0, brokers=[k.broker] * 2)
    for name, value in [("retention.ms", "1000"), ("retention.ms", None), ("retention.ms", "abc"), ("no.such", "1")]:
        create(f"{name}={value}", configs=[dict(name=name, value=value)])


@scenario
def changing_topics(k):
    k.create()

    def grow(case, count, **given):
        k.ask("CreatePartitions", case, **{"count": count, "assignments": None, **given})

    grow("more", 2)
    grow("as many", 2)
    grow("fewer", 1)
    grow("a negative count", -1)
    grow("validating", 9, validate_only=True)
    grow("an unknown topic", 2, name=MISSING)
    grow("an invalid name", 2, name="a b")
    grow("with an assignment", 3, assignments=[dict(broker_ids=[k.broker])])
    k.ask("Metadata", "a topic that has grown")
    grow("too few assignments", 5, assignments=[dict(broker_ids=[k.broker])])
    grow("a topic twice", 6, topics=[{}, {}])
    k.create(k.name + "-b")
    grow("an assignment to an unknown broker", 2, name=k.name + "-b", assignments=[dict(broker_ids=[77])])

    def delete(case, *names):
        k.ask("DeleteTopics", case, topic_names=list(names), topics=[dict(name=name) for name in names])

    delete("a topic", k.name)
    k.ask("Metadata", "a deleted topic")
    delete("an unknown topic", MISSING)
    delete("an invalid name", "a b")
    delete("no topic")
    delete("a topic twice", k.name + "-b", k.name + "-b")
    first, second = k.create(), k.create(k.name + "-c")
    k.ask("DeleteTopics", "by ID", since=6, name=None, topic_id=first)
    k.ask("DeleteTopics", "an unknown ID", since=6, name=None, topic_id=UNKNOWN_ID)
    k.ask("DeleteTopics", "neither name nor ID", since=6, name=None)
    k.ask("DeleteTopics", "a name and another ID", since=6, name=k.name + "-c", topic_id=UNKNOWN_ID)
    k.ask("DeleteTopics", "both name and ID", since=6, name=k.name + "-c", topic_id=second)


@scenario
def settings(k):
    k.create(retention_ms="1000")

    def alter(case, name, value, operation=0, **given):
        k.ask("IncrementalAlterConfigs", case, name=name, value=value, config_operation=operation, **given)

    k.ask("DescribeConfigs", "all of a topic", configuration_keys=None)
    setting(k, "one that is set", "retention.ms")
    setting(k, "synonyms", "retention.ms", include_synonyms=True)
    setting(k, "an unknown one", "no.such")
    setting(k, "an unknown topic", "retention.ms", resource_name=MISSING)
    setting(k, "an invalid name", "retention.ms", resource_name="a b")
    setting(k, "an unknown type of resource", "retention.ms", resource_type=99)
    setting(k, "synonyms of a default", "delete.retention.ms", include_synonyms=True)
    for case, name in [("this broker", str(k.broker)), ("the defaults of brokers", ""), ("another broker", "77"), ("a broker that is no number", "x")]:
        setting(k, case, "num.partitions", resource_type=4, resource_name=name)
    alter("setting", "retention.bytes", "5000")
    setting(k, "after setting", "retention.bytes")
    alter("validating", "retention.bytes", "6000", validate_only=True)
    setting(k, "after validating", "retention.bytes")
    alter("deleting", "retention.bytes", None, 1)
    setting(k, "after deleting", "retention.bytes")
    alter("appending", "cleanup.policy", "compact", 2)
    setting(k, "after appending", "cleanup.policy")
    alter("subtracting", "cleanup.policy", "delete", 3)
    setting(k, "after subtracting", "cleanup.policy")
    alter("setting segment.ms", "segment.ms", "100000")
    setting(k, "after setting segment.ms", "segment.ms")
    alter("appending to a number", "retention.ms", "1", 2)
    alter("deleting an unknown one", "no.such", None, 1)
    alter("setting null", "retention.ms", None)
    alter("a setting twice", "retention.ms", "1", configs=[{}, {}])
    alter("a topic twice", "retention.ms", "1", resources=[{}, {}])
    alter("an unknown topic", "retention.ms", "1", resource_name=MISSING)
    alter("an unknown type of resource", "retention.ms", "1", resource_type=99)
    alter("a broker", "log.cleaner.threads", "1", resource_type=4, resource_name="", validate_only=True)
    for pair in ["no.such=1", "retention.ms=abc", "retention.ms=-2", "retention.ms=0", "retention.ms= 5 ", "retention.ms=", "retention.bytes=-2",
                 "retention.bytes=0", "cleanup.policy=both", "cleanup.policy=", "cleanup.policy=compact, delete", "delete.retention.ms=-1",
                 "min.compaction.lag.ms=-1", "max.compaction.lag.ms=0", "segment.ms=abc", "segment.bytes=1", "min.insync.replicas=0",
                 "min.insync.replicas=2", "compression.type=zstd", "compression.type=rar", "compression.zstd.level=3", "max.message.bytes=-1",
                 "min.cleanable.dirty.ratio=2", "message.timestamp.type=LogAppendTime", "message.timestamp.type=Now", "preallocate=maybe",
                 "remote.storage.enable=false", "remote.storage.enable=true", "local.retention.ms=-2", "message.format.version=2.8",
                 "unclean.leader.election.enable=TRUE"]:
        alter(pair, *pair.split("="), validate_only=True)
    k.ask("AlterConfigs", "replacing", name="retention.bytes", value="7000")
    setting(k, "what replacing has set", "retention.bytes")
    setting(k, "what replacing has left out", "cleanup.policy")
    setting(k, "what replacing has left out of retention", "retention.ms")
    k.ask("AlterConfigs", "validating", name="retention.bytes", value="1", validate_only=True)
    k.ask("AlterConfigs", "an unknown setting", name="no.such", value="1")
    k.ask("AlterConfigs", "nonsense", name="retention.ms", value="abc")
    k.ask("AlterConfigs", "null", name="retention.ms", value=None)
    k.ask("AlterConfigs", "a setting twice", name="retention.ms", value="1", configs=[{}, {}])
    k.ask("AlterConfigs", "an unknown topic", resource_name=MISSING, configs=[])


# Records

@scenario
def producing(k):
    k.create(partitions=2, retention_ms="-1")
    produce(k, "a record", batch())
    produce(k, "acks=1", batch([TIME] * 3), acks=1)
    produce(k, "null key and value, and headers", batch(key=None, value=None, headers=[("h", b"1"), ("h", None)]))
    produce(k, "empty key and value", batch(key=b"", value=b""))
    produce(k, "no timestamp", batch([-1]))
    produce(k, "two partitions", batch(), partition_data=[{"index": 0}, {"index": 1}])
    produce(k, "a good and an unknown partition", batch(), partition_data=[{"index": 0}, {"index": 7}])
    fetch(k, "what was produced")
    produce(k, "an unknown topic", batch(), name=MISSING)
    produce(k, "an invalid name", batch(), name="a b")
    produce(k, "a negative partition", batch(), index=-1)
    produce(k, "acks=2", batch(), acks=2)
    produce(k, "acks=2 to an unknown topic", batch(), acks=2, name=MISSING)
    produce(k, "no topic", batch(), topic_data=[])
    k.create(k.name + "-compact", cleanup_policy="compact")
    produce(k, "no key for a compacted topic", batch([TIME] * 2, key=None), name=k.name + "-compact")
    produce(k, "a tombstone", batch(value=None), name=k.name + "-compact")
    k.create(k.name + "-small", max_message_bytes="100")
    produce(k, "more than max.message.bytes", batch(value=bytes(200)), name=k.name + "-small")


@scenario
def batches(k):
    old = LegacyRecordBatchBuilder(1, 0, 1 << 20)
    old.append(0, TIME, b"k", b"v")
    two, large = [TIME] * 2, bytes(1000)
    cases = {
        **{codec: batch(two, value=large, codec=number + 1) for number, codec in enumerate(CODECS)},
        "empty records": b"", "a few bytes": b"abc", "half a batch": batch()[:40], "a batch cut short": batch()[:-1],
        "a wrong checksum": batch()[:-1] + b"!", "two batches": batch() * 2, "bytes after the batch": batch() + b"abc",
        "the format of Kafka 0.10": bytes(old.build()), "magic 3": batch(magic=3), "a negative length": batch(length=-1),
        "a base offset of 5": batch(base_offset=5), "a count of 0": batch(count=0), "a count too high": batch(count=2, last_offset_delta=1),
        "a count too low": batch(two, count=1, last_offset_delta=0), "a wrong last offset": batch(two, last_offset_delta=5),
        "offsets with a gap": batch(two, offsets=[0, 2]), "offsets out of order": batch(two, offsets=[1, 0], last_offset_delta=1),
        "an unknown codec": batch(attributes=7), "gzip that is none": batch(attributes=1), "a control batch": batch(attributes=0x20),
        "LogAppendTime from the client": batch(attributes=8), "a wrong largest timestamp": batch(max_timestamp=5),
        "a timestamp in 2100": batch([YEAR_2100]), "a negative timestamp": batch([-5]), "a producer without a sequence": batch(producer=1),
        "a record of 2 MB": batch(value=bytes(2_000_000)), "a transaction without an ID": batch(producer=1, sequence=0, transactional=True),
    }
    k.create(partitions=len(cases), retention_ms="-1")
    for index, (case, records) in enumerate(cases.items()):
        produce(k, case, records, index=index)
    for index, codec in enumerate(CODECS[:3]):
        fetch(k, codec, partition=index)
    k.create(k.name + "-zstd", retention_ms="-1")
    produce(k, None, cases["zstd"], name=k.name + "-zstd")
    fetch(k, "zstd", topic=k.name + "-zstd")
    offset_at(k, "a batch with a wrong largest timestamp", TIME, partition_index=list(cases).index("a wrong largest timestamp"))
    k.create(k.name + "-time", retention_ms="-1")
    produce(k, None, batch([TIME, TIME + 9], max_timestamp=TIME), name=k.name + "-time")
    offset_at(k, "a record later than its batch says", TIME + 9, name=k.name + "-time")


@scenario
def idempotence(k):
    k.create(partitions=2, retention_ms="-1")
    producer = k.ask("InitProducerId", "no transactional ID", transactional_id=None).producer_id

    def send(case, sequence, epoch=1, count=1, **given):
        produce(k, case, batch([TIME] * count, producer=producer, epoch=epoch, sequence=sequence), **given)

    k.ask("InitProducerId", "a new epoch without a transactional ID", since=3, transactional_id=None, producer_id=producer, producer_epoch=0)
    k.ask("DescribeProducers", "none", partition_indexes=[0])
    send("a first batch", 0, count=2)
    send("a first batch again", 0, count=2)
    send("a part of a batch again", 1)
    send("a gap", 5)
    for sequence in range(2, 8):
        send(None, sequence)
    send("the fifth last batch again", 3)
    send("the sixth last batch again", 2)
    send("an older epoch", 8, epoch=0)
    send("a newer epoch that does not begin at 0", 8, epoch=2)
    send("a newer epoch", 0, epoch=3)
    k.ask("DescribeProducers", "one", partition_indexes=[0])
    k.ask("DescribeProducers", "an unknown partition", partition_indexes=[7])
    k.ask("DescribeProducers", "an unknown topic", name=MISSING, partition_indexes=[0])
    k.ask("DescribeProducers", "an invalid name", name="a b", partition_indexes=[0])
    send("an unknown producer that does not begin at 0", 9, index=1)


@scenario
def reading(k):
    k.create(partitions=2, retention_ms="-1")
    for case, timestamp in [("earliest", -2), ("latest", -1), ("a time", TIME)]:
        offset_at(k, f"{case} of an empty partition", timestamp)
    offset_at(k, "the largest timestamp of an empty partition", -3, since=7)
    fetch(k, "an empty partition")
    for times in ([TIME, TIME + 20, TIME + 10], [TIME + 50], [TIME + 30]):
        produce(k, None, batch(times))
    produce(k, None, batch(), index=1)
    for offset in (0, 1, 4, 5, 6, -1):
        fetch(k, f"from offset {offset} of 5", fetch_offset=offset)
    fetch(k, "read_committed", isolation_level=1)
    fetch(k, "one byte of a partition", partition_max_bytes=1)
    fetch(k, "one byte of two partitions", max_bytes=1, partitions=[{"partition": 0}, {"partition": 1}])
    fetch(k, "one byte of each partition", partition_max_bytes=1, partitions=[{"partition": 0}, {"partition": 1}])
    fetch(k, "more than there is", min_bytes=1 << 20, max_wait_ms=50)
    fetch(k, "an unknown topic", topic=MISSING)
    fetch(k, "a good and an unknown partition", partitions=[{"partition": 1}, {"partition": 7}])
    fetch(k, "no topic", topics=[])
    fetch(k, "a rack", since=11, rack_id="elsewhere")
    fetch(k, "a new session", since=7, session_epoch=0, fetch_offset=5)
    fetch(k, "an unknown session", since=7, session_id=5, session_epoch=1)
    fetch(k, "the current epoch", since=9, current_leader_epoch=k.epoch, fetch_offset=5)
    fetch(k, "a later epoch", since=9, current_leader_epoch=k.epoch + 1, fetch_offset=5)
    for case, timestamp in [("earliest", -2), ("latest", -1), ("time 0", 0), ("a time within a batch", TIME + 5), ("an exact time", TIME + 50),
                            ("a time after all", TIME + 51), ("the largest timestamp", -3), ("the earliest local offset", -4), ("time -9", -9)]:
        offset_at(k, case, timestamp)
    offset_at(k, "an unknown topic", -1, name=MISSING)
    offset_at(k, "an unknown partition", -1, partition_index=7)
    offset_at(k, "a partition twice", -1, partitions=[{}, {}])
    offset_at(k, "a later epoch", -1, since=4, current_leader_epoch=k.epoch + 1)
    for case, given in [("the current epoch", {}), ("a later epoch", {"leader_epoch": k.epoch + 1}), ("no epoch", {"leader_epoch": -1}),
                        ("a client in a later epoch", {"current_leader_epoch": k.epoch + 1}), ("an unknown topic", {"topic": MISSING}),
                        ("an unknown partition", {"partition": 7})]:
        k.ask("OffsetForLeaderEpoch", case, **{"replica_id": -1, "leader_epoch": k.epoch, **given})
    for case, offset in [("within a batch", 1), ("before the start", 0), ("past the end", 6), ("offset -2", -2)]:
        k.ask("DeleteRecords", case, offset=offset)
    fetch(k, "a deleted offset")
    fetch(k, "a batch that is deleted in part", fetch_offset=1)
    offset_at(k, "earliest after deleting", -2)
    offset_at(k, "a deleted time", 0)
    k.ask("DeleteRecords", "everything", offset=-1)
    offset_at(k, "a time after deleting everything", 0)
    produce(k, "after deleting everything", batch())
    k.ask("DeleteRecords", "an unknown topic", name=MISSING)
    k.ask("DeleteRecords", "an unknown partition", partition_index=7)
    k.create(k.name + "-compact", cleanup_policy="compact")
    k.ask("DeleteRecords", "a compacted topic", name=k.name + "-compact")


# Groups

def joining(k, metadata=b"", **given):
    """What a consumer of the scenario's topic sends."""
    subscription = struct.pack(">hih", 0, 1, len(k.name)) + k.name.encode() + struct.pack(">i", len(metadata)) + metadata
    return {"session_timeout_ms": 600_000, "rebalance_timeout_ms": 600_000, "protocol_type": "consumer", "name": "range",
            "metadata": subscription, **given}


def new_member(k, case=None, **given):
    """From version 4 on, a member needs an ID before it joins."""
    if k.versions["JoinGroup"] < 4:
        return ""
    return (k.ask("JoinGroup", case, **joining(k, **given)) if case else k.do("JoinGroup", **joining(k, **given))).member_id


def acting(member, generation):
    return dict(member_id=member, generation_id=generation, generation_id_or_member_epoch=generation, protocol_type="consumer",
                protocol_name="range")


def describe(k, case, **given):
    k.ask("DescribeGroups", case, **{"groups": [k.name], **given})


def await_state(k, state):
    eventually(state, lambda: k.do("DescribeGroups", groups=[k.name]).groups[0].group_state == state)


@scenario
def unknown_groups(k):
    k.create()
    for case, group in [("an unknown group", k.name), ("an empty group ID", "")]:
        stranger = dict(group_id=group, **acting("stranger", 1))
        k.ask("JoinGroup", f"a member of {case}", **joining(k, **stranger))
        for api in ("SyncGroup", "Heartbeat", "LeaveGroup", "OffsetDelete"):
            k.ask(api, case, **stranger)
        commit(k, f"a member of {case}", **stranger)
        committed(k, case, group_id=group)
        describe(k, case, groups=[group])
        k.ask("DeleteGroups", case, groups_names=[group])
    commit(k, "an empty group ID", group_id="")
    committed(k, "what the empty group ID has committed", group_id="")
    k.do("DeleteGroups", groups_names=[""])
    for case, given in [("a session of 1 s", {"session_timeout_ms": 1000, "group_id": k.name + "-hasty"}), ("a session of 2 hours", {"session_timeout_ms": 7_200_000}),
                        ("no protocol", {"protocols": []}), ("no protocol type", {"protocol_type": ""})]:
        k.ask("JoinGroup", case, **joining(k, **given))
    describe(k, "a group that has refused all")
    describe(k, "no group", groups=[])


@scenario
def offsets(k):
    k.create(partitions=2)
    commit(k, "without a member", committed_offset=5, committed_metadata="note", committed_leader_epoch=3)
    committed(k, "one of two partitions", partition_indexes=[0, 1])
    committed(k, "all", since=2, topics=None)
    committed(k, "no topic", topics=[])
    committed(k, "an unknown topic", name=MISSING)
    committed(k, "an unknown partition", partition_indexes=[7])
    committed(k, "two groups", since=8, groups=[{}, {"group_id": MISSING}])
    commit(k, "null metadata", committed_metadata=None)
    committed(k, "null metadata")
    commit(k, "a negative offset", committed_offset=-5)
    committed(k, "a negative offset")
    commit(k, "4,096 bytes of metadata", committed_metadata="m" * 4096)
    commit(k, "4,097 bytes of metadata", committed_metadata="m" * 4097)
    commit(k, "an unknown topic", name=MISSING)
    commit(k, "a good and an unknown partition", partitions=[{}, {"partition_index": 7}])
    commit(k, "no topic", topics=[])
    commit(k, "a member of a group without members", **acting("stranger", 1))
    describe(k, "a group with offsets only")
    describe(k, "authorized operations", since=3, include_authorized_operations=True)
    k.ask("ListGroups", "a group with offsets only", keep="groups")
    k.ask("OffsetDelete", "an offset")
    committed(k, "a deleted offset")
    k.do("OffsetCommit", committed_offset=2, partition_index=1)
    k.ask("OffsetDelete", "a partition without an offset")
    k.ask("OffsetDelete", "an unknown topic", name=MISSING)
    k.ask("OffsetDelete", "an unknown partition", partition_index=7)
    k.ask("DeleteGroups", "a group with offsets only", groups_names=[k.name])
    committed(k, "a deleted group", partition_indexes=[1])
    k.do("OffsetCommit", committed_offset=2)
    k.do("DeleteTopics", topic_names=[k.name])
    k.create()
    eventually("the offset goes with its topic", lambda: k.do("OffsetFetch", 7, partition_indexes=[0]).topics[0].partitions[0].committed_offset < 0)


@scenario
def members(k):
    k.create()
    first = k.ask("JoinGroup", "the first member", **joining(k, member_id=new_member(k, "a member without an ID"))).member_id
    me = acting(first, 1)
    describe(k, "before the assignment")
    k.ask("Heartbeat", "before the assignment", **me)
    commit(k, "before the assignment", **me)
    k.ask("SyncGroup", "a wrong generation", **acting(first, 5))
    k.ask("SyncGroup", "an unknown member", **acting("stranger", 1))
    k.ask("SyncGroup", "another protocol", since=5, **{**me, "protocol_name": "other"})
    k.ask("SyncGroup", "no protocol", since=5, **{**acting("stranger", 1), "protocol_type": None, "protocol_name": None})
    k.ask("SyncGroup", "the leader", assignment=b"one", **me)
    k.ask("SyncGroup", "again", assignments=[], **me)
    describe(k, "a stable group")
    k.ask("ListGroups", "a stable group", keep="groups")
    for state in ("Stable", "stable", "Empty", "Nonsense"):
        k.ask("ListGroups", f"state {state}", since=4, states_filter=[state], keep="groups")
    for kind in ("classic", "consumer", "nonsense"):
        k.ask("ListGroups", f"type {kind}", since=5, types_filter=[kind], keep="groups")
    for case, who in [("a member", me), ("a wrong generation", acting(first, 5)), ("an unknown member", acting("stranger", 1)),
                      ("no member of a group with members", acting("", -1))]:
        k.ask("Heartbeat", case, **who)
        commit(k, case, **who)
    k.ask("DeleteGroups", "a group with members", groups_names=[k.name])
    k.ask("OffsetDelete", "a subscribed topic")
    k.ask("JoinGroup", "an unknown member", **joining(k, member_id="stranger"))
    k.ask("JoinGroup", "another protocol type", **joining(k, protocol_type="connect"))
    k.ask("JoinGroup", "no common protocol", **joining(k, name="other"))
    k.ask("LeaveGroup", "an unknown member", **acting("stranger", 1))

    newcomer = k.start("JoinGroup", **joining(k, b"second", member_id=new_member(k)))
    await_state(k, "PreparingRebalance")
    k.ask("Heartbeat", "in a rebalance", **me)
    k.ask("SyncGroup", "in a rebalance", **me)
    commit(k, "in a rebalance", **me)
    k.ask("JoinGroup", "the leader of two", **joining(k, member_id=first))
    second = k.finish(newcomer, "the second member").member_id
    waiting = k.start("SyncGroup", assignments=[], **acting(second, 2))
    k.ask("SyncGroup", "a leader that assigns itself nothing", assignments=[dict(member_id=second, assignment=b"two")], **acting(first, 2))
    k.finish(waiting, "a follower")
    k.ask("JoinGroup", "a follower again, unchanged", **joining(k, b"second", member_id=second))
    k.ask("LeaveGroup", "a member", **acting(second, 2))
    k.ask("Heartbeat", "after another has left", **acting(first, 2))
    k.ask("LeaveGroup", "no member", since=3, members=[])
    k.ask("LeaveGroup", "the last member", **acting(first, 2))
    describe(k, "a group that all have left")
    k.ask("ListGroups", "a group that all have left", keep="groups")
    commit(k, "a member that has left", **acting(first, 2))
    k.ask("DeleteGroups", "a group that all have left", groups_names=[k.name])
    describe(k, "a deleted group")


@scenario
def instances(k):
    if k.versions["JoinGroup"] < 5:
        return
    k.create()
    static = dict(group_instance_id="one")
    old = k.ask("JoinGroup", "a static member", **joining(k, **static)).member_id
    k.ask("SyncGroup", "a static member", assignment=b"one", **acting(old, 1), **static)
    new = k.ask("JoinGroup", "a static member restarts", **joining(k, **static)).member_id
    k.ask("SyncGroup", "a static member restarts", assignments=[], **acting(new, 1), **static)
    k.ask("JoinGroup", "a replaced instance", **joining(k, member_id=old, **static))
    for api in ("Heartbeat", "SyncGroup", "OffsetCommit", "LeaveGroup"):
        k.ask(api, "a replaced instance", **acting(old, 1), **static)
        k.ask(api, "an unknown instance", **acting(new, 1), group_instance_id="other")
    describe(k, "a static member")
    k.ask("JoinGroup", "a static member restarts with other user data", **joining(k, b"changed", **static))
    k.ask("LeaveGroup", "by instance alone", **acting("", 1), **static)


# Transactions

class Transactional:
    """A producer with the scenario's transactional ID."""

    def __init__(self, k, case, timeout=600_000):
        answer = k.ask("InitProducerId", case, transaction_timeout_ms=timeout)
        self.k, self.id, self.epoch = k, answer.producer_id, answer.producer_epoch

    def ask(self, api, case, **given):
        given = {"producer_id": self.id, "producer_epoch": self.epoch, "transactional_id": self.k.name, **given}
        if api == "AddPartitionsToTxn":
            given = {"partitions": [0], **given, **{"v3_and_below_" + name: value for name, value in given.items()}}
        answer = self.k.ask(api, case, **given) if case else self.k.do(api, **given)
        if api == "EndTxn" and self.k.versions[api] >= 5 and answer.error_code == 0:
            self.epoch = answer.producer_epoch
        return answer

    def open(self):
        """From Produce 12 on, the first batch does that."""
        if self.k.versions["Produce"] < 12:
            self.ask("AddPartitionsToTxn", None)

    def send(self, case, sequence, epoch=None, **given):
        records = batch(producer=self.id, epoch=self.epoch if epoch is None else epoch, sequence=sequence, transactional=True)
        produce(self.k, case, records, **{"transactional_id": self.k.name, **given})


def look_at_transaction(k, case):
    k.ask("DescribeTransactions", case, transactional_ids=[k.name])
    k.ask("ListTransactions", case, keep="transaction_states")
    fetch(k, f"read_committed, {case}", isolation_level=1)
    fetch(k, f"read_uncommitted, {case}")
    offset_at(k, f"read_committed, {case}", -1, since=2, isolation_level=1)
    offset_at(k, f"read_uncommitted, {case}", -1)
    committed(k, case)
    committed(k, f"stable offsets, {case}", since=7, require_stable=True)


@scenario
def transactions(k):
    k.create(partitions=2, **ONE_SEGMENT)
    producer = Transactional(k, "a new transactional ID")
    look_at_transaction(k, "no transaction yet")
    producer.ask("EndTxn", "committing nothing", committed=True)
    producer.ask("EndTxn", "aborting nothing", committed=False)
    producer.send("no open transaction", 0)
    producer.ask("AddPartitionsToTxn", "a good and an unknown partition", partitions=[0, 7])
    producer.ask("AddPartitionsToTxn", "an unknown topic", name=MISSING)
    producer.ask("AddPartitionsToTxn", "a partition")
    producer.ask("AddPartitionsToTxn", "a partition again")
    producer.send("in a transaction", 0)
    producer.send("in a transaction again", 0)
    producer.send("a partition outside the transaction", 0, index=1)
    k.ask("DescribeProducers", "an open transaction", partition_indexes=[0])
    offset_at(k, "read_committed, a time in an open transaction", TIME, since=2, isolation_level=1)
    producer.ask("AddOffsetsToTxn", "a group")
    producer.ask("TxnOffsetCommit", "an offset", committed_offset=4)
    producer.ask("TxnOffsetCommit", "an unknown topic", name=MISSING)
    producer.ask("TxnOffsetCommit", "too much metadata", committed_metadata="m" * 4097)
    producer.ask("TxnOffsetCommit", "an unknown member", since=3, **acting("stranger", 1))
    look_at_transaction(k, "an open transaction")
    for state in ("Ongoing", "Empty", "PrepareCommit", "Nonsense"):
        k.ask("ListTransactions", f"state {state}", state_filters=[state], keep="transaction_states")
    k.ask("ListTransactions", "another producer", producer_id_filters=[producer.id + 1], keep="transaction_states")
    producer.ask("EndTxn", "committing", committed=True)
    producer.ask("EndTxn", "committing again", committed=True)
    producer.ask("EndTxn", "aborting what is committed", committed=False)
    look_at_transaction(k, "a committed transaction")
    producer.ask("AddPartitionsToTxn", None)
    sequence = 0 if producer.epoch else 1
    producer.send("a second transaction", sequence)
    produce(k, "a plain batch of a producer in a transaction", batch(producer=producer.id, epoch=producer.epoch, sequence=sequence + 1))


@scenario
def aborting(k):
    k.create(**ONE_SEGMENT)
    producer = Transactional(k, "an ID that will abort")
    producer.ask("AddPartitionsToTxn", None)
    producer.send(None, 0)
    producer.ask("AddOffsetsToTxn", None)
    producer.ask("TxnOffsetCommit", None, committed_offset=4)
    producer.ask("EndTxn", "aborting", committed=False)
    producer.ask("EndTxn", "aborting again", committed=False)
    producer.ask("EndTxn", "committing what is aborted", committed=True)
    producer.send("after the abort", 1)
    producer.ask("TxnOffsetCommit", "after the abort")
    look_at_transaction(k, "an aborted transaction")
    offset_at(k, "the time of an aborted record", TIME)


@scenario
def fencing(k):
    k.create(retention_ms="-1")
    requests = ("AddPartitionsToTxn", "AddOffsetsToTxn", "EndTxn")
    for case, timeout in [("a timeout of 0", 0), ("a timeout of 30 minutes", 1_800_000), ("a timeout of 2 hours", 7_200_000)]:
        k.ask("InitProducerId", case, transactional_id=f"timeout-{timeout}-{k.versions['InitProducerId']}", transaction_timeout_ms=timeout)
    k.ask("InitProducerId", "an empty transactional ID", transactional_id="", transaction_timeout_ms=1000)
    k.ask("InitProducerId", "an ID without an epoch", since=3, transactional_id=MISSING, transaction_timeout_ms=1000, producer_id=5)
    k.ask("DescribeTransactions", "an unknown ID", transactional_ids=[k.name])
    k.ask("DescribeTransactions", "an empty ID", transactional_ids=[""])
    k.aliases.clear()  # One server may have given out IDs above, and the other none.
    old = Transactional(k, "an instance that will be fenced")
    for api in requests:
        old.ask(api, "an unknown transactional ID", transactional_id=k.name + "-unknown")
        old.ask(api, "an empty transactional ID", transactional_id="")
        old.ask(api, "another producer ID", producer_id=old.id + 1)
        old.ask(api, "a later epoch", producer_epoch=5)
    new = Transactional(k, "a second instance")
    for api in requests:
        old.ask(api, "a fenced producer")
    new.ask("AddPartitionsToTxn", None)
    new.ask("AddOffsetsToTxn", None)
    new.send(None, 0)
    old.send("a fenced producer", 0)
    old.ask("TxnOffsetCommit", "a fenced producer")
    old.ask("InitProducerId", "a fenced producer", since=3, transaction_timeout_ms=600_000)
    last = Transactional(k, "an instance that finds an open transaction")
    new.ask("EndTxn", "a transaction that a new instance has aborted", committed=True)
    offset_at(k, "read_committed, after a new instance has aborted", -1, isolation_level=1)
    last.ask("InitProducerId", "raising the own epoch", since=3, transaction_timeout_ms=600_000)
    last.ask("InitProducerId", "raising the own epoch again", since=3, transaction_timeout_ms=600_000)
