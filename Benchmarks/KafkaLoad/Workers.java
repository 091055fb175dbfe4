import java.time.Duration;
import java.util.*;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.LongAdder;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/**
 * The load of queue_load.py.
 *
 * <pre>
 * Workers BROKERS TOPIC RECORDS                                             fills the topic
 * Workers BROKERS TOPIC GROUP WORKERS SPARES JOB_MILLIS POLL_RECORDS MODE   works, and answers each line of input with the jobs done
 * </pre>
 *
 * With spares, one job in a thousand takes 20 s. Its worker first finishes its other jobs, and a spare replaces it meanwhile. Otherwise
 * the slow jobs would occupy most workers, whatever the server does.
 */
public class Workers {
    static final int RECORD_BYTES = 64, SLOW_EVERY = 1000, SLOW_MILLIS = 20_000;
    /** The records whose acknowledgements the server has confirmed. */
    static final LongAdder done = new LongAdder();

    public static void main(String[] arguments) throws Exception {
        String brokers = arguments[0], topic = arguments[1];
        if (arguments.length == 3) {
            fill(brokers, topic, Integer.parseInt(arguments[2]));
            return;
        }
        int workers = Integer.parseInt(arguments[3]), spares = Integer.parseInt(arguments[4]), millis = Integer.parseInt(arguments[5]);
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", brokers, "group.id", arguments[2], "max.poll.records", arguments[6], "share.acquire.mode", arguments[7],
            "share.acknowledgement.mode", "explicit", "enable.metrics.push", "false", "metric.reporters", "");
        Semaphore active = new Semaphore(workers);
        for (int number = 0; number < workers + spares; number++) {
            new Thread(() -> {
                try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                    consumer.subscribe(List.of(topic));
                    work(consumer, active, millis, spares > 0);
                } catch (Exception error) {
                    error.printStackTrace();
                    System.exit(1);
                }
            }).start();
        }
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); input.nextLine()) System.out.println(done.sum());
        System.exit(0);
    }

    static void fill(String brokers, String topic, int records) {
        Map<String, Object> settings = Map.of("bootstrap.servers", brokers);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int number = 0; number < records; number++) producer.send(new ProducerRecord<>(topic, new byte[RECORD_BYTES]));
        }
    }

    static void work(ShareConsumer<byte[], byte[]> consumer, Semaphore active, int millis, boolean hasSlowJobs) throws InterruptedException {
        consumer.setAcknowledgementCommitCallback((offsets, error) -> {
            if (error == null) offsets.values().forEach(confirmed -> done.add(confirmed.size()));
        });
        active.acquire();
        while (true) {
            ConsumerRecord<byte[], byte[]> slow = null;
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                if (hasSlowJobs && slow == null && record.offset() % SLOW_EVERY == 0) {
                    slow = record;
                    continue;
                }
                if (millis > 0) Thread.sleep(millis);
                consumer.acknowledge(record);
            }
            if (slow == null) continue;
            active.release();
            consumer.commitSync();
            Thread.sleep(SLOW_MILLIS);
            consumer.acknowledge(slow);
            consumer.commitSync();
            active.acquire();
        }
    }
}
