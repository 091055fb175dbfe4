import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ElectionNotNeededException;

/** What Kafka's command-line tools and web consoles ask of Java's admin client. Arguments: the three brokers, and a name for a topic. */
public class Tools {
  static void expect(Object found, Object expected) {
    if (!expected.equals(found)) throw new AssertionError(found + ", not " + expected);
  }

  public static void main(String[] arguments) throws Exception {
    var name = arguments[1];
    var first = new TopicPartition(name, 0);
    var resource = new ConfigResource(ConfigResource.Type.TOPIC, name);
    try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", arguments[0]))) {
      var topic = List.of(new NewTopic(name, 2, (short) 2).configs(Map.of("retention.ms", "5000", "compression.zstd.level", "5")));
      expect(admin.createTopics(topic, new CreateTopicsOptions().validateOnly(true)).config(name).get().get("retention.ms").value(), "5000");
      expect(admin.createTopics(topic).numPartitions(name).get(), 2);
      var cluster = admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true));
      Uuid.fromString(cluster.clusterId().get());
      expect(cluster.authorizedOperations().get().size(), 3);
      var brokers = cluster.nodes().get().stream().map(Node::id).toList();
      for (var directories : admin.describeLogDirs(brokers).allDescriptions().get().values()) {
        expect(directories.values().iterator().next().replicaInfos().get(first).size(), 0L);
      }
      admin.alterPartitionReassignments(Map.of(first, Optional.of(new NewPartitionReassignment(brokers.subList(0, 2))))).all().get();
      expect(admin.listPartitionReassignments().reassignments().get(), Map.of());
      var election = admin.electLeaders(ElectionType.PREFERRED, Set.of(first)).partitions().get().get(first);
      expect(election.get().getClass(), ElectionNotNeededException.class);
      expect(admin.describeFeatures().featureMetadata().get().finalizedFeatures().keySet(),
          Set.of("metadata.version", "group.version", "share.version", "transaction.version"));
      var ids = admin.listTopics().listings().get().stream().map(TopicListing::topicId).toList();
      expect(admin.describeTopics(TopicCollection.ofTopicIds(ids)).allTopicIds().get().size(), ids.size());
    }
    // Each run of a tool is a new client, which sends these to a broker of its own choice.
    for (var run = 0; run < 6; run++) {
      try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", arguments[0]))) {
        var change = new AlterConfigOp(new ConfigEntry("retention.ms", "600" + run), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
        expect(admin.describeConfigs(List.of(resource)).all().get().get(resource).get("retention.ms").value(), "600" + run);
        expect(admin.describeMetadataQuorum().quorumInfo().get().voters().size(), 3);
      }
    }
  }
}
