"""Sets of ACLs, and the requests that a user sends to Apache Kafka and to logd under each of them."""

import hashlib
import random
import struct
import time
import typing

from cryptography import x509
from cryptography.x509 import NameOID

from kafka_cases import UNKNOWN_ID, batch
from kafka_rights_probe import CLIENT_HOST, OPERATIONS, Client, issue, parts
from kafka_support import eventually

SEED = 1
RANDOM_SETS = 30
TYPES = dict(Topic=2, Group=3, Cluster=4, TransactionalId=5)
LITERAL, PREFIXED, ANY = 3, 4, 1
DENY, ALLOW = 2, 3
CLUSTER = "kafka-cluster"
# Resources in requests about settings.
OF_TOPIC, OF_BROKER, OF_LOGGER, OF_METRICS, OF_GROUP = 2, 4, 8, 16, 32
# Each name is that of a topic, a group and a transactional ID, so a right to one type that reaches another shows. OURS and THEIRS always exist,
# BRIEF is created and deleted under each set, and MISSING never exists.
OURS, THEIRS, BRIEF, MISSING = "shop.a", "bank.a", "shop.brief", "shop.missing"
# A group of the consumer protocol whose member is the administrator, and two that the user joins.
LIVE, CLASSIC, ASSIGNED = "shop.live", "shop.classic", "shop.assigned"
# A share group whose member is the administrator, and one without members.
QUEUE, IDLE = "shop.queue", "shop.idle"
SHARE_FETCH = dict(max_wait_ms=30_000, min_bytes=1, max_bytes=1 << 20, max_records=1000, batch_size=1000, acknowledgement_batches=[],
                   forgotten_topics_data=[])
APPLICABLE = dict(
    Topic=["Read", "Write", "Create", "Delete", "Alter", "Describe", "DescribeConfigs", "AlterConfigs", "All"],
    Group=["Read", "Delete", "Describe", "DescribeConfigs", "AlterConfigs", "All"],
    Cluster=["Create", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs", "IdempotentWrite", "Delete", "All"],
    TransactionalId=["Write", "Describe", "All"])


def subject(*attributes):
    """From the innermost attribute, as subjects are written. A list is one attribute with several values."""
    groups = [group if isinstance(group, list) else [group] for group in reversed(attributes)]
    return x509.Name([x509.RelativeDistinguishedName([x509.NameAttribute(*pair) for pair in group]) for group in groups])


# Certificates, each with its principal as Java spells it.
USERS = {
    "plain": (subject((NameOID.COMMON_NAME, "f")), "User:CN=f"),
    "uid": (subject((NameOID.COMMON_NAME, "f"), (NameOID.USER_ID, "7")), "User:CN=f,UID=7"),
    "mail": (subject((NameOID.EMAIL_ADDRESS, "f@x.eu"), (NameOID.COMMON_NAME, "f"), (NameOID.SERIAL_NUMBER, "42"), (NameOID.USER_ID, "7")),
             "User:1.2.840.113549.1.9.1=#16066640782e6575,CN=f,2.5.4.5=#13023432,UID=7"),
    "escaped": (subject([(NameOID.COMMON_NAME, "f"), (NameOID.ORGANIZATIONAL_UNIT_NAME, "a=b")], (NameOID.ORGANIZATION_NAME, "Café, Inc."),
                        (NameOID.STREET_ADDRESS, "Way #1"), (NameOID.DOMAIN_COMPONENT, "eu")),
                r"User:CN=f+OU=a\=b,O=Café\, Inc.,STREET=Way \#1,DC=eu"),
}


class Acl(typing.NamedTuple):
    allows: bool
    operation: str
    type: str
    name: str = "*"  # one that ends in * after other characters is a prefix
    principal: str = USERS["plain"][1]
    host: str = "*"

    def __str__(self):
        rest = [value for field, value in self._asdict().items() if field in ("principal", "host") and value != self._field_defaults[field]]
        return " ".join(["allow" if self.allows else "deny", self.operation, self.type, self.name, *rest])

    def fields(self):
        is_prefix = self.name != "*" and self.name.endswith("*")
        return dict(resource_type=TYPES[self.type], resource_name=self.name[:-1] if is_prefix else self.name, principal=self.principal,
                    resource_pattern_type=PREFIXED if is_prefix else LITERAL, host=self.host, operation=OPERATIONS[self.operation],
                    permission_type=ALLOW if self.allows else DENY)


class Rights(typing.NamedTuple):
    acls: list
    user: str = "plain"
    oldest: bool = False  # the oldest version of each request is sent

    def __str__(self):
        return f"{self.user}{', oldest versions' * self.oldest}: {'; '.join(map(str, self.acls)) or 'no ACLs'}"


def everything(allows=True, **more):
    return [Acl(allows, "All", kind, CLUSTER if kind == "Cluster" else "*", **more) for kind in TYPES]


def random_acl(dice):
    kind = dice.choice(["Topic", *TYPES])
    names = [CLUSTER] if kind == "Cluster" else ["*", "*", "shop.*", "shop.*", "s*", "bank.*", OURS, THEIRS, BRIEF, "shop."]
    return Acl(dice.random() < 0.75, dice.choice([*APPLICABLE[kind], "All"]), kind, dice.choice(names),
               dice.choice([USERS["plain"][1]] * 4 + ["User:*", "User:*", "User:CN=g"]), dice.choice(["*"] * 6 + [CLIENT_HOST, "192.0.2.1"]))


def generate():
    def ours(allows, operation, kind):
        return Acl(allows, operation, kind, CLUSTER if kind == "Cluster" else "shop.*")

    single = [(operation, kind) for kind, operations in APPLICABLE.items() for operation in operations]
    team = [ours(True, "All", kind) for kind in TYPES if kind != "Cluster"]
    both_versions = [
        [], everything(), team, everything() + everything(False, principal="User:*"),
        [ours(True, "Read", "Topic"), ours(True, "Read", "Group")], [ours(True, "Write", "Topic"), ours(True, "Write", "TransactionalId")],
        [ours(True, "Read", "Group"), ours(True, "Write", "TransactionalId"), ours(True, "Describe", "Topic"), ours(True, "Describe", "Cluster")],
    ]
    sets = [Rights(acls, oldest=oldest) for acls in both_versions for oldest in (False, True)]
    sets += [Rights([ours(True, *pair)]) for pair in single]
    sets += [Rights(everything() + [ours(False, *pair)]) for pair in single]
    sets += map(Rights, [
        everything(principal="User:*"), everything(host=CLIENT_HOST), everything(host="192.0.2.1"),
        everything() + everything(False, host=CLIENT_HOST),
        [Acl(True, "All", kind, OURS) for kind in TYPES if kind != "Cluster"],
        # InitProducerId asks whether the user may write to any topic at all.
        [Acl(True, "Write", "Topic", OURS), Acl(False, "Write", "Topic", "shop.*")],
        [Acl(True, "Write", "Topic", "shop.*"), Acl(False, "Write", "Topic", OURS)],
        [Acl(True, "Write", "Topic", "shop.*"), Acl(False, "All", "Topic")],
    ])
    for user, (_, principal) in list(USERS.items())[1:]:
        sets += [Rights(everything(principal="User:*") + everything(False, principal=principal), user), Rights(everything(principal=principal), user)]
    dice = random.Random(SEED)
    return sets + [Rights(list(dict.fromkeys(random_acl(dice) for _ in range(dice.randint(4, 14))))) for _ in range(RANDOM_SETS)]


SETS = generate()


def issue_certificates():
    for user, (name, _) in USERS.items():
        issue(user, name)
    issue("root", subject((NameOID.COMMON_NAME, "root")))


def record(**given):
    return batch(times=[int(time.time() * 1000)], **given)


def password(user, text, salt=b"salt"):
    return dict(deletions=[], name=user, mechanism=1, iterations=4096, salt=salt, salted_password=hashlib.pbkdf2_hmac("sha256", text.encode(), salt, 4096))


def acls_of(principal):
    return dict(resource_type_filter=ANY, resource_name_filter=None, pattern_type_filter=ANY, principal_filter=principal, host_filter=None,
                operation=ANY, permission_type=ANY)


def grant(server, acls):
    if acls:
        server.admin.must("CreateAcls", creations=[acl.fields() for acl in acls])
    server.settle()


def revoke(server, acls):
    if acls:
        server.admin.must("DeleteAcls", filters=[acls_of(principal) for principal in {acl.principal for acl in acls}])


def each(field, *names):
    return [{field: name} for name in names]


class Trial:
    """The requests under all sets, to one server. The user's connection stays open from set to set."""

    def __init__(self, server):
        self.server, self.admin, self.root = server, server.admin, server.client("root")
        self.users = {user: server.client(user) for user in USERS}
        self.topic_ids = {name: server.create(name, partitions=2) for name in (OURS, THEIRS)} | {MISSING: UNKNOWN_ID}
        self.aliases = {value: f"ID of {name}" for name, value in self.topic_ids.items()} | {str(server.broker): "broker"}
        self.password = password("other", "sesame")
        self.number = 0
        admin = self.admin
        admin.must("AlterUserScramCredentials", **self.password)
        admin.must("AlterClientQuotas", entity_type="user", entity_name="other", key="producer_byte_rate", value=1e9)
        grant(server, [Acl(True, "Read", "Topic", "other", "User:other")])
        # Kafka creates its coordinators' topics now.
        for key_type in (0, 1):
            admin.must("FindCoordinator", key_type=key_type, coordinator_keys=[OURS])
        for name in (OURS, THEIRS):
            admin.must("Produce", acks=-1, transactional_id=None, name=name, records=record())
            admin.must("OffsetCommit", group_id=name, topics=each("name", OURS, THEIRS), committed_offset=0)
            producer = admin.must("InitProducerId", transactional_id=name, transaction_timeout_ms=900_000)
            admin.must("Produce", acks=-1, transactional_id=name, topic_data=each("name", OURS, THEIRS), index=1,
                       records=record(producer=producer.producer_id, epoch=producer.producer_epoch, sequence=0, transactional=True))
            admin.must("IncrementalAlterConfigs", resource_type=OF_GROUP, resource_name=name, name="share.delivery.count.limit", value="3")
        admin.must("AlterShareGroupOffsets", group_id=QUEUE, topics=each("topic_name", OURS, THEIRS), partitions=each("partition_index", 0, 1))
        eventually("an assignment", lambda: self.join_queue().assignment.topic_partitions)
        # Kafka keeps the partition's state loaded while this session is open.
        eventually("a delivery", lambda: admin.must("ShareFetch", group_id=QUEUE, member_id="admin", topic_id=self.topic_ids[OURS], **SHARE_FETCH).responses)
        self.end = 1

    def join_queue(self):
        return self.admin.must("ShareGroupHeartbeat", group_id=QUEUE, member_id="admin", subscribed_topic_names=[OURS])

    def answers(self, rights):
        """The parts of each answer, by case."""
        self.user, self.found = self.users[rights.user], {}
        self.user.versions = self.server.oldest if rights.oldest else self.server.newest
        self.number += 1
        grant(self.server, rights.acls)
        for requests in (self.cluster, self.access, self.topics, self.settings, self.records, self.offsets, self.share_groups, self.groups,
                         self.transactions):
            requests()
        self.root.ask("DescribeAcls", **acls_of("User:other"))
        self.found["DescribeAcls: by the administrator"] = parts(self.root.content, {})
        revoke(self.server, rights.acls)
        return self.found

    def assigned_by_pattern(self):
        """A pattern must not reveal a topic that the member may not describe."""
        acls, user = [Acl(True, "Read", "Group"), Acl(True, "Describe", "Topic", "shop.*")], self.server.client("plain")
        grant(self.server, acls)
        answers = [user.must("ConsumerGroupHeartbeat", group_id="pattern", member_id="user", rebalance_timeout_ms=600_000,
                             subscribed_topic_regex=r".*\.a", topic_partitions=[])]

        def assigned():
            answers.append(user.must("ConsumerGroupHeartbeat", group_id="pattern", member_id="user", member_epoch=answers[-1].member_epoch,
                                     topic_partitions=None))
            return [topic for answer in answers if answer.assignment for topic in answer.assignment.topic_partitions]

        topics = eventually("an assignment", assigned)
        revoke(self.server, acls)
        return {f"/{self.aliases[topic.topic_id]}": 0 for topic in topics}

    def ask(self, api, case, since=0, version=None, among=None, **given):
        """Whether all of it has succeeded. `since` is the first version that can express the case."""
        if self.user.versions.get(api, -1) < since:
            return False
        title = f"{api}: {case}"
        assert title not in self.found, f"two cases are called {title}"
        self.answer = self.user.ask(api, version, **given)
        self.found[title] = parts(self.user.content, self.aliases, among)
        return set(self.found[title].values()) == {0}

    def effect(self, title, happened):
        """An error code alone does not prove that nothing was changed."""
        self.found[title] = {"/changed" if happened else "": 0}

    def cluster(self):
        self.ask("ApiVersions", "a client", client_software_name="kafka-python", client_software_version="1")
        self.ask("DescribeCluster", "with operations", include_cluster_authorized_operations=True)
        self.ask("Metadata", "the cluster's operations", version=10, topics=[], include_cluster_authorized_operations=True)
        self.ask("DescribeQuorum", "the metadata log", topic_name="__cluster_metadata")
        self.ask("UpdateFeatures", "an unknown feature", feature="unknown", max_version_level=1, upgrade_type=1)
        self.ask("DescribeLogDirs", "two topics", topics=each("topic", OURS, THEIRS), partitions=[0])
        self.ask("ElectLeaders", "a partition", topic=OURS, partitions=[0])
        self.ask("ElectLeaders", "all", topic_partitions=None, among=[OURS, THEIRS])
        self.ask("AlterPartitionReassignments", "the same replicas", name=OURS, replicas=[self.server.broker])
        self.ask("ListPartitionReassignments", "all", topics=None)

    def access(self):
        brief = Acl(True, "Read", "Topic", "other", "User:brief")
        self.ask("DescribeAcls", "another user's", **acls_of("User:other"))
        self.ask("CreateAcls", "one", **brief.fields())
        self.effect("CreateAcls: its effect", self.admin.must("DeleteAcls", **acls_of(brief.principal)).filter_results[0].matching_acls)
        self.ask("DeleteAcls", "none that exists", **acls_of(brief.principal))
        self.ask("DescribeUserScramCredentials", "another user", name="other")
        self.ask("AlterUserScramCredentials", "another user", **self.password)
        self.ask("DescribeClientQuotas", "another user", entity_type="user", match="other")
        self.ask("AlterClientQuotas", "another user", entity_type="user", entity_name="other", key="producer_byte_rate", value=1e9)

    def topics(self):
        operations = dict(allow_auto_topic_creation=False, include_topic_authorized_operations=True)
        self.ask("Metadata", "all", since=1, topics=None, among=[OURS, THEIRS], **operations)
        self.ask("Metadata", "by name", topics=each("name", OURS, THEIRS, MISSING), **operations)
        self.ask("Metadata", "by ID", since=12, topics=each("topic_id", *self.topic_ids.values()), name=None, **operations)
        self.ask("Metadata", "creating on first use", since=4, name=MISSING, allow_auto_topic_creation=True)
        self.ask("DescribeTopicPartitions", "all", topics=[], among=[OURS, THEIRS])
        self.ask("DescribeTopicPartitions", "by name", topics=each("name", OURS, THEIRS, MISSING))
        new = dict(num_partitions=1, replication_factor=1, assignments=[], configs=[])
        self.ask("CreateTopics", "validating", topics=each("name", OURS, "bank.new"), validate_only=True, **new)
        self.ask("CreateTopics", "a new topic", name=BRIEF, **new)
        self.effect("CreateTopics: its effect", self.admin.ask("CreateTopics", name=BRIEF, **new).topics[0].error_code)
        self.ask("CreatePartitions", "one more", topics=each("name", BRIEF, MISSING), count=2, assignments=None)
        self.ask("AlterConfigs", "a topic", resource_type=OF_TOPIC, resource_name=BRIEF, name="retention.ms", value="3600000")
        self.ask("DeleteTopics", "a missing topic", name=MISSING, topic_names=[MISSING])
        self.ask("DeleteTopics", "an unknown ID", since=6, name=None, topic_id=UNKNOWN_ID)
        self.ask("DeleteTopics", "by name", name=BRIEF, topic_names=[BRIEF])
        self.effect("DeleteTopics: its effect", self.admin.ask("DeleteTopics", name=BRIEF).responses[0].error_code)
        brief = self.server.create(BRIEF)
        self.aliases[brief] = f"ID of {BRIEF}"
        if not self.ask("DeleteTopics", "by ID", since=6, name=None, topic_id=brief):
            self.admin.must("DeleteTopics", name=BRIEF)

    def settings(self):
        broker = str(self.server.broker)
        self.ask("DescribeConfigs", "topics", resource_type=OF_TOPIC, resources=each("resource_name", OURS, THEIRS, MISSING),
                 configuration_keys=["cleanup.policy"])
        for case, kind, name, key in [("a broker", OF_BROKER, broker, "num.partitions"), ("the defaults of brokers", OF_BROKER, "", "none"),
                                      ("a logger", OF_LOGGER, broker, "root"), ("a group", OF_GROUP, OURS, "consumer.session.timeout.ms")]:
            self.ask("DescribeConfigs", case, resource_type=kind, resource_name=name, configuration_keys=[key])
        self.ask("IncrementalAlterConfigs", "topics", resource_type=OF_TOPIC, resources=each("resource_name", OURS, THEIRS, MISSING),
                 name="retention.ms", value="3600000")
        for case, kind, name, key in [("a broker", OF_BROKER, broker, "log.retention.ms"), ("a group", OF_GROUP, OURS, "consumer.session.timeout.ms")]:
            self.ask("IncrementalAlterConfigs", case, resource_type=kind, resource_name=name, name=key, value="50000", validate_only=True)
        for case, kind in [("topics", OF_TOPIC), ("groups", OF_GROUP)]:
            self.ask("ListConfigResources", case, since=1, resource_types=[kind], among=[OURS, THEIRS])

    def records(self):
        names, plain = (OURS, THEIRS, MISSING), dict(transactional_id=None, records=record())
        self.ask("Produce", "plain", acks=-1, topic_data=each("name", *names), **plain)
        self.user.send("Produce", acks=0, name=OURS, **plain)
        self.user.ask("Metadata", 1, topics=[])
        self.found["Produce: the request after one without acks"] = parts(self.user.content, {})
        # A write with acks follows it, so that it is committed by now.
        end = self.admin.must("Produce", acks=-1, name=OURS, **plain).responses[0].partition_responses[0].base_offset + 1
        self.found["Produce: its effect"] = {f"/record {number}": 0 for number in range(end - self.end - 1)} or {"": 0}
        self.end = end
        self.ask("InitProducerId", "idempotent", transactional_id=None)
        reading = dict(topics=[dict(topic=name, topic_id=self.topic_ids[name]) for name in names], partition_max_bytes=100, forgotten_topics_data=[])
        self.ask("Fetch", "by name", version=min(12, self.user.versions["Fetch"]), **reading)
        self.ask("Fetch", "by ID", since=13, **reading)
        self.ask("ListOffsets", "the end", replica_id=-1, topics=each("name", *names), timestamp=-1)
        self.ask("OffsetForLeaderEpoch", "an unknown epoch", replica_id=-1, topics=each("topic", *names), leader_epoch=1000)
        self.ask("DeleteRecords", "none", topics=each("name", *names), offset=0)
        self.ask("DescribeProducers", "open transactions", topics=each("name", *names), partition_indexes=[1])

    def offsets(self):
        topics = dict(topics=each("name", OURS, THEIRS, MISSING), partition_indexes=[0])
        self.ask("OffsetCommit", "three topics", group_id=OURS, committed_offset=self.number, **topics)
        stored = self.admin.must("OffsetFetch", 7, group_id=OURS, name=OURS, partition_indexes=[0]).topics[0].partitions[0]
        self.effect("OffsetCommit: its effect", stored.committed_offset == self.number)
        self.ask("OffsetFetch", "three topics", group_id=OURS, **topics)
        self.ask("OffsetFetch", "all of two groups", since=8, groups=each("group_id", OURS, THEIRS), topics=None)
        self.ask("OffsetFetch", "all of a group", version=7, group_id=OURS, topics=None)
        self.admin.must("OffsetCommit", group_id=BRIEF, topics=each("name", OURS, THEIRS), partitions=each("partition_index", 0, 1))
        self.ask("OffsetDelete", "three topics", group_id=BRIEF, **topics)
        self.ask("DeleteGroups", "with offsets", groups_names=[BRIEF, MISSING])

    def share_groups(self):
        self.join_queue()
        self.ask("ShareGroupDescribe", "with operations", group_ids=[QUEUE, THEIRS, MISSING], include_authorized_operations=True)
        member = dict(group_id=QUEUE, member_id=f"worker-{self.number}")
        for case, names in [("one topic", [OURS]), ("two topics", [OURS, THEIRS])]:
            if self.ask("ShareGroupHeartbeat", case, subscribed_topic_names=names, **member):
                self.admin.must("ShareGroupHeartbeat", member_epoch=-1, **member)
        # The administrator has written a record under this set, so the fetch does not wait.
        session, held = dict(topic_id=self.topic_ids[OURS], acknowledge_types=[1], **member), [{}]
        if self.ask("ShareFetch", "new records", **SHARE_FETCH, **session):
            held = self.user.content["responses"][0]["partitions"][0]["acquired_records"]
        self.ask("ShareAcknowledge", "accepting them", share_session_epoch=-1, acknowledgement_batches=held, **session)
        topics = dict(topics=each("topic_name", OURS, THEIRS, MISSING))
        self.ask("DescribeShareGroupOffsets", "three topics", group_id=QUEUE, partitions=[0], **topics)
        self.ask("DescribeShareGroupOffsets", "all", group_id=QUEUE, topics=None)
        self.admin.must("AlterShareGroupOffsets", group_id=IDLE, topics=each("topic_name", OURS, THEIRS))
        self.ask("AlterShareGroupOffsets", "three topics", group_id=IDLE, **topics)
        self.ask("DeleteShareGroupOffsets", "three topics", group_id=IDLE, **topics)
        self.ask("DeleteGroups", "a share group", groups_names=[IDLE])

    def groups(self):
        joining = dict(member_epoch=0, rebalance_timeout_ms=600_000, topic_partitions=[])
        self.admin.must("ConsumerGroupHeartbeat", group_id=LIVE, member_id="admin", subscribed_topic_names=[OURS], **joining)
        self.ask("FindCoordinator", "a group", key=OURS, coordinator_keys=[OURS, THEIRS])
        self.ask("FindCoordinator", "a transactional ID", since=1, key_type=1, key=OURS, coordinator_keys=[OURS, THEIRS])
        self.ask("ListGroups", "all", among=[OURS, THEIRS, LIVE, QUEUE])
        self.ask("DescribeGroups", "with operations", groups=[OURS, THEIRS, MISSING], include_authorized_operations=True)
        self.ask("ConsumerGroupDescribe", "with operations", group_ids=[LIVE, THEIRS, MISSING], include_authorized_operations=True)
        subscription = struct.pack(">hih", 0, 1, len(THEIRS)) + THEIRS.encode() + struct.pack(">i", 0)
        self.ask("JoinGroup", "without an ID", version=max(4, self.user.versions["JoinGroup"]), group_id=CLASSIC, session_timeout_ms=6000,
                 rebalance_timeout_ms=6000, protocol_type="consumer", name="range", metadata=subscription)
        # Each set has its own member, since logd closes a connection on which a member returns from a newer one.
        member_id = f"user-{self.number}"
        self.aliases[member_id] = "stranger"
        for api in ("SyncGroup", "Heartbeat", "LeaveGroup"):
            self.ask(api, "a stranger", group_id=OURS, member_id=member_id, generation_id=1, protocol_type="consumer", protocol_name="range")
        for case, names in [("one topic", [OURS]), ("two topics", [OURS, THEIRS])]:
            member = dict(group_id=ASSIGNED, member_id=member_id)
            if self.ask("ConsumerGroupHeartbeat", case, subscribed_topic_names=names, **member, **joining):
                self.admin.must("ConsumerGroupHeartbeat", member_epoch=-1, topic_partitions=None, **member)

    def transactions(self):
        self.ask("ListTransactions", "all", among=[OURS, THEIRS])
        self.ask("ListTransactions", "by pattern", since=2, transactional_id_pattern=r".*\.a", duration_filter=0)
        self.ask("DescribeTransactions", "open ones", transactional_ids=[OURS, THEIRS, MISSING])
        self.ask("WriteTxnMarkers", "a missing topic", producer_id=1 << 40, name=MISSING, partition_indexes=[0])
        start = dict(transactional_id=BRIEF, transaction_timeout_ms=600_000)
        producer = self.answer if self.ask("InitProducerId", "transactional", **start) else self.admin.must("InitProducerId", **start)
        me = dict(transactional_id=BRIEF, producer_id=producer.producer_id, producer_epoch=producer.producer_epoch)

        def adding(*names):
            return dict(v3_and_below_topics=each("name", *names), partitions=[1], **{"v3_and_below_" + name: value for name, value in me.items()})

        self.ask("AddPartitionsToTxn", "two topics", **adding(OURS, THEIRS))
        # The following requests are refused for want of a right, or not at all.
        if not self.ask("AddPartitionsToTxn", "one topic", **adding(OURS)):
            self.admin.must("AddPartitionsToTxn", **adding(OURS))
        if not self.ask("AddOffsetsToTxn", "a group", group_id=OURS, **me):
            self.admin.must("AddOffsetsToTxn", group_id=OURS, **me)
        records = record(producer=producer.producer_id, epoch=producer.producer_epoch, sequence=0, transactional=True)
        self.ask("Produce", "transactional", acks=-1, transactional_id=BRIEF, name=OURS, index=1, records=records)
        self.ask("TxnOffsetCommit", "three topics", group_id=OURS, topics=each("name", OURS, THEIRS, MISSING), **me)
        if not self.ask("EndTxn", "aborting", committed=False, **me):
            self.admin.must("EndTxn", committed=False, **me)


def passwords(server):
    """What becomes of a connection when its user's password changes. The parts of each answer, by case."""
    found = {}

    def change(**given):
        server.admin.must("AlterUserScramCredentials", **given)
        server.settle()

    def log_in(case, text):
        client = Client(server.login_address, server.newest)
        client.log_in("ann", text)
        found[f"SaslAuthenticate: {case}"] = parts(client.content, {})
        return client

    def go_on(case, client):
        client.ask("Metadata", topics=[])
        found[f"Metadata: {case}"] = parts(client.content, {})

    change(**password("ann", "one"))
    client = Client(server.login_address, server.newest)
    client.ask("SaslHandshake", mechanism="unknown")
    found["SaslHandshake: an unknown mechanism"] = parts(client.content, {})
    client = log_in("the first password", "one")
    change(**password("ann", "one", salt=b"pepper"))
    go_on("after the same password was set again", client)
    client = log_in("the same password", "one")
    change(**password("ann", "two"))
    go_on("after the password was changed", client)
    log_in("the old password", "one")
    client = log_in("the new password", "two")
    change(upsertions=[], name="ann", mechanism=1)
    go_on("after the user was deleted", client)
    return found
