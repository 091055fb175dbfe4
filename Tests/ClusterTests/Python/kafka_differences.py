"""Where logd's answers differ from Kafka's."""

import typing

ANY = object()
MESSAGE_TOO_LARGE, INVALID_REQUEST, INVALID_CONFIG, INVALID_RECORD = 10, 42, 40, 87
ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND, TRANSACTION_ABORTABLE = 22, 25, 69, 120
INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, INVALID_PRODUCER_ID_MAPPING, INVALID_UPDATE_VERSION = 47, 48, 49, 95


class Rule(typing.NamedTuple):
    case: str  # a regular expression
    field: str  # a pattern as for file names
    ours: object = ANY


def accepted(api, *cases):
    return [Rule(rf"{api} \d+: {case}", "*/error_code", 0) for case in cases]


def refused(code, api, *cases):
    return [Rule(rf"{api} \d+: {case}", "*/error_code", code) for case in cases]


# The rows of docs/reference/kafka-differences.md, which has the reasons.
KNOWN = {
    "Requests and features": [
        Rule(r"ApiVersions \d+: a client", "/api_keys/*"),
        Rule(r"ApiVersions \d+: a client", "/*_features/*"),
    ],
    "Levels of features": [
        *refused(INVALID_UPDATE_VERSION, "UpdateFeatures", "a downgrade"),
        *accepted("UpdateFeatures", "disabling an unknown feature"),
    ],
    "The quorum": [
        Rule(r"DescribeQuorum 2: the metadata log", "*/last_*_timestamp", -1),
        Rule(r"DescribeQuorum 2: the metadata log", "*/replica_directory_id", "an ID"),
        Rule(r"DescribeQuorum 2: the metadata log", "/nodes/*"),
    ],
    "Brokers' settings": refused(INVALID_REQUEST, "IncrementalAlterConfigs", "a broker"),
    "Names": [
        *accepted("CreateTopics", "a name that differs by dot and underscore"),
        *accepted("ApiVersions", "a client's name with a space"),
    ],
    "Both mechanisms of a user": accepted("AlterUserScramCredentials", "both mechanisms at once"),
    "A quota for two users": refused(INVALID_REQUEST, "AlterClientQuotas", "a type twice"),
    "Default retention": [Rule(r"DescribeConfigs \d+: what replacing has left out of retention", "*/retention.ms/value", "-1")],
    "Other defaults": [
        Rule(r"DescribeConfigs \d+: all of a topic", "*/max.compaction.lag.ms/value", "604800000"),
        Rule(r"DescribeConfigs \d+: all of a topic", "*/max.message.bytes/value"),
        Rule(r"DescribeConfigs \d+: all of a topic", "*/min.insync.replicas/config_source", 5),
        Rule(r"DescribeConfigs \d+: all of a topic", "*/message.timestamp.after.max.ms/value", str(2**63 - 1)),
        *accepted("Produce", "a timestamp in 2100"),
    ],
    "The largest sizes": [
        *refused(INVALID_CONFIG, "IncrementalAlterConfigs", "max.message.bytes=104857600"),
        *refused(MESSAGE_TOO_LARGE, "Produce", "a record that expands to 13 MB"),
    ],
    "An empty `cleanup.policy`": refused(INVALID_CONFIG, "IncrementalAlterConfigs", "cleanup.policy="),
    "Values of settings": accepted("IncrementalAlterConfigs", "delete.retention.ms=-1", "min.compaction.lag.ms=-1", "max.compaction.lag.ms=0",
                                   "message.format.version=2.8"),
    "Spelling": [
        Rule(r"CreateTopics 7: many settings", "*/value"),
        Rule(r"DescribeConfigs \d+: min.cleanable.dirty.ratio as it was written", "*/value", "0.10"),
    ],
    "Synonyms": [Rule(r"DescribeConfigs \d+: synonyms of a default", "*/synonyms/*")],
    "Validating a topic": [Rule(r"CreateTopics 7: validating", "*/topic_id", None)],
    "A member of a group that is gone": [
        Rule(r"ConsumerGroupHeartbeat \d+: a member of an unknown group", "/error_code", UNKNOWN_MEMBER_ID),
        *refused(ILLEGAL_GENERATION, "OffsetCommit", "a member of an (unknown group|empty group ID)"),
    ],
    "The next heartbeat": [
        Rule(r"ConsumerGroupHeartbeat \d+: (before releasing a partition|waiting for a partition|joining a classic group)", "/heartbeat_interval_ms", 500),
    ],
    "Old tools and new groups": [Rule(r"DescribeGroups 0: a group of the consumer protocol", "/groups/NAME/*")],
    "A group that nobody could join": [
        Rule(r"DescribeGroups \d+: a group that has refused all", "*/group_state", "Dead"),
        *refused(GROUP_ID_NOT_FOUND, "DescribeGroups", "a group that has refused all"),
    ],
    "Timeouts": [
        *accepted("InitProducerId", "a timeout of 30 minutes"),
        Rule(r"JoinGroup \d+: a session of 1 s", "/error_code"),
    ],
    "Malformed batches": refused(INVALID_RECORD, "Produce", "magic 3", "a negative length", "an unknown codec", "gzip that is none",
                                 "bytes after the batch", "offsets out of order"),
    "A batch that is sent again": [Rule(r"Produce (\d+: .* again|12: in a transaction)", "*/log_append_time_ms", -1)],
    "Leader epochs": [
        *accepted("(Fetch|ListOffsets)", "a later epoch"),
        *accepted("OffsetForLeaderEpoch", "a client in a later epoch"),
    ],
    "A commit after an abort": [
        Rule(r"EndTxn 5: (committing after the timeout|an abort is repeated as a commit)", "/error_code", TRANSACTION_ABORTABLE),
    ],
    "The first sequence": accepted("Produce", "a first batch that does not begin at 0"),
    "Producers' times": [
        Rule(r"DescribeProducers 0: .*", "*/last_timestamp", -1),
        Rule(r"DescribeTransactions 0: (a committed transaction|(committed|aborted) with a new epoch)", "*/transaction_start_time_ms", -1),
    ],
    "Offsets in a transaction": [Rule(r"DescribeTransactions 0: .*", "*/topics/__consumer_offsets", "absent")],
    "Producers' epochs": [
        Rule(r"InitProducerId \d+: (an instance that finds an open transaction|raising the own epoch.*)", "/producer_epoch"),
    ],
    "An administrator's abort": [
        Rule(r"ListOffsets \d+: read_committed, after a marker in another partition", "*/offset", 2),
        Rule(r"ListTransactions \d+: after a marker", "*/transaction_state", "CompleteAbort"),
    ],
    "Other markers": [
        *refused(INVALID_REQUEST, "WriteTxnMarkers", "a commit"),
        *refused(INVALID_PRODUCER_EPOCH, "WriteTxnMarkers", "a later epoch"),
        *refused(INVALID_TXN_STATE, "WriteTxnMarkers", "a partition outside the transaction"),
        *refused(INVALID_PRODUCER_ID_MAPPING, "WriteTxnMarkers", "an unknown producer"),
    ],
}
