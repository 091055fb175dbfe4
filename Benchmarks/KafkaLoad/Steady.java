import java.io.BufferedOutputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A producer at a fixed rate and its consumers. steady_client.py describes the arguments and the dialogue. */
public final class Steady {
  private static final int RECORD_BYTES = 1024;
  private static final long PROCESS = ProcessHandle.current().pid();

  private final OutputStream arrivals;
  private final List<String> topics;
  private final List<String> groups;
  private final Map<String, Object> settings = new HashMap<>();
  private final KafkaProducer<String, byte[]> producer;
  // The producer has copied a value when `send` returns, so one buffer serves all records.
  private final ByteBuffer value = ByteBuffer.allocate(RECORD_BYTES);
  private final AtomicLong received = new AtomicLong();
  private long sent;

  private Steady(List<String> arguments) throws IOException {
    arrivals = new BufferedOutputStream(new FileOutputStream(arguments.get(0), true));
    topics = List.of(arguments.get(1).split(","));
    groups = arguments.get(2).isEmpty() ? List.of() : List.of(arguments.get(2).split(","));
    for (String setting : arguments.subList(3, arguments.size())) {
      String[] parts = setting.split("=", 2);
      settings.put(parts[0], parts[1]);
    }
    producer = new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer());
    new Random(1).nextBytes(value.array());
  }

  private static void fail(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  private void consume(String group) {
    Map<String, Object> own = Map.of("bootstrap.servers", settings.get("bootstrap.servers"), "group.id", group);
    ByteBuffer arrival = ByteBuffer.allocate(16).order(ByteOrder.nativeOrder());
    try (var consumer = new KafkaConsumer<>(own, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.subscribe(topics);
      while (true) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          ByteBuffer fields = ByteBuffer.wrap(record.value());
          if (fields.getLong() != PROCESS) continue;
          long number = fields.getLong(), scheduled = fields.getLong();
          arrivals.write(arrival.clear().putLong(number).putLong(System.nanoTime() - scheduled).array());
          received.incrementAndGet();
        }
      }
    } catch (IOException error) {
      fail(error);
    }
  }

  private void send(long scheduled) {
    String topic = topics.get((int) (sent % topics.size()));
    value.clear().putLong(PROCESS).putLong(sent).putLong(scheduled);
    producer.send(new ProducerRecord<>(topic, Long.toString(sent), value.array()), (metadata, error) -> {
      if (error != null) fail(error);
    });
    sent++;
  }

  private void produce(long rate, long records, long windows, Duration maxDelay) {
    long began = System.nanoTime();
    for (long index = 0; ; index++) {
      long scheduled = rate > 0 ? began + index * 1000 / rate * 1_000_000 : System.nanoTime(), early;
      while ((early = scheduled - System.nanoTime()) > 0) LockSupport.parkNanos(early);
      if (-early > maxDelay.toNanos()) return;
      if (index % records == 0) {
        if (rate == 0) producer.flush();
        System.out.println(sent);
      }
      if (index == records * windows) return;
      send(scheduled);
    }
  }

  private void run() throws IOException, InterruptedException {
    for (String group : groups) new Thread(() -> consume(group)).start();
    for (Scanner steps = new Scanner(System.in); steps.hasNextLong(); ) {
      long rate = steps.nextLong(), records = steps.nextLong(), windows = steps.nextLong();
      Duration maxDelay = Duration.ofSeconds(steps.nextLong());
      produce(rate, records, windows, maxDelay);
      long deadline = System.nanoTime() + maxDelay.toNanos();
      while (received.get() < sent * groups.size() && System.nanoTime() < deadline) Thread.sleep(5);
      arrivals.flush();
      System.out.println("done");
    }
  }

  public static void main(String[] arguments) throws IOException, InterruptedException {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
    new Steady(List.of(arguments)).run();
    System.exit(0);
  }
}
