"""The messages of KIP-848 and of share sessions, which kafka-python lacks, for its codec. Kafka's own answers are read with them too, so a mistake here shows."""

from unittest import mock

from kafka.protocol import api_data
from kafka.protocol.api_message import ApiMessage


def field(name, kind, *parts, since=0, default=None, optional=False):
    """`optional`: it may be null, and is by default."""
    more = {"nullableVersions": "0+", "default": "null"} if optional else {} if default is None else {"default": default}
    return {"name": name, "type": kind, "versions": f"{since}+", **more, **({"fields": list(parts)} if parts else {})}


def message(name, key, *fields, versions="0-1"):
    kind = "request" if name.endswith("Request") else "response"
    definition = dict(name=name, apiKey=key, type=kind, validVersions=versions, flexibleVersions="0+", fields=list(fields))
    with mock.patch.object(api_data, "load_json", return_value=definition):
        return name, type(ApiMessage)(name, (ApiMessage,), {})


def topics(*more, **options):
    return field("TopicPartitions", "[]Topic", field("TopicId", "uuid"), *more, field("Partitions", "[]int32"), **options)


THROTTLE = field("ThrottleTimeMs", "int32")
ERROR = field("ErrorCode", "int16"), field("ErrorMessage", "string", optional=True)
PLACE = field("InstanceId", "string", optional=True), field("RackId", "string", optional=True)
MEMBER = (field("MemberId", "string"), *PLACE, field("MemberEpoch", "int32"), field("ClientId", "string"), field("ClientHost", "string"),
          field("SubscribedTopicNames", "[]string"), field("SubscribedTopicRegex", "string", optional=True),
          *(field(name, name, topics(field("TopicName", "string"))) for name in ("Assignment", "TargetAssignment")),
          field("MemberType", "int8", since=1))

CONSUMER_MESSAGES = dict([
    message("ConsumerGroupHeartbeatRequest", 68, field("GroupId", "string"), field("MemberId", "string"), field("MemberEpoch", "int32"), *PLACE,
            field("RebalanceTimeoutMs", "int32", default="-1"), field("SubscribedTopicNames", "[]string", optional=True),
            field("SubscribedTopicRegex", "string", since=1, optional=True), field("ServerAssignor", "string", optional=True),
            topics(optional=True)),
    message("ConsumerGroupHeartbeatResponse", 68, THROTTLE, *ERROR, field("MemberId", "string", optional=True), field("MemberEpoch", "int32"),
            field("HeartbeatIntervalMs", "int32"), field("Assignment", "Assignment", topics(), optional=True)),
    message("ConsumerGroupDescribeRequest", 69, field("GroupIds", "[]string"), field("IncludeAuthorizedOperations", "bool")),
    message("ConsumerGroupDescribeResponse", 69, THROTTLE,
            field("Groups", "[]Group", *ERROR, field("GroupId", "string"), field("GroupState", "string"), field("GroupEpoch", "int32"),
                  field("AssignmentEpoch", "int32"), field("AssignorName", "string"), field("Members", "[]Member", *MEMBER),
                  field("AuthorizedOperations", "int32"))),
])


def shared_partitions(name, *parts):
    return field(name, "[]Topic", field("TopicId", "uuid"), field("Partitions", "[]Partition", field("PartitionIndex", "int32"), *parts))


def offset_ranges(name, *parts):
    return field(name, "[]Range", field("FirstOffset", "int64"), field("LastOffset", "int64"), *parts)


SESSION = field("GroupId", "string", optional=True), field("MemberId", "string", optional=True), field("ShareSessionEpoch", "int32")
ACKNOWLEDGEMENTS = (field("IsRenewAck", "bool", since=2),
                    shared_partitions("Topics", offset_ranges("AcknowledgementBatches", field("AcknowledgeTypes", "[]int8"))))
LEADER = field("CurrentLeader", "Leader", field("LeaderId", "int32"), field("LeaderEpoch", "int32"))
ENDPOINTS = field("NodeEndpoints", "[]Endpoint", field("NodeId", "int32"), field("Host", "string"), field("Port", "int32"),
                  field("Rack", "string", optional=True))

CONSUMER_MESSAGES |= dict([
    message("ShareFetchRequest", 78, *SESSION, *(field(name, "int32") for name in ("MaxWaitMs", "MinBytes", "MaxBytes", "MaxRecords", "BatchSize")),
            field("ShareAcquireMode", "int8", since=2), *ACKNOWLEDGEMENTS,
            field("ForgottenTopicsData", "[]ForgottenTopic", field("TopicId", "uuid"), field("Partitions", "[]int32")), versions="1-2"),
    message("ShareFetchResponse", 78, THROTTLE, *ERROR, field("AcquisitionLockTimeoutMs", "int32"),
            shared_partitions("Responses", *ERROR, field("AcknowledgeErrorCode", "int16"), field("AcknowledgeErrorMessage", "string", optional=True),
                              LEADER, field("Records", "records"), offset_ranges("AcquiredRecords", field("DeliveryCount", "int16"))),
            ENDPOINTS, versions="1-2"),
    message("ShareAcknowledgeRequest", 79, *SESSION, *ACKNOWLEDGEMENTS, versions="1-2"),
    message("ShareAcknowledgeResponse", 79, THROTTLE, *ERROR, field("AcquisitionLockTimeoutMs", "int32", since=2),
            shared_partitions("Responses", *ERROR, LEADER), ENDPOINTS, versions="1-2"),
])
