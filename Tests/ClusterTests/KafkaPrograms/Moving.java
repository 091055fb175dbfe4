import java.time.Duration;
import java.util.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;

/**
 * The programs that mirror_from_kafka.py moves. They work on shop.orders until SIGTERM, and know nothing of a mirror.
 * Arguments: "billing" and the brokers; or "totals", the brokers and a folder for state.
 */
public class Moving {
  /** So that a rush of orders keeps them busy for some seconds. */
  static final Duration WORK_PER_RECORD = Duration.ofMillis(3);

  static volatile boolean isStopping;

  /** A member of a group. It prints each record, and commits what it has printed. */
  static void billing(String brokers) {
    var main = Thread.currentThread();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      isStopping = true;
      try {
        main.join();
      } catch (InterruptedException error) {
        throw new AssertionError(error);
      }
    }));
    Map<String, Object> settings = Map.of(
        "bootstrap.servers", brokers, "group.id", "billing", "enable.auto.commit", false, "auto.offset.reset", "earliest",
        "isolation.level", "read_committed", "max.poll.records", 20);
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("shop.orders"));
      while (!isStopping) {
        var records = consumer.poll(Duration.ofMillis(100));
        for (var record : records) {
          LockSupport.parkNanos(WORK_PER_RECORD.toNanos());
          System.out.println("billed " + record.value());
        }
        if (!records.isEmpty()) consumer.commitSync();
      }
    }
  }

  /** Counts each customer's orders, through a repartition topic and a store. For each order it writes "COUNT ORDER" to shop.totals. */
  static void totals(String brokers, String folder) {
    var builder = new StreamsBuilder();
    builder.<String, String>stream("shop.orders")
        .peek((key, order) -> {
          LockSupport.parkNanos(WORK_PER_RECORD.toNanos());
          System.out.println("working at " + System.currentTimeMillis());
        })
        .groupBy((key, order) -> "customer-" + Integer.parseInt(order) % 17)
        .aggregate(() -> "0", (customer, order, last) -> (Integer.parseInt(last.split(" ")[0]) + 1) + " " + order)
        .toStream()
        .to("shop.totals");
    // Without a cache, every order has a result of its own.
    var streams = new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
        "bootstrap.servers", brokers, "application.id", "shop.counter", "processing.guarantee", "exactly_once_v2", "state.dir", folder,
        "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class, "statestore.cache.max.bytes", 0,
        "max.poll.records", 200, "commit.interval.ms", 500)));
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }

  public static void main(String[] arguments) {
    if (arguments[0].equals("billing")) billing(arguments[1]);
    else totals(arguments[1], arguments[2]);
  }
}
