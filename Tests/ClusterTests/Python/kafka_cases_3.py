"""More cases like those of kafka_cases.py, mostly for Kafka 4's groups, transactions and tools."""

import hashlib
import struct

from kafka_cases import (MISSING, ONE_SEGMENT, TIME, UNKNOWN_ID, YEAR_2100, Transactional, acting, batch, commit, committed, describe, fetch, joining,
                         look_at_transaction, new_member, offset_at, produce, setting)
from kafka_support import eventually
from kafka_wire import MESSAGES

SCENARIOS = []


def scenario(function):
    SCENARIOS.append(function)
    return function


def slow_scenario(function):
    """It waits for timers, and all its names are its own. So its two runs need not follow each other."""
    function.overlaps = True
    return scenario(function)


# Groups of the consumer protocol (KIP-848)

class Member:
    """A consumer of the scenario's topic. It asks for `range`, with which both servers give it the same partitions."""

    def __init__(self, k, name, **given):
        self.k, self.id, self.epoch, self.owned = k, name, 0, []
        self.everything = {"rebalance_timeout_ms": 600_000, "subscribed_topic_names": [k.name], "server_assignor": "range", **given}

    def ask(self, case, **given):
        """A heartbeat whose answer it ignores."""
        given = {"member_id": self.id, "member_epoch": self.epoch, "topic_partitions": None, **given}
        return self.k.ask("ConsumerGroupHeartbeat", case, **given) if case else self.k.do("ConsumerGroupHeartbeat", **given)

    def beat(self, case=None, **given):
        answer = self.ask(case, **given)
        assert answer.error_code == 0, answer
        self.epoch = answer.member_epoch
        if answer.assignment:
            self.owned = [dict(topic_id=topic.topic_id, partitions=topic.partitions) for topic in answer.assignment.topic_partitions]

    def report(self, case=None, **given):
        """With all fields, as a client sends them when it joins and after an error."""
        self.everything.update(given)
        self.beat(case, topic_partitions=self.owned, **self.everything)

    def await_partitions(self, count):
        """Both servers take up to a second for a new target. It does not yet say that it has released anything."""
        eventually(f"{count} partitions", lambda: self.report() or sum(len(topic["partitions"]) for topic in self.owned) == count)

    def acting(self, later=0):
        return acting(self.id, self.epoch + later)


def look_at_group(k, case):
    k.ask("ConsumerGroupDescribe", case, group_ids=[k.name])
    k.ask("ListGroups", case, keep="groups")


@scenario
def malformed_heartbeats(k):
    k.create()
    member = Member(k, "a")
    for case, given in [
        ("an empty group ID", {"group_id": ""}), ("a group ID of spaces", {"group_id": " "}), ("an empty instance ID", {"instance_id": ""}),
        ("an empty rack", {"rack_id": ""}), ("no rebalance timeout", {"rebalance_timeout_ms": -1}), ("no subscription", {"subscribed_topic_names": None}),
        ("joining without a list of partitions", {"topic_partitions": None}), ("an unknown assignor", {"server_assignor": "sticky"}),
        ("joining with partitions", {"topic_partitions": [dict(topic_id=UNKNOWN_ID, partitions=[0])]}), ("epoch -3", {"member_epoch": -3}),
        ("pausing without an instance ID", {"member_epoch": -2}), ("a member of an unknown group", {"member_epoch": 1}),
        ("leaving an unknown group", {"member_epoch": -1}), ("no member ID after joining", {"member_id": "", "member_epoch": 1}),
        ("a pattern that is none", {"subscribed_topic_regex": "(", "since": 1}),
        ("a pattern that looks ahead", {"subscribed_topic_regex": "(?=a)a", "since": 1}),
    ]:
        member.ask(case, **{**member.everything, "topic_partitions": [], **given})
    look_at_group(k, "a group that has refused all heartbeats")
    k.ask("ConsumerGroupDescribe", "an empty group ID", group_ids=[""])
    k.ask("ConsumerGroupDescribe", "no group", group_ids=[])
    member.ask("joining without a member ID", member_id="", topic_partitions=[], **member.everything)


@scenario
def one_consumer(k):
    k.create(partitions=2)
    member = Member(k, "a", server_assignor=None, rack_id="north")
    member.report("joining")
    member.beat("acknowledging", topic_partitions=member.owned)
    member.beat("nothing new")
    member.report("all fields again")
    look_at_group(k, "one consumer")
    k.ask("ConsumerGroupDescribe", "authorized operations", group_ids=[k.name], include_authorized_operations=True)
    k.ask("ConsumerGroupDescribe", "a known and an unknown group", group_ids=[k.name, MISSING])
    describe(k, "a group of the consumer protocol")
    for kind in ("classic", "consumer"):
        k.ask("ListGroups", f"type {kind} of a consumer", since=5, types_filter=[kind], keep="groups")
    member.ask("an unknown member", member_id="stranger")
    member.ask("an unknown member leaves", member_id="stranger", member_epoch=-1)
    member.ask("an unknown instance", instance_id="other")
    member.ask("a later epoch", member_epoch=member.epoch + 5)
    for case, who in [("a consumer", member.acting()), ("a consumer in a later epoch", member.acting(5)),
                      ("an unknown consumer", acting("stranger", 1)), ("no member of a group with a consumer", acting("", -1))]:
        commit(k, case, **who)
        committed(k, case, member_id=who["member_id"] or None, member_epoch=who["generation_id"])
    for api in ("Heartbeat", "SyncGroup"):
        k.ask(api, "a member of the consumer protocol", **member.acting())
    k.ask("JoinGroup", "another protocol type beside a consumer", **joining(k, protocol_type="connect"))
    k.ask("DeleteGroups", "a group with a consumer", groups_names=[k.name])
    k.ask("OffsetDelete", "a topic of a consumer")
    producer = Transactional(k, "a producer beside a consumer")
    producer.ask("AddOffsetsToTxn", None)
    for case, who in [("a consumer", member.acting()), ("a consumer in a later epoch", member.acting(5)),
                      ("an unknown consumer", acting("stranger", 1)), ("no member of a group with a consumer", acting("", -1))]:
        producer.ask("TxnOffsetCommit", case, since=3, **who)
    producer.ask("EndTxn", None, committed=False)
    epoch = member.epoch
    member.beat("leaving", member_epoch=-1)
    member.ask("a member that has left", member_epoch=epoch)
    k.ask("ListGroups", "a group that its consumer has left", keep="groups")
    commit(k, "a group that its consumer has left")
    k.ask("DeleteGroups", "a group that its consumer has left", groups_names=[k.name])
    look_at_group(k, "a deleted group of consumers")


@slow_scenario
def two_consumers(k):
    k.create(partitions=2)
    first, second = Member(k, "a"), Member(k, "b")
    first.report()
    before, both = first.epoch, first.owned
    second.report()
    first.await_partitions(1)
    second.report("waiting for a partition")
    first.ask("before releasing a partition", topic_partitions=both, **first.everything)
    look_at_group(k, "a partition is being released")
    commit(k, "a partition that is being released", since=9, partition_index=1, **first.acting())
    first.beat("releasing a partition", topic_partitions=first.owned)
    second.beat("getting a released partition")
    look_at_group(k, "two consumers")
    first.ask("the previous epoch, after a lost answer", member_epoch=before, topic_partitions=first.owned, **first.everything)
    first.ask("the previous epoch, with a partition of another", member_epoch=before, topic_partitions=both, **first.everything)
    first.ask("the previous epoch, without partitions", member_epoch=before)
    commit(k, "the previous epoch, for a partition that was kept", since=9, **acting(first.id, before))
    commit(k, "the previous epoch, for a partition that was released", since=9, partition_index=1, **acting(first.id, before))
    committed(k, "the previous epoch", since=9, member_id=first.id, member_epoch=before)
    first.epoch, first.owned = 0, []
    first.report("joining again after being fenced")
    k.ask("LeaveGroup", "an administrator removes a consumer", since=3, member_id=second.id)
    second.ask("a consumer that was removed")


@slow_scenario
def static_consumers(k):
    k.create()
    old, new = Member(k, "a", instance_id="one"), Member(k, "b", instance_id="one")
    old.report("a static member")
    new.ask("an instance that is in use", topic_partitions=[], **new.everything)
    epoch = old.epoch
    old.beat("a static member pauses", member_epoch=-2, instance_id="one")
    look_at_group(k, "a static member that has paused")
    new.report("a static member returns")
    old.ask("a replaced instance", member_epoch=epoch, instance_id="one")
    commit(k, "a replaced instance of a consumer", since=9, group_instance_id="one", **acting(old.id, epoch))
    look_at_group(k, "a static member that has returned")
    new.beat("a static member leaves for good", member_epoch=-1, instance_id="one")


@slow_scenario
def subscriptions(k):
    k.create()
    member = Member(k, "a", subscribed_topic_names=[k.name, k.name + "-later"])
    member.report("a topic that does not exist yet")
    k.create(k.name + "-later", partitions=2)
    member.await_partitions(3)
    member.report("a topic that was created")
    k.do("DeleteTopics", topic_names=[k.name + "-later"], name=k.name + "-later")
    member.await_partitions(1)
    member.report("a topic that was deleted")
    look_at_group(k, "a subscribed topic that was deleted")


@slow_scenario
def patterns(k):
    if k.versions["ConsumerGroupHeartbeat"] < 1:
        return
    for suffix in ("-1", "-22", "-3x"):
        k.create(k.name + suffix)
    member = Member(k, "a", subscribed_topic_names=None, subscribed_topic_regex=k.name + r"-\d+")
    member.await_partitions(2)
    member.report("a pattern matches whole names")
    look_at_group(k, "a pattern")
    member.report(subscribed_topic_names=[k.name + "-3x"], subscribed_topic_regex="")
    member.await_partitions(1)
    member.report("a name instead of the pattern")


@slow_scenario
def both_protocols(k):
    k.create(partitions=2)
    classic = k.do("JoinGroup", **joining(k, member_id=new_member(k))).member_id
    assignment = struct.pack(">hih", 0, 1, len(k.name)) + k.name.encode() + struct.pack(">iiii", 2, 0, 1, -1)
    k.do("SyncGroup", assignment=assignment, **acting(classic, 1))
    k.ask("ConsumerGroupDescribe", "a classic group", group_ids=[k.name])
    member = Member(k, "z" * 20)
    member.report("joining a classic group")
    k.ask("Heartbeat", "a classic member that has to release a partition", **acting(classic, 1))
    commit(k, "a classic member beside a consumer", **acting(classic, 1))
    commit(k, "a wrong generation beside a consumer", **acting(classic, 9))
    generation = k.ask("JoinGroup", "a classic member beside a consumer", **joining(k, member_id=classic)).generation_id
    k.ask("SyncGroup", "a wrong generation beside a consumer", assignments=[], **acting(classic, 9))
    k.ask("SyncGroup", "another protocol beside a consumer", since=5, assignments=[], **{**acting(classic, generation), "protocol_name": "other"})
    k.do("SyncGroup", assignments=[], **acting(classic, generation))
    k.ask("Heartbeat", "a classic member beside a consumer", **acting(classic, generation))
    member.beat("a partition of a classic member")
    look_at_group(k, "both protocols")
    k.ask("LeaveGroup", "a classic member beside a consumer", **acting(classic, generation))


@scenario
def other_protocols(k):
    worker = joining(k, protocol_type="connect")
    k.do("SyncGroup", **{**acting(k.do("JoinGroup", **worker, member_id=new_member(k, protocol_type="connect")).member_id, 1), "protocol_type": "connect"})
    member = Member(k, "a")
    member.ask("a group of another protocol type", topic_partitions=[], **member.everything)


# Transactions of version 2 (KIP-890)

@scenario
def rising_epochs(k):
    if k.versions["EndTxn"] < 5:
        return
    k.create(partitions=2, **ONE_SEGMENT)
    producer = Transactional(k, "a producer that adds nothing itself")
    producer.send("a first batch that does not begin at 0", 3, index=1)
    producer.send("a batch opens a transaction", 0)
    producer.ask("TxnOffsetCommit", "an offset adds its group", committed_offset=4)
    look_at_transaction(k, "opened by a batch")
    producer.ask("EndTxn", "a commit raises the epoch", committed=True)
    late = dict(producer_epoch=producer.epoch - 1)
    producer.ask("EndTxn", "a commit is repeated", committed=True, **late)
    producer.ask("EndTxn", "a commit is repeated as an abort", committed=False, **late)
    producer.send("a late batch", 1, epoch=producer.epoch - 1)
    producer.ask("TxnOffsetCommit", "a late offset", **late)
    look_at_transaction(k, "committed with a new epoch")
    producer.send("a new epoch that does not begin at 0", 1)
    producer.send("the next transaction", 0)
    producer.ask("EndTxn", "a late commit in the next transaction", committed=True, **late)
    producer.ask("EndTxn", "an abort raises the epoch", committed=False)
    late = dict(producer_epoch=producer.epoch - 1)
    producer.ask("EndTxn", "an abort is repeated", committed=False, **late)
    producer.ask("EndTxn", "an abort is repeated as a commit", committed=True, **late)
    producer.ask("EndTxn", "two epochs behind", committed=False, producer_epoch=producer.epoch - 2)
    look_at_transaction(k, "aborted with a new epoch")
    producer.ask("EndTxn", "an empty abort after an abort", committed=False)
    producer.ask("EndTxn", "an empty abort is repeated", committed=False, producer_epoch=producer.epoch - 1)
    producer.ask("TxnOffsetCommit", "an offset opens a transaction", committed_offset=6)
    producer.ask("EndTxn", "committing only an offset", committed=True)
    committed(k, "a transaction of only an offset", require_stable=True)
    producer.send("an unknown transactional ID", 0, transactional_id=k.name + "-unknown")
    producer.ask("TxnOffsetCommit", "an unknown transactional ID", transactional_id=k.name + "-unknown")


@slow_scenario
def timed_out(k):
    k.create(**ONE_SEGMENT)
    producer = Transactional(k, "a short timeout", timeout=5000)
    producer.open()
    producer.send("before the timeout", 0)
    eventually("the timeout", lambda: k.do("DescribeTransactions", transactional_ids=[k.name]).transaction_states[0].transaction_state == "CompleteAbort")
    offset_at(k, "read_committed, after a timeout", -1, since=2, isolation_level=1)
    producer.send("after the timeout", 1)
    producer.ask("EndTxn", "committing after the timeout", committed=True)
    producer.ask("EndTxn", "aborting after the timeout", committed=False)
    producer.ask("InitProducerId", "after the timeout", since=3, transaction_timeout_ms=1000)


# Kafka's tools

@scenario
def filtered_lists(k):
    def listed(case, since, **given):
        k.ask("ListTransactions", case, since=since, keep="transaction_states", **given)

    k.create()
    producer = Transactional(k, "a transactional ID to list")
    listed("no transaction, for an hour", 1, duration_filter=3_600_000)
    producer.ask("AddPartitionsToTxn", None)
    for case, pattern in [("a pattern", "filtered-.*"), ("a pattern for a part", "filtered"), ("an empty pattern", ""), ("an invalid pattern", "(")]:
        listed(case, 2, transactional_id_pattern=pattern)
    listed("a pattern and another state", 2, transactional_id_pattern=".*", state_filters=["Empty"])
    if k.versions["ListTransactions"] >= 1:
        eventually("it has run for 1 ms", lambda: k.name in str(k.do("ListTransactions", duration_filter=1)))
    for case, duration in [("no time", 0), ("an hour", 3_600_000), ("the longest time", 2**63 - 1), ("a negative time", -9)]:
        listed(f"open for {case}", 1, duration_filter=duration)
    producer.ask("EndTxn", None, committed=True)
    listed("committed, for an hour", 1, duration_filter=3_600_000)


@scenario
def markers(k):
    k.create(partitions=3, **ONE_SEGMENT)
    Transactional(k, "an instance before the one to abort")
    producer = Transactional(k, "an instance to abort")
    producer.ask("AddPartitionsToTxn", None, partitions=[0, 1])
    for index in (0, 1):
        producer.send(None, 0, index=index)

    def mark(case, index=0, **given):
        producer.ask("WriteTxnMarkers", case, partition_indexes=[index], **given)

    k.ask("WriteTxnMarkers", "no marker", markers=[])
    mark("an unknown topic", name=MISSING)
    mark("an invalid name", name="a b")
    mark("an unknown partition", 7)
    mark("an earlier epoch", producer_epoch=producer.epoch - 1)
    mark("a partition outside the transaction", 2)
    mark("an unknown producer", 2, producer_id=2**40)
    mark("a commit", 2, transaction_result=True)
    mark("a later epoch", 2, producer_epoch=producer.epoch + 1)
    offset_at(k, "read_committed, before a marker", -1, since=2, isolation_level=1)
    mark("an abort")
    offset_at(k, "read_committed, after a marker", -1, since=2, isolation_level=1)
    offset_at(k, "read_committed, after a marker in another partition", -1, since=2, isolation_level=1, partition_index=1)
    k.ask("ListTransactions", "after a marker", keep="transaction_states")
    mark("an abort again")


@scenario
def tiers(k):
    k.create(retention_ms="-1")
    produce(k, None, batch([TIME] * 3))
    k.do("DeleteRecords", offset=1)
    for version in [1] if k.versions["ListOffsets"] == 1 else range(7, 12):
        k.versions["ListOffsets"] = version
        for case, timestamp in [("earliest local", -4), ("latest tiered", -5), ("earliest pending upload", -6), ("time -7", -7)]:
            offset_at(k, f"{case}, without tiering", timestamp)


@scenario
def features(k):
    def update(case, feature, level, **given):
        k.ask("UpdateFeatures", case, feature=feature, max_version_level=level, **given)

    k.ask("DescribeCluster", "with fenced brokers", since=2, include_fenced_brokers=True)
    k.ask("UpdateFeatures", "no feature", feature_updates=[])
    update("the present level", "group.version", 1)
    update("a dry run", "transaction.version", 2, since=1, validate_only=True)
    update("too high a level", "group.version", 99)
    update("a good and a bad level", "group.version", 1, feature_updates=[{}, {"feature": "transaction.version", "max_version_level": 99}])
    update("a negative level", "group.version", -1)
    update("an unknown feature", "no.version", 1)
    update("disabling an unknown feature", "no.version", 0)
    update("an upgrade to a lower level", "transaction.version", 1)
    update("an unknown type", "group.version", 1, since=1, upgrade_type=9)
    update("a downgrade", "transaction.version", 1, since=1, upgrade_type=2, validate_only=True)


@scenario
def pages(k):
    first, second = k.name, k.name + "-b"
    k.create(partitions=3)
    k.create(second, partitions=2)

    def page(case, names=(second, first), limit=2000, start=None):
        cursor = start and MESSAGES["DescribeTopicPartitionsRequest"].Cursor(topic_name=start[0], partition_index=start[1])
        k.ask("DescribeTopicPartitions", case, topics=[{"name": name} for name in names], response_partition_limit=limit, cursor=cursor)

    for limit in (-1, 0, 2, 3, 4, 5):
        page(f"a limit of {limit}", limit=limit)
    for index in (-1, 2, 3, 9):
        page(f"from partition {index}", start=(first, index), limit=2)
    page("from the second topic", start=(second, 1))
    page("from a topic that is not named", [first], start=(second, 0))
    page("a topic twice", [first, first])
    page("an unknown and an invalid name", [MISSING, "a b", first])
    page("an unknown topic behind the page", [first, first + "-a"], limit=3)
    page("all topics", [], start=(first, 1), limit=3)
    page("all topics from an unknown one", [], start=(first + "-a", 1), limit=1)
    page("all topics from partition -1", [], start=(first, -1))


# Records and topics

@scenario
def topic_ids(k):
    if k.versions["Fetch"] < 13:
        return
    gone = k.create(retention_ms="-1")
    k.do("DeleteTopics", name=k.name)
    topic_id = k.create(retention_ms="-1")
    produce(k, None, batch())
    for version in range(12, k.versions["Fetch"] + 1):
        k.versions["Fetch"] = version
        fetch(k, "a record of a topic that was made again")
        fetch(k, "the ID of a deleted topic", since=13, topic_id=gone)
        fetch(k, "a known and an unknown ID", since=13, topics=[{"topic_id": topic_id}, {"topic_id": UNKNOWN_ID}])
        fetch(k, "an unknown partition of a known ID", since=13, partition=7)


@scenario
def kept_settings(k):
    written = {"segment.ms": "100000", "min.insync.replicas": "1", "compression.type": "producer", "cleanup.policy": "delete", "flush.ms": " 5 ",
               "preallocate": "TRUE", "min.cleanable.dirty.ratio": "0.10", "leader.replication.throttled.replicas": "0:1, 1:1", "retention.ms": "-1"}
    k.ask("CreateTopics", "many settings", num_partitions=1, replication_factor=1, assignments=[],
          configs=[dict(name=name, value=value) for name, value in written.items()])
    for name in written:
        setting(k, f"{name} as it was written", name)
    for case, name, value, operation in [("appending a replica", "leader.replication.throttled.replicas", "2:1", 2),
                                         ("subtracting a replica", "leader.replication.throttled.replicas", "0:1", 3),
                                         ("deleting a kept setting", "segment.ms", None, 1)]:
        k.ask("IncrementalAlterConfigs", case, name=name, value=value, config_operation=operation)
        setting(k, f"after {case}", name)
    k.ask("AlterConfigs", "replacing kept settings", name="segment.jitter.ms", value="5")
    setting(k, "a kept setting that replacing has set", "segment.jitter.ms")
    setting(k, "a kept setting that replacing has left out", "flush.ms")


@scenario
def settings_with_effect(k):
    k.create(max_message_bytes=str(len(batch())), retention_ms="-1")
    produce(k, "exactly max.message.bytes", batch())
    produce(k, "one byte more than max.message.bytes", batch(value=b"vv"))
    bounded, stamped = k.name + "-bounded", k.name + "-stamped"
    bounds = dict(message_timestamp_before_max_ms="60000", message_timestamp_after_max_ms="60000")
    k.create(bounded, **bounds)
    for case, times in [("too early", [TIME]), ("too late", [YEAR_2100]), ("that is missing", [-1]), ("too early in the second record", [-1, TIME])]:
        produce(k, f"a timestamp {case}", batch(times), name=bounded)
    k.create(stamped, message_timestamp_type="LogAppendTime", **bounds)
    produce(k, "LogAppendTime", batch([TIME, YEAR_2100]), name=stamped)
    produce(k, "LogAppendTime, compressed", batch(value=bytes(1000), codec=1), name=stamped)
    fetch(k, "LogAppendTime", topic=stamped)


# Users, quotas and ACLs

@scenario
def users(k):
    def password(mechanism=1, iterations=4096, **given):
        salted = hashlib.pbkdf2_hmac("sha512" if mechanism == 2 else "sha256", b"sesame", b"salt", 1)
        return dict(mechanism=mechanism, iterations=iterations, salt=b"salt", salted_password=salted, **given)

    def alter(case, *upsertions, deletions=()):
        k.ask("AlterUserScramCredentials", case, upsertions=list(upsertions), deletions=list(deletions))

    if k.name.endswith("oldest"):
        return  # There is one version.
    k.ask("DescribeUserScramCredentials", "an unknown user")
    alter("a password", password())
    alter("a second mechanism", password(2, 8192))
    k.ask("DescribeUserScramCredentials", "a user")
    alter("another password", password(1, 16384))
    k.ask("DescribeUserScramCredentials", "all", users=None, keep="results")
    k.ask("DescribeUserScramCredentials", "no user", users=[], keep="results")
    k.ask("DescribeUserScramCredentials", "a user twice", users=[{}, {}])
    k.ask("DescribeUserScramCredentials", "a known and an unknown user", users=[{}, {"name": MISSING}])
    for iterations in (4095, 16385, -1):
        alter(f"{iterations} iterations", password(iterations=iterations))
    for mechanism in (0, 3):
        alter(f"mechanism {mechanism}", password(mechanism))
    alter("an empty name", password(name=""))
    alter("a password twice", password(), password())
    alter("setting and deleting", password(), deletions=[{"mechanism": 1}])
    alter("both mechanisms at once", password(name=k.name + "-both"), password(2, name=k.name + "-both"))
    alter("a good and a bad user", password(name=k.name + "-good"), password(iterations=1, name=k.name + "-bad"))
    alter("nothing")
    alter("deleting", deletions=[{"mechanism": 1}])
    alter("deleting again", deletions=[{"mechanism": 1}])
    alter("deleting an unknown user", deletions=[{"name": MISSING, "mechanism": 1}])
    alter("deleting an unknown mechanism", deletions=[{"mechanism": 3}])
    k.ask("DescribeUserScramCredentials", "after deleting")


@scenario
def quotas(k):
    user, client, address = ("user", k.name), ("client-id", k.name), ("ip", "127.0.0.77")

    def alter(case, *parts, key="producer_byte_rate", value=1e9, **given):
        entity = [dict(entity_type=kind, entity_name=name) for kind, name in parts]
        k.ask("AlterClientQuotas", case, entity=entity, key=key, value=value, **given)

    def find(case, *parts, **given):
        components = [dict(entity_type=kind, match_type=how, match=name) for kind, how, name in parts]
        k.ask("DescribeClientQuotas", case, components=components, **given)

    find("none", ("user", 0, k.name))
    alter("a user", user)
    alter("a second quota", user, key="consumer_byte_rate")
    alter("a client", client, key="request_percentage", value=12.5)
    alter("a user's client", user, client, key="controller_mutation_rate", value=0.5)
    alter("a user's default client", user, ("client-id", None))
    alter("an address", address, key="connection_creation_rate", value=1000)
    alter("validating", user, value=5, validate_only=True)
    find("a user", ("user", 0, k.name))
    find("only a user", ("user", 0, k.name), strict=True)
    find("a default client", ("user", 0, k.name), ("client-id", 1, None))
    find("any client", ("user", 0, k.name), ("client-id", 2, None))
    find("a client", ("client-id", 0, k.name))
    find("an address", ("ip", 0, address[1]))
    find("all", keep="entries")
    find("nothing, strictly", strict=True)
    for case, parts in [("an unknown type", [("team", 0, "a")]), ("an empty type", [("", 0, "a")]), ("a type twice", [("user", 0, "a")] * 2),
                        ("an unknown way to match", [("user", 9, "a")]), ("no name to match", [("user", 0, None)]),
                        ("a default with a name", [("user", 1, "a")]), ("an address and a user", [("ip", 2, None), ("user", 2, None)])]:
        find(case, *parts)
    for case, parts in [("no entity", []), ("an unknown type", [("team", "a")]), ("a type twice", [user, user]), ("an empty name", [("user", "")]),
                        ("an address and a user", [address, user]), ("bytes of an address", [address])]:
        alter(case, *parts, validate_only=True)
    for key, value in [("no_such_rate", 1), ("connection_creation_rate", 1), ("producer_byte_rate", 0), ("producer_byte_rate", -1),
                       ("producer_byte_rate", 1.5), ("producer_byte_rate", 1e30), ("request_percentage", 0)]:
        alter(f"{key}={value}", user, key=key, value=value, validate_only=True)
    alter("a quota twice", user, ops=[{}, {}])
    alter("an entity twice", user, entries=[{}, {}])
    alter("removing", user, remove=True)
    alter("removing again", user, remove=True)
    find("after removing", ("user", 0, k.name), strict=True)
    alter("removing the last", address, key="connection_creation_rate", remove=True)
    find("after removing the last", ("ip", 0, address[1]))


@scenario
def sizes(k):
    wide, narrow = k.name + "-wide", k.name + "-narrow"
    k.create(retention_ms="-1")
    k.create(wide, max_message_bytes=str(10 << 20), retention_ms="-1")
    k.create(narrow, max_message_bytes="2000", retention_ms="-1")
    large = bytes(1_500_000)
    plain, packed = batch(value=large), batch(value=large, codec=1)
    produce(k, "a large record in a small batch", packed)
    produce(k, "a large record without compression", plain)
    produce(k, "a large record in a topic that allows it", plain, name=wide)
    produce(k, "a large record in a batch below a low limit", packed, name=narrow)
    produce(k, "a record that expands to 13 MB", batch(value=bytes(13_000_000), codec=1))
    k.ask("IncrementalAlterConfigs", "max.message.bytes=104857600", name="max.message.bytes", value="104857600")


@scenario
def internal_topics(k):
    k.create()
    # Kafka makes its topic when it is first needed.
    k.do("FindCoordinator", 0, key=k.name)
    for name in "__consumer_offsets", "__cluster_metadata":
        k.ask("CreateTopics", f"topic {name}", name=name, num_partitions=1, replication_factor=1, assignments=[], configs=[])
        produce(k, f"topic {name}", batch(), name=name)


@scenario
def acls(k):
    acl = dict(principal="User:ann", host="*", operation=3, permission_type=3)
    anything = dict(resource_type_filter=1, resource_name_filter=None, pattern_type_filter=1, principal_filter=None, host_filter=None, operation=1,
                    permission_type=1)
    k.ask("CreateAcls", "without access control", **acl)
    k.ask("DescribeAcls", "without access control", **anything)
    k.ask("DeleteAcls", "without access control", **anything)
