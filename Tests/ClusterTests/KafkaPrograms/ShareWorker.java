import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Kafka's share consumer, for share_consumers.py. The arguments are the brokers, a topic, and "check" with the topic's values or "work". */
public class ShareWorker {
  static final Duration POLL = Duration.ofMillis(100), TIMEOUT = Duration.ofMinutes(2);
  static String brokers, topic;

  public static void main(String[] arguments) {
    brokers = arguments[0];
    topic = arguments[1];
    if (arguments[2].equals("work")) work();
    List<String> values = List.of(arguments).subList(3, arguments.length);
    implicit(values);
    explicit(values);
    renew(values);
  }

  /** A limit of 0 leaves the defaults: implicit acknowledgements of whole batches. */
  static ShareConsumer<String, String> open(String group, int limit) {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", brokers, "group.id", group, "fetch.max.wait.ms", 100));
    if (limit > 0) settings.putAll(Map.of("share.acknowledgement.mode", "explicit", "share.acquire.mode", "record_limit", "max.poll.records", limit));
    var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    return consumer;
  }

  static List<ConsumerRecord<String, String>> next(ShareConsumer<String, String> consumer) {
    List<ConsumerRecord<String, String>> records = new ArrayList<>();
    for (long end = System.nanoTime() + TIMEOUT.toNanos(); records.isEmpty(); consumer.poll(POLL).forEach(records::add)) {
      if (System.nanoTime() > end) throw new AssertionError("no record has come");
    }
    return records;
  }

  /** Polls only once. Each empty poll asks for a fetch, so one that overlaps the first answer makes the client lock the next records early. */
  static List<ConsumerRecord<String, String>> first(ShareConsumer<String, String> consumer) {
    List<ConsumerRecord<String, String>> records = new ArrayList<>();
    consumer.poll(TIMEOUT).forEach(records::add);
    return records;
  }

  static boolean commit(ShareConsumer<String, String> consumer) {
    var results = consumer.commitSync(TIMEOUT).values();
    return !results.isEmpty() && results.stream().allMatch(Optional::isEmpty);
  }

  static void expect(Object found, Object wanted) {
    if (!found.equals(wanted)) throw new AssertionError(found + " is not " + wanted);
  }

  static List<String> deliveries(List<ConsumerRecord<String, String>> records) {
    return records.stream().map(record -> record.value() + " " + record.deliveryCount().get()).toList();
  }

  static void implicit(List<String> values) {
    try (var consumer = open(topic + "-implicit", 0)) {
      List<String> found = new ArrayList<>();
      while (found.size() < values.size()) next(consumer).forEach(record -> found.add(record.value()));
      expect(found, values);
      expect(commit(consumer), true);
    }
  }

  /** The second consumer gets what the first has left unacknowledged. */
  static void explicit(List<String> values) {
    try (var consumer = open(topic + "-explicit", 3)) {
      var records = first(consumer);
      expect(records.size(), 3);
      consumer.acknowledge(records.get(0), AcknowledgeType.ACCEPT);
      consumer.acknowledge(records.get(1), AcknowledgeType.RELEASE);
      consumer.acknowledge(records.get(2), AcknowledgeType.REJECT);
      expect(commit(consumer), true);
      expect(deliveries(next(consumer)).get(0), values.get(1) + " 2");
    }
    try (var consumer = open(topic + "-explicit", 1)) {
      ConsumerRecord<String, String> record;
      while (!(record = next(consumer).get(0)).value().equals(values.get(1))) {
        expect(values.indexOf(record.value()) > 2, true);
        consumer.acknowledge(record);
      }
      expect(record.deliveryCount().get(), (short) 3);
    }
  }

  /** Holds one record for longer than its lock lasts. */
  static void renew(List<String> values) {
    try (var consumer = open(topic + "-renew", 1)) {
      var records = first(consumer);
      long end = System.nanoTime() + Duration.ofMillis(consumer.acquisitionLockTimeoutMs().get()).plus(POLL).toNanos();
      while (System.nanoTime() < end) {
        consumer.acknowledge(records.get(0), AcknowledgeType.RENEW);
        records = next(consumer);
        expect(deliveries(records), List.of(values.get(0) + " 1"));
      }
      consumer.acknowledge(records.get(0));
      expect(commit(consumer), true);
    }
  }

  /** Does the same as `work` in share_consumers.py, until it is killed. */
  static void work() {
    var consumer = open(topic, 7);
    while (true) {
      List<ConsumerRecord<String, String>> records = next(consumer), accepted = new ArrayList<>();
      deliveries(records).forEach(delivery -> System.out.println("delivered " + delivery));
      for (var record : records) {
        boolean fails = record.value().endsWith("0") && record.deliveryCount().get() == 1;
        consumer.acknowledge(record, fails ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
        if (!fails) accepted.add(record);
      }
      if (commit(consumer)) deliveries(accepted).forEach(delivery -> System.out.println("accepted " + delivery));
    }
  }
}
