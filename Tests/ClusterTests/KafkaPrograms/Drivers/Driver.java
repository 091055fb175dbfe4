// Drives Kafka's Java clients. Python/library_drivers.py describes the commands.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Driver {
  static void read(String brokers, String topic, String group) {
    Map<String, Object> settings = Map.of("bootstrap.servers", brokers, "group.id", group, "auto.offset.reset", "earliest");
    var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    consumer.subscribe(List.of(topic));
    while (true) {
      try {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          String value = record.value() == null ? "" : HexFormat.of().formatHex(record.value());
          System.out.println("record " + topic + " " + record.partition() + " " + record.offset() + " " + value);
        }
      } catch (KafkaException error) {
        System.err.println(error);
      }
    }
  }

  static String groups(Map<String, Object> settings) throws Exception {
    try (var admin = Admin.create(settings)) {
      return admin.listGroups().all().get().stream().map(GroupListing::groupId).collect(Collectors.joining(" "));
    }
  }

  public static void main(String[] arguments) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0]);
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    var commands = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = commands.readLine()) != null; ) {
      String[] words = line.split(" ");
      try {
        String result = "";
        switch (words[0]) {
          case "read" -> new Thread(() -> read(arguments[0], words[1], words[2])).start();
          case "write" -> producer.send(new ProducerRecord<>(words[1], words[2])).get();
          case "groups" -> result = groups(settings);
        }
        System.out.println("done " + result);
      } catch (Exception error) {
        System.out.println("failed " + error);
      }
    }
    System.exit(0);
  }
}
