"""Topics that one Metadata request creates on their first use."""

from kafka_cluster import ClusterCase
from kafka_support import HOSTS
from kafka_wire import MESSAGES, Connection


class FirstUse(ClusterCase):
    size = 1
    flags = ("--kafka-auto-create=1",)
    files = {"limits-file": "topics: {shop.*: {partitions: 3}}"}

    def test_topics_that_are_created_together_stay_within_their_limit(self):
        topic = MESSAGES["MetadataRequest"].MetadataRequestTopic
        topics = [topic(name=f"shop.{number}") for number in range(20)]
        answer = Connection(HOSTS[0]).ask("Metadata", 4, topics=topics, allow_auto_topic_creation=True)
        self.assertEqual([found.error_code for found in answer.topics].count(0), 3)
