// load produce|consume TOPIC PARTITIONS RECORDS [SETTING=VALUE...]: writes records of 1 KiB with librdkafka, or reads them from the start.
// It prints the records a second.
//
// In C, because a loop in Python is slower than the servers.
#include "client.h"

enum { READ_AT_ONCE = 1000 };

static double produce(rd_kafka_t *client, rd_kafka_topic_t *topic, int count) {
  static char value[RECORD_BYTES];
  double began = now();
  for (int number = 0; number < count; number++) {
    while (rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, 0, value, sizeof value, NULL, 0, NULL)) {
      require(rd_kafka_last_error() == RD_KAFKA_RESP_ERR__QUEUE_FULL, "producing");
      rd_kafka_poll(client, 1);
    }
  }
  require(!rd_kafka_flush(client, TIMEOUT_MS), "flushing");
  return count / (now() - began);
}

static double consume(rd_kafka_queue_t *queue, int count) {
  rd_kafka_message_t *messages[READ_AT_ONCE];
  double began = now();
  for (int left = count; left > 0;) {
    ssize_t read = rd_kafka_consume_batch_queue(queue, TIMEOUT_MS, messages, left < READ_AT_ONCE ? left : READ_AT_ONCE);
    require(read > 0, "consuming");
    for (left -= read; read-- > 0; rd_kafka_message_destroy(messages[read])) require(messages[read]->len == RECORD_BYTES, "a record");
  }
  return count / (now() - began);
}

// The first record pays for connecting, and is not timed.
int main(int count, char **arguments) {
  require(count >= 5, "reading produce|consume TOPIC PARTITIONS RECORDS");
  int produces = !strcmp(arguments[1], "produce"), records = atoi(arguments[4]);
  rd_kafka_t *client = open_client(produces ? RD_KAFKA_PRODUCER : RD_KAFKA_CONSUMER, arguments + 5);
  rd_kafka_topic_t *topic = rd_kafka_topic_new(client, arguments[2], NULL);
  if (produces) {
    produce(client, topic, 1);
    printf("%f\n", produce(client, topic, records - 1));
    return 0;
  }
  rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
  for (int partition = 0; partition < atoi(arguments[3]); partition++) {
    require(!rd_kafka_consume_start_queue(topic, partition, 0, queue), "starting to consume");
  }
  consume(queue, 1);
  printf("%f\n", consume(queue, records - 1));
}
