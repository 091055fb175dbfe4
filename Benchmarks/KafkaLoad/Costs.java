import java.io.*;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * Java's producers and consumers for cost_clients.py. One process runs all loads, so that it compiles its code once.
 *
 * <p>Each line of input is a command, whose words of the form NAME=VALUE are settings of the clients. The answer is a
 * line with a number of records. Any failure ends the process.
 *
 * <pre>
 * open TOPIC CONSUMERS     connects a producer, and consumers that wait at the end of the topic
 * send RECORDS BYTES RATE KEYS TRANSACTION_RECORDS ABORT_EVERY     0 turns each of the last four off
 * close
 * read TOPIC RECORDS:OFFSET,OFFSET,... ...     one consumer for each such word; several are groups that commit
 * </pre>
 */
public class Costs {
  static final Duration POLL = Duration.ofMillis(100);
  static final long TIMEOUT_NANOSECONDS = Duration.ofMinutes(2).toNanos();
  /** A paced producer that is early sleeps at least this long, which saves it wake-ups. */
  static final long LEAST_PAUSE_NANOSECONDS = 500_000;
  /** Values are random slices of this text, which is far longer than a batch. */
  static final byte[] TEXT = orders(4 << 20);

  static final List<Thread> consumers = new ArrayList<>();
  static final AtomicLong received = new AtomicLong();
  static volatile boolean isClosing;
  static KafkaProducer<byte[], byte[]> producer;
  static String topic;

  public static void main(String[] unused) {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
    try {
      runCommands();
    } catch (Exception error) {
      // The launcher of source files may replace it with an error of its own.
      fail(error);
    }
    System.exit(0);
  }

  static void runCommands() throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      Map<String, Object> settings = new HashMap<>();
      List<String> words = new ArrayList<>();
      for (String word : line.split(" ")) {
        String[] parts = word.split("=", 2);
        if (parts.length == 2) settings.put(parts[0], parts[1]);
        else words.add(word);
      }
      List<String> arguments = words.subList(1, words.size());
      System.out.println(switch (words.get(0)) {
        case "open" -> open(arguments.get(0), Integer.parseInt(arguments.get(1)), settings);
        case "send" -> send(arguments.stream().mapToInt(Integer::parseInt).toArray());
        case "close" -> close();
        case "read" -> read(arguments.get(0), arguments.subList(1, arguments.size()), settings);
        default -> throw new IllegalArgumentException(line);
      });
    }
  }

  static void fail(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  static byte[] orders(int bytes) {
    var random = new Random(1);
    var text = new StringBuilder();
    while (text.length() < bytes) {
      text.append("{\"order\":\"").append(Long.toHexString(random.nextLong()));
      text.append("\",\"customer\":").append(random.nextInt(100_000));
      text.append(",\"cents\":").append(random.nextInt(10_000));
      text.append(",\"state\":\"").append(random.nextBoolean() ? "paid" : "shipped").append("\"}");
    }
    return text.toString().getBytes(StandardCharsets.US_ASCII);
  }

  static KafkaConsumer<byte[], byte[]> consumerOf(String name, Map<String, Object> settings) {
    var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    consumer.assign(consumer.partitionsFor(name).stream().map(found -> new TopicPartition(name, found.partition())).toList());
    return consumer;
  }

  static void startConsumer(Runnable body) {
    var thread = new Thread(body);
    consumers.add(thread);
    thread.start();
  }

  static long joinConsumers() throws InterruptedException {
    for (Thread thread : consumers) thread.join();
    consumers.clear();
    return received.getAndSet(0);
  }

  static void repeat(Runnable step, BooleanSupplier isDone) {
    for (long began = System.nanoTime(); !isDone.getAsBoolean(); step.run()) {
      if (System.nanoTime() - began > TIMEOUT_NANOSECONDS) throw new IllegalStateException("records are missing");
    }
  }

  static long open(String name, int consumerCount, Map<String, Object> settings) {
    topic = name;
    isClosing = false;
    producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    producer.partitionsFor(topic);
    if (settings.containsKey("transactional.id")) producer.initTransactions();
    for (int number = 0; number < consumerCount; number++) {
      var consumer = consumerOf(topic, settings);
      consumer.seekToEnd(consumer.assignment());
      consumer.assignment().forEach(consumer::position);
      startConsumer(() -> {
        while (!isClosing) received.addAndGet(consumer.poll(POLL).count());
        consumer.close(CloseOptions.timeout(Duration.ZERO));
      });
    }
    return 0;
  }

  /** Returns how many of the records were not aborted, once the consumers have them all. */
  static long send(int[] arguments) {
    int records = arguments[0];
    int bytes = arguments[1];
    int rate = arguments[2];
    int keys = arguments[3];
    int transactionRecords = arguments[4];
    int abortEvery = arguments[5];
    int partitions = producer.partitionsFor(topic).size();
    boolean hasTransactions = transactionRecords > 0;
    var random = new Random(1);
    byte[] value = new byte[bytes];
    long aborted = 0;
    long began = System.nanoTime();
    for (int number = 0; number < records; number++) {
      long early = rate > 0 ? began + number * 1_000_000_000L / rate - System.nanoTime() : 0;
      if (early > 0) LockSupport.parkNanos(Math.max(early, LEAST_PAUSE_NANOSECONDS));
      if (hasTransactions && number % transactionRecords == 0) producer.beginTransaction();
      System.arraycopy(TEXT, random.nextInt(TEXT.length - bytes), value, 0, bytes);
      byte[] key = keys > 0 ? ("k" + random.nextInt(keys)).getBytes() : null;
      Integer partition = hasTransactions ? Integer.valueOf(number % partitions) : null;
      producer.send(new ProducerRecord<>(topic, partition, key, value), (result, error) -> {
        if (error != null) fail(error);
      });
      if (!hasTransactions || (number + 1) % transactionRecords != 0) continue;
      if (abortEvery > 0 && (number + 1) / transactionRecords % abortEvery == 0) {
        // An abort drops what has not been sent yet.
        producer.flush();
        producer.abortTransaction();
        aborted += transactionRecords;
      } else {
        producer.commitTransaction();
      }
    }
    producer.flush();
    long kept = records - aborted;
    repeat(() -> LockSupport.parkNanos(LEAST_PAUSE_NANOSECONDS), () -> received.get() >= kept * consumers.size());
    return kept;
  }

  static long close() throws InterruptedException {
    isClosing = true;
    producer.close();
    return joinConsumers();
  }

  static long read(String name, List<String> spans, Map<String, Object> settings) throws InterruptedException {
    boolean commits = spans.size() > 1;
    for (String span : spans) {
      long records = Long.parseLong(span.split(":")[0]);
      String[] offsets = span.split(":")[1].split(",");
      var own = new HashMap<>(settings);
      if (commits) own.put("group.id", name + "-" + consumers.size());
      startConsumer(() -> {
        var consumer = consumerOf(name, own);
        for (var partition : consumer.assignment()) consumer.seek(partition, Long.parseLong(offsets[partition.partition()]));
        var count = new AtomicLong();
        repeat(() -> count.addAndGet(consumer.poll(POLL).count()), () -> count.get() >= records);
        if (commits) consumer.commitSync();
        // It would otherwise wait for its last Fetch, which finds no records.
        consumer.close(CloseOptions.timeout(Duration.ZERO));
        received.addAndGet(count.get());
      });
    }
    return joinConsumers();
  }
}
