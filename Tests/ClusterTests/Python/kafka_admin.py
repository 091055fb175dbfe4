"""What Kafka's tools ask, sent to the leader and to followers."""

import base64

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from kafka_cluster import ClusterCase
from kafka_support import HOSTS, TIMEOUT, eventually, logctl, new_topic, settings, unique, write
from kafka_wire import MESSAGES, Connection

READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE = range(3, 13)
SET, REMOVE, APPEND = 0, 1, 2


def alter(connection, topic, *changes):
    """Each change is a name, an operation and a value."""
    config = MESSAGES["IncrementalAlterConfigsRequest"].AlterConfigsResource.AlterableConfig
    configs = [config(name=name, config_operation=operation, value=value) for name, operation, value in changes]
    return connection.ask("IncrementalAlterConfigs", 1, resource_type=2, resource_name=topic, configs=configs).responses[0]


def create(connection, topic, configs={}, **given):
    config = MESSAGES["CreateTopicsRequest"].CreatableTopic.CreatableTopicConfig
    return connection.ask("CreateTopics", 7, **{"name": topic, "num_partitions": 1, "replication_factor": -1, "assignments": [], **given},
                          configs=[config(name=name, value=value) for name, value in configs.items()]).topics[0]


def described(connection, name, kind=2):
    found = connection.ask("DescribeConfigs", 4, resource_type=kind, resource_name=name, configuration_keys=None).results[0]
    return {config.name: config.value for config in found.configs}


class Tools(ClusterCase):
    features = [("group.version", 1), ("metadata.version", 25), ("transaction.version", 2), ("share.version", 1)]

    def setUp(self):
        self.topic = new_topic(2)
        cluster = Connection(HOSTS[0]).ask("Metadata", 12, topics=[])
        self.hosts = {broker.node_id: broker.host for broker in cluster.brokers}
        self.leader_id = cluster.controller_id
        self.leader = Connection(self.hosts[self.leader_id])
        self.follower = Connection(next(host for number, host in self.hosts.items() if number != self.leader_id))

    def test_every_member_changes_topics(self):
        for host in HOSTS:
            member, topic = Connection(host), unique()
            self.assertEqual(create(member, topic).error_code, 0)
            self.assertEqual(create(member, topic).error_code, 36)
            replaced = member.ask("AlterConfigs", 2, resource_type=2, resource_name=topic, name="retention.bytes", value="7")
            self.assertEqual((replaced.responses[0].error_code, alter(member, topic, ("retention.ms", SET, "9000000")).error_code), (0, 0))
            self.assertEqual([described(member, topic)[name] for name in ("retention.bytes", "retention.ms")], ["7", "9000000"])
            self.assertEqual(member.ask("DeleteRecords", 2, name=topic, offset=-1).topics[0].partitions[0].error_code, 0)
            self.assertEqual(member.ask("CreatePartitions", 3, name=topic, count=2, assignments=None).results[0].error_code, 0)
            self.assertEqual(member.ask("DeleteTopics", 5, topic_names=[topic]).responses[0].error_code, 0)
            self.assertEqual(member.ask("Metadata", 12, name=topic).topics[0].error_code, 3)

    def test_a_malformed_change_closes_the_connection_at_a_follower_too(self):
        self.follower.socket.sendall(bytes.fromhex("0000000b 0013 0000 00000001 ffff 00"))
        self.assertIsNone(self.follower.frame())

    def test_terraform_can_change_a_replication_factor_in_place(self):
        def assign(replicas, **given):
            answer = self.follower.ask("AlterPartitionReassignments", 1, **{"name": self.topic, "replicas": replicas, **given})
            return answer.responses[0].partitions[0].error_code

        two = list(self.hosts)[:2]
        self.assertEqual(assign(two), 0)
        self.assertEqual(self.follower.ask("ListPartitionReassignments", 0, name=self.topic, partition_indexes=[0]).topics, [])
        self.assertEqual([assign(wrong) for wrong in ([], [99], two + two, None)], [39, 39, 39, 85])
        other_factor = list(self.hosts)
        self.assertEqual((assign(other_factor, allow_replication_factor_change=False), assign(two, partition_index=2)), (38, 3))

    def test_mirror_maker_copies_and_deletes_settings(self):
        topic = unique()
        source = {"compression.zstd.level": "5", "remote.storage.enable": "false", "local.retention.ms": "1000"}
        self.assertEqual(create(self.leader, topic, source).error_code, 0)
        changes = [("remote.log.copy.disable", REMOVE, "false"), ("of.a.later.kafka", REMOVE, "1"), ("retention.ms", SET, "5000"),
                   ("leader.replication.throttled.replicas", APPEND, "0:1")]
        self.assertEqual(alter(self.follower, topic, *changes).error_code, 0)
        refusal = alter(self.follower, topic, ("retention.ms", SET, "6000"), ("segment.ms", SET, "abc"))
        self.assertEqual((refusal.error_code, refusal.error_message), (40, 'segment.ms is "abc": write a whole number of at least 1'))
        self.assertEqual(described(self.leader, topic)["retention.ms"], "5000")

    def test_a_new_topic_is_described_in_the_answer(self):
        topic = unique()
        for only_checks in (True, False):
            created = create(self.leader, topic, {"retention.ms": "5000"}, num_partitions=4, validate_only=only_checks)
            self.assertEqual((created.error_code, created.num_partitions, created.replication_factor), (0, 4, 3))
            self.assertEqual([(config.name, config.value) for config in created.configs if config.config_source == 1], [("retention.ms", "5000")])
        self.assertEqual({config.name: config.value for config in created.configs}, described(self.leader, topic))

    def test_settings_say_what_is_in_force(self):
        self.assertEqual(alter(self.leader, self.topic, ("min.insync.replicas", SET, "1")).error_code, 0)
        self.assertEqual(described(self.follower, self.topic)["min.insync.replicas"], "1")
        for number, host in self.hosts.items():
            broker = described(self.follower, str(number), kind=4)
            self.assertEqual((broker["advertised.listeners"], broker["min.insync.replicas"]), (f"PLAINTEXT://{host}:9092", "2"))

    def test_settings_of_brokers_are_documented_on_request(self):
        wanted = {"resource_type": 4, "resource_name": str(self.leader_id), "configuration_keys": None}
        for is_asked in (True, False):
            (result,) = self.leader.ask("DescribeConfigs", 4, **wanted, include_documentation=is_asked).results
            self.assertEqual({bool(config.documentation) for config in result.configs}, {is_asked})

    def test_log_directories_have_the_sizes_of_partitions(self):
        def sizes(member, **given):
            (directory,) = member.ask("DescribeLogDirs", 4, **given).results
            self.assertTrue(directory.error_code == 0 and 0 < directory.usable_bytes <= directory.total_bytes)
            return {(topic.name, part.partition_index): part.partition_size for topic in directory.topics for part in topic.partitions}

        write(self.topic, ["x" * 10_000], partitioner="consistent")
        for member in (self.leader, self.follower):
            found = sizes(member, topics=None)
            self.assertIn(("log", 0), found)
            self.assertEqual((found[self.topic, 0] // 1000, found[self.topic, 1]), (10, 0))
        self.leader.ask("DeleteRecords", 2, name=self.topic, offset=-1)
        self.assertEqual(sizes(self.follower, topic=self.topic, partitions=[0, 7]), {(self.topic, 0): 0})

    def test_no_election_is_needed(self):
        found = self.follower.ask("ElectLeaders", 2, topic=self.topic, partitions=[0, 2]).replica_election_results[0].partition_result
        self.assertEqual([result.error_code for result in found], [84, 3])
        topics = self.follower.ask("ElectLeaders", 2, topic_partitions=None).replica_election_results
        self.assertEqual([topic.partition_result for topic in topics if topic.topic == self.topic], [[]])

    def test_every_member_describes_the_quorum(self):
        for member in (self.leader, self.follower):
            answer = member.ask("DescribeQuorum", 2, topic_name="__cluster_metadata")
            quorum = answer.topics[0].partitions[0]
            self.assertEqual((quorum.error_code, quorum.leader_id), (0, self.leader_id))
            self.assertEqual([voter.replica_id for voter in quorum.current_voters], list(self.hosts))
            self.assertGreaterEqual(sorted(voter.log_end_offset for voter in quorum.current_voters)[1], quorum.high_watermark)
            self.assertEqual({node.node_id: node.listeners[0].host for node in answer.nodes}, self.hosts)
        self.assertEqual(self.leader.ask("DescribeQuorum", 0, topic_name=self.topic).topics[0].partitions[0].error_code, 3)

    def test_features_name_a_version_of_kafka(self):
        answer = self.follower.ask("ApiVersions", 3)
        self.assertEqual([(found.name, found.max_version) for found in answer.supported_features], self.features)
        self.assertEqual([(found.name, found.max_version_level) for found in answer.finalized_features], self.features)

    def test_newer_requests_of_tools_are_offered(self):
        offered = {api.api_key: api.max_version for api in self.follower.ask("ApiVersions", 3).api_keys}
        apis = ["ListOffsets", "DescribeCluster", "ListTransactions", "WriteTxnMarkers", "UpdateFeatures", "DescribeTopicPartitions"]
        self.assertEqual([offered.get(MESSAGES[api + "Request"].API_KEY) for api in apis], [11, 2, 2, 2, 2, 0])

    def test_a_transaction_is_aborted_as_kafkas_tool_does_it(self):
        producer = Producer(settings(transactional_id=self.topic, transaction_timeout_ms=600_000))
        producer.init_transactions(TIMEOUT)
        producer.begin_transaction()
        for partition in (0, 1):
            producer.produce(self.topic, b"x", partition=partition)
        self.assertEqual(producer.flush(TIMEOUT), 0)
        (found,) = self.leader.ask("DescribeProducers", 0, name=self.topic, partition_indexes=[0]).topics[0].partitions[0].active_producers
        self.assertEqual(found.current_txn_start_offset, 0)
        marker = dict(name=self.topic, partition_indexes=[0], producer_id=found.producer_id, producer_epoch=found.producer_epoch)
        answers = [member.ask("WriteTxnMarkers", 1, **marker) for member in (self.follower, self.leader)]
        self.assertEqual([answer.markers[0].topics[0].partitions[0].error_code for answer in answers], [6, 0])
        stable = self.follower.ask("ListOffsets", 11, name=self.topic, partition_index=1, timestamp=-1, isolation_level=1)
        self.assertEqual(stable.topics[0].partitions[0].offset, 2)
        self.assertRaisesRegex(KafkaException, "FENCED|ABORTABLE", producer.commit_transaction, TIMEOUT)

    def test_a_page_has_at_most_2000_partitions(self):
        topic = unique()
        self.assertEqual(create(self.leader, topic, num_partitions=2001).error_code, 0)
        self.addCleanup(self.leader.ask, "DeleteTopics", 5, topic_names=[topic])
        first = self.follower.ask("DescribeTopicPartitions", 0, name=topic, response_partition_limit=5000)
        self.assertEqual((len(first.topics[0].partitions), first.next_cursor.partition_index), (2000, 2000))

    def test_authorized_operations_are_told_when_asked_for(self):
        def operations(asks):
            topics = self.leader.ask("Metadata", 10, name=self.topic, include_topic_authorized_operations=asks,
                                     include_cluster_authorized_operations=asks)
            return [topics.topics[0].authorized_operations, topics.authorized_operations,
                    self.leader.ask("DescribeCluster", 1, include_cluster_authorized_operations=asks).authorized_operations,
                    self.leader.ask("DescribeGroups", 5, groups=["g"], include_authorized_operations=asks).groups[0].authorized_operations]

        cluster = {CREATE, ALTER, DESCRIBE, CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE}
        group = {READ, DESCRIBE, DELETE, DESCRIBE_CONFIGS, ALTER_CONFIGS}
        self.assertEqual(operations(True), [{READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS}, cluster, cluster, group])
        self.assertEqual(operations(False), [None] * 4)

    def test_the_cluster_and_all_topics_have_ids(self):
        cluster = self.follower.ask("Metadata", 12, topics=None)
        self.assertEqual(len(base64.urlsafe_b64decode(cluster.cluster_id + "==")), 16)
        self.assertEqual(self.leader.ask("DescribeCluster", 1).cluster_id, cluster.cluster_id)
        self.assertIn("log", [topic.name for topic in cluster.topics])
        for topic in cluster.topics:
            self.assertEqual(self.leader.ask("Metadata", 12, name=None, topic_id=topic.topic_id).topics[0].name, topic.name)

    def test_an_epoch_ends_where_the_next_one_begins(self):
        def epoch():
            return self.leader.ask("Metadata", 12, name="log").topics[0].partitions[0].leader_epoch

        topics, old = (new_topic(), "log"), epoch()
        for topic in topics:
            write(topic, "abc")
        logctl("cluster", "transfer")
        new = eventually("another member leads", lambda: (found := epoch()) > old and found)
        for topic in topics:
            write(topic, "de")
            ends = [self.follower.ask("OffsetForLeaderEpoch", 4, topic=topic, leader_epoch=asked).topics[0].partitions[0].end_offset
                    for asked in (old, new, new + 1)]
            self.assertEqual(ends, [3, 5, -1])
            # As after a restore: this consumer has read 4 records of the old epoch, and the cluster has kept 3.
            consumer = Consumer(settings(group_id=unique()))
            consumer.assign([TopicPartition(topic, 0, 4, leader_epoch=old)])
            self.assertEqual(consumer.poll(TIMEOUT).value(), b"d")
            consumer.close()
