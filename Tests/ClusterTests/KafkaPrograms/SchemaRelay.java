import io.confluent.kafka.serializers.KafkaAvroDeserializer;
import io.confluent.kafka.serializers.KafkaAvroSerializer;
import io.confluent.kafka.serializers.protobuf.KafkaProtobufDeserializer;
import io.confluent.kafka.serializers.protobuf.KafkaProtobufSerializer;
import java.util.HexFormat;
import java.util.Map;
import java.util.Scanner;

/** Reads lines of "FORMAT TOPIC HEX", deserializes each record, and prints it serialized anew, with a schema that Java registers. */
public class SchemaRelay {
  public static void main(String[] arguments) {
    var settings = Map.of("schema.registry.url", arguments[0]);
    var avroReader = new KafkaAvroDeserializer();
    var avroWriter = new KafkaAvroSerializer();
    var protobufReader = new KafkaProtobufDeserializer<>();
    var protobufWriter = new KafkaProtobufSerializer<>();
    avroReader.configure(settings, false);
    avroWriter.configure(settings, false);
    protobufReader.configure(settings, false);
    protobufWriter.configure(settings, false);
    for (var input = new Scanner(System.in); input.hasNext(); ) {
      boolean isAvro = input.next().equals("Avro");
      String topic = input.next();
      byte[] record = HexFormat.of().parseHex(input.next());
      System.out.println(HexFormat.of().formatHex(isAvro
          ? avroWriter.serialize(topic, avroReader.deserialize(topic, record))
          : protobufWriter.serialize(topic, protobufReader.deserialize(topic, record))));
    }
  }
}
