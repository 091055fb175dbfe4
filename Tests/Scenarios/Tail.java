import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Prints the values of a topic as a consumer with default settings gets them. The arguments are the brokers and the topic. */
class Tail {
  public static void main(String[] arguments) {
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "group.id", "java");
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(arguments[1]));
    while (true) for (var record : consumer.poll(Duration.ofSeconds(1))) System.out.println(record.value());
  }
}
