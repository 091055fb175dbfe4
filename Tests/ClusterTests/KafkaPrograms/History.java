import io.debezium.config.Configuration;
import io.debezium.relational.history.*;
import io.debezium.storage.kafka.history.KafkaSchemaHistory;
import java.util.Map;

/** Debezium's schema history by itself, for its connector to PostgreSQL needs none. Arguments: the brokers and a new topic. */
public class History extends KafkaSchemaHistory {
  public static void main(String[] arguments) {
    var history = new History();
    history.configure(
        Configuration.create().with(BOOTSTRAP_SERVERS, arguments[0]).with(TOPIC, arguments[1]).with(NAME, arguments[1]).build(), null,
        SchemaHistoryListener.NOOP, true);
    history.start();
    history.initializeStorage();
    history.record(Map.of("server", "shop"), Map.of("position", 1), "shop", "CREATE TABLE orders (id INT)");
    try {
      history.recoverRecords(record -> System.out.println("recovered " + record.document().getString("ddl")));
    } catch (Exception error) {
      throw new AssertionError(error);
    } finally {
      history.stop();
    }
  }
}
