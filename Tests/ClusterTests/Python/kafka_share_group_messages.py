"""The messages about the members and offsets of share groups, which kafka-python lacks. See kafka_messages.py."""

from kafka_messages import ERROR, THROTTLE, field, message, topics

GROUP, TOPIC, TOPIC_ID, INDEX = field("GroupId", "string"), field("TopicName", "string"), field("TopicId", "uuid"), field("PartitionIndex", "int32")
EPOCH, RACK, START = field("MemberEpoch", "int32"), field("RackId", "string", optional=True), field("StartOffset", "int64")
MEMBER = (field("MemberId", "string"), RACK, EPOCH, field("ClientId", "string"), field("ClientHost", "string"),
          field("SubscribedTopicNames", "[]string"), field("Assignment", "Assignment", topics(TOPIC)))


def partitions(*fields):
    return field("Partitions", "[]Partition", INDEX, *fields)


PROGRESS = partitions(START, field("LeaderEpoch", "int32"), field("Lag", "int64", since=1), *ERROR)
SHARE_GROUP_MESSAGES = dict([
    message("ShareGroupHeartbeatRequest", 76, GROUP, field("MemberId", "string"), EPOCH, RACK, field("SubscribedTopicNames", "[]string", optional=True)),
    message("ShareGroupHeartbeatResponse", 76, THROTTLE, *ERROR, field("MemberId", "string", optional=True), EPOCH,
            field("HeartbeatIntervalMs", "int32"), field("Assignment", "Assignment", topics(), optional=True)),
    message("ShareGroupDescribeRequest", 77, field("GroupIds", "[]string"), field("IncludeAuthorizedOperations", "bool")),
    message("ShareGroupDescribeResponse", 77, THROTTLE,
            field("Groups", "[]Group", *ERROR, GROUP, field("GroupState", "string"), field("GroupEpoch", "int32"), field("AssignmentEpoch", "int32"),
                  field("AssignorName", "string"), field("Members", "[]Member", *MEMBER), field("AuthorizedOperations", "int32"))),
    message("DescribeShareGroupOffsetsRequest", 90,
            field("Groups", "[]Group", GROUP, field("Topics", "[]Topic", TOPIC, field("Partitions", "[]int32"), optional=True))),
    message("DescribeShareGroupOffsetsResponse", 90, THROTTLE,
            field("Groups", "[]Group", GROUP, field("Topics", "[]Topic", TOPIC, TOPIC_ID, PROGRESS), *ERROR)),
    message("AlterShareGroupOffsetsRequest", 91, GROUP, field("Topics", "[]Topic", TOPIC, partitions(START))),
    message("AlterShareGroupOffsetsResponse", 91, THROTTLE, *ERROR, field("Responses", "[]Topic", TOPIC, TOPIC_ID, partitions(*ERROR))),
    message("DeleteShareGroupOffsetsRequest", 92, GROUP, field("Topics", "[]Topic", TOPIC)),
    message("DeleteShareGroupOffsetsResponse", 92, THROTTLE, *ERROR, field("Responses", "[]Topic", TOPIC, TOPIC_ID, *ERROR)),
])
