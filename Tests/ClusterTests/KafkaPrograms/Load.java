import java.io.*;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

/** What kafka_load.py does, with Kafka's own clients and the same arguments. */
public class Load {
  interface Work { void run() throws Exception; }

  static final int partitions = 2;
  /** Between a producer's records. */
  static final Duration pace = Duration.ofMillis(500);
  static final Map<String, Object> common = new HashMap<>();
  /** The last value that was written to each partition. */
  static final Map<TopicPartition, Long> ends = new ConcurrentHashMap<>();
  static String name, plain, transacted;
  static PrintStream journal;
  static volatile boolean stopWriting, stopReading;

  static void record(String client, String event, Object details) {
    journal.print((System.currentTimeMillis() + " " + client + " " + event + " " + details).replace('\n', ' ') + "\n");
  }

  static List<TopicPartition> partitionsOf(String... topics) {
    var all = new ArrayList<TopicPartition>();
    for (var topic : topics) for (int number = 0; number < partitions; number++) all.add(new TopicPartition(topic, number));
    return all;
  }

  static void wrote(String client, TopicPartition partition, long value) {
    ends.put(partition, value);
    record(client, "wrote", partition + " " + value);
  }

  static Map<String, Object> settings(String client, Map<String, Object> more) {
    var all = new HashMap<>(common);
    all.put("client.id", client);
    all.putAll(more);
    return all;
  }

  static KafkaProducer<Long, Long> producer(String client, Map<String, Object> more) {
    return new KafkaProducer<>(settings(client, more), new LongSerializer(), new LongSerializer());
  }

  static KafkaConsumer<Long, Long> consumer(String client, Map<String, Object> more) {
    // An offset out of range would hide a loss.
    var all = settings(client, Map.of("enable.auto.commit", false, "auto.offset.reset", "none", "isolation.level", "read_committed"));
    all.putAll(more);
    return new KafkaConsumer<>(all, new LongDeserializer(), new LongDeserializer());
  }

  /** Repeats a call that has timed out. */
  static void persist(String client, Work call) throws Exception {
    while (true) {
      try {
        call.run();
        return;
      } catch (TimeoutException error) {
        record(client, "retried", "a call after a timeout");
      }
    }
  }

  static void writeIdempotently(String client) throws Exception {
    try (var producer = producer(client, Map.of("enable.idempotence", true))) {
      while (!stopWriting) {
        long value = System.currentTimeMillis();
        for (var partition : partitionsOf(plain)) {
          producer.send(new ProducerRecord<>(plain, partition.partition(), null, value), (metadata, error) -> {
            if (error == null) wrote(client, partition, value); else record(client, "failed", error);
          });
        }
        Thread.sleep(pace.toMillis()); // Sets the rate of the load.
      }
    }
  }

  static void writeTransactions(String client) throws Exception {
    var group = Map.<String, Object>of("group.id", name + ".bystander");
    var first = new TopicPartition(plain, 0);
    try (var producer = producer(client, Map.of("transactional.id", name)); var bystander = consumer("bystander", group)) {
      persist(client, producer::initTransactions);
      for (int number = 0; !stopWriting; number++) {
        long value = System.currentTimeMillis();
        try {
          producer.beginTransaction();
          for (var partition : partitionsOf(transacted)) producer.send(new ProducerRecord<>(transacted, partition.partition(), null, value));
          persist(client, () -> producer.sendOffsetsToTransaction(Map.of(first, new OffsetAndMetadata(value)), bystander.groupMetadata()));
          if (number % 3 == 0) {
            persist(client, producer::abortTransaction);
            continue;
          }
          persist(client, producer::commitTransaction);
        } catch (KafkaException error) {
          // After a fatal error, this throws too.
          record(client, "retried", "the transaction after " + error);
          persist(client, producer::abortTransaction);
          continue;
        }
        for (var partition : partitionsOf(transacted)) wrote(client, partition, value);
        Thread.sleep(Math.max(0, value + pace.toMillis() - System.currentTimeMillis())); // Sets the rate of the load.
      }
      expectCommitted(bystander, Map.of(first, new OffsetAndMetadata(ends.get(new TopicPartition(transacted, 0)))));
    }
  }

  static void expectCommitted(KafkaConsumer<Long, Long> member, Map<TopicPartition, OffsetAndMetadata> offsets) {
    var found = member.committed(offsets.keySet());
    if (!found.equals(offsets)) throw new AssertionError("the group has " + found + ", not " + offsets);
  }

  /** Reads to the end of the consumer's partitions. A member of a group commits what it has read. */
  static void read(String client, KafkaConsumer<Long, Long> consumer) throws Exception {
    var positions = new HashMap<TopicPartition, Long>();
    var committed = new HashMap<TopicPartition, OffsetAndMetadata>();
    while (!stopReading || consumer.assignment().stream().anyMatch(partition -> positions.getOrDefault(partition, 0L) < ends.get(partition))) {
      var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
      for (var found : consumer.poll(pace)) {
        var partition = new TopicPartition(found.topic(), found.partition());
        positions.put(partition, found.value());
        offsets.put(partition, new OffsetAndMetadata(found.offset() + 1));
        record(client, "read", partition + " " + found.value());
      }
      if (consumer.subscription().isEmpty() || offsets.isEmpty()) continue;
      persist("commits", () -> consumer.commitSync(offsets));
      for (var partition : offsets.keySet()) record("commits", "committed", partition + " " + positions.get(partition));
      committed.putAll(offsets);
    }
    if (!committed.isEmpty()) expectCommitted(consumer, committed);
  }

  static void readFromStart(String client, Map<String, Object> more, String... topics) throws Exception {
    try (var consumer = consumer(client, more)) {
      consumer.assign(partitionsOf(topics));
      consumer.seekToBeginning(consumer.assignment());
      read(client, consumer);
    }
  }

  /** Two members, each with its share. Nothing is written before, so they have no reason to read a record twice. */
  static List<KafkaConsumer<Long, Long>> join() {
    var own = Map.<String, Object>of("group.id", name + ".group", "auto.offset.reset", "earliest", "heartbeat.interval.ms", 1000);
    var members = List.of(consumer("member-1", own), consumer("member-2", own));
    for (var member : members) {
      member.subscribe(List.of(plain, transacted), new ConsumerRebalanceListener() {
        public void onPartitionsAssigned(Collection<TopicPartition> assigned) {}

        public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
          if (!ends.isEmpty()) record("group", "retried", "a rebalance");
        }
      });
    }
    while (members.stream().anyMatch(member -> member.assignment().size() != 2)) {
      for (var member : members) member.poll(Duration.ofMillis(50));
    }
    return members;
  }

  static Thread start(String client, Work work) {
    var thread = new Thread(() -> {
      try {
        work.run();
      } catch (Throwable error) {
        record(client, "failed", error + ", because of " + error.getCause());
      }
    });
    thread.start();
    return thread;
  }

  static void uses(String client, String... topics) {
    for (var partition : partitionsOf(topics)) record(client, "uses", partition);
  }

  public static void main(String[] arguments) throws Exception {
    name = arguments[1];
    plain = name + ".plain";
    transacted = name + ".transacted";
    journal = new PrintStream(new FileOutputStream(arguments[3], true));
    common.put("bootstrap.servers", arguments[0]);
    if (arguments[2].equals("short")) {
      common.putAll(Map.of("request.timeout.ms", 1500, "socket.connection.setup.timeout.ms", 1500, "socket.connection.setup.timeout.max.ms", 1500));
      // Java asks for metadata over a connection that is being made, if there is one. It must ask before it dials the silent node again.
      common.putAll(Map.of("retry.backoff.max.ms", 100, "reconnect.backoff.ms", 250));
    }
    if (System.getenv("PROGLOG_KAFKA_LOGS") != null) {
      System.setProperty("log4j2.level", "INFO");
      System.setOut(new PrintStream(arguments[3] + ".log"));
    }
    try (var admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
      admin.createTopics(List.of(new NewTopic(plain, partitions, (short) 3), new NewTopic(transacted, partitions, (short) 3))).all().get();
    }
    var racks = Map.of("a", plain, "b", transacted, "c", plain);
    uses("idempotent", plain);
    uses("transactional", transacted);
    uses("group", plain, transacted);
    uses("commits", plain, transacted);
    racks.forEach((rack, topic) -> uses("rack-" + rack, topic));
    var readers = new ArrayList<Thread>();
    for (var member : join()) readers.add(start("group", () -> read("group", member)));
    racks.forEach((rack, topic) -> readers.add(start("rack-" + rack, () -> readFromStart("rack-" + rack, Map.of("client.rack", rack), topic))));
    var writers = List.of(
        start("idempotent", () -> writeIdempotently("idempotent")), start("transactional", () -> writeTransactions("transactional")));
    while (!Files.exists(Path.of(arguments[3] + ".stop"))) Thread.sleep(pace.toMillis()); // Polls for the file that ends the run.
    stopWriting = true;
    for (var thread : writers) thread.join();
    stopReading = true;
    for (var thread : readers) thread.join();
    uses("auditor", plain, transacted);
    readFromStart("auditor", Map.of(), plain, transacted);
    System.exit(0);
  }
}
