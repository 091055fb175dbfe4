// load BROKER TOPIC: creates the topic, writes records to it and reads them, with librdkafka's defaults. Prints both rates in records a second.
// load mock: only writes, to librdkafka's own mock of a broker, which checks nothing and keeps nothing. Prints that rate, which is the client's limit.
//
// In C, because a loop in Python is slower than the servers.
#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { RECORDS = 1000000, RECORD_BYTES = 128, PATIENCE_MS = 60000, READ_AT_ONCE = 1000 };

static char error[512];

static void require(int holds, const char *what) {
  if (holds) return;
  fprintf(stderr, "%s failed: %s\n", what, error);
  exit(1);
}

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static void delivered(rd_kafka_t *client, const rd_kafka_message_t *message, void *unused) { require(!message->err, "a delivery"); }

static rd_kafka_t *open_client(rd_kafka_type_t type, const char *setting, const char *value) {
  rd_kafka_conf_t *settings = rd_kafka_conf_new();
  require(!rd_kafka_conf_set(settings, setting, value, error, sizeof error), "a setting");
  if (type == RD_KAFKA_PRODUCER) rd_kafka_conf_set_dr_msg_cb(settings, delivered);
  rd_kafka_t *client = rd_kafka_new(type, settings, error, sizeof error);
  require(client != NULL, "opening a client");
  return client;
}

static double produce(rd_kafka_t *client, rd_kafka_topic_t *topic, int count) {
  static char value[RECORD_BYTES];
  double began = now();
  for (int number = 0; number < count; number++) {
    while (rd_kafka_produce(topic, 0, 0, value, sizeof value, NULL, 0, NULL)) {
      require(rd_kafka_last_error() == RD_KAFKA_RESP_ERR__QUEUE_FULL, "producing");
      rd_kafka_poll(client, 1);
    }
  }
  require(!rd_kafka_flush(client, PATIENCE_MS), "flushing");
  return count / (now() - began);
}

static double consume(rd_kafka_topic_t *topic, int count) {
  rd_kafka_message_t *messages[READ_AT_ONCE];
  double began = now();
  for (int left = count; left > 0;) {
    ssize_t read = rd_kafka_consume_batch(topic, 0, PATIENCE_MS, messages, left < READ_AT_ONCE ? left : READ_AT_ONCE);
    require(read > 0, "consuming");
    for (left -= read; read-- > 0; rd_kafka_message_destroy(messages[read])) require(messages[read]->len == RECORD_BYTES, "a record");
  }
  return count / (now() - began);
}

static double produce_to_mock(void) {
  rd_kafka_t *producer = open_client(RD_KAFKA_PRODUCER, "test.mock.num.brokers", "1");
  rd_kafka_topic_t *topic = rd_kafka_topic_new(producer, "mock", NULL);
  produce(producer, topic, 1);
  return produce(producer, topic, RECORDS);
}

int main(int count, char **arguments) {
  if (count == 2 && !strcmp(arguments[1], "mock")) {
    printf("%f\n", produce_to_mock());
    return 0;
  }
  require(count == 3, "reading BROKER TOPIC");
  rd_kafka_t *producer = open_client(RD_KAFKA_PRODUCER, "bootstrap.servers", arguments[1]);
  rd_kafka_queue_t *answers = rd_kafka_queue_new(producer);
  rd_kafka_NewTopic_t *wanted = rd_kafka_NewTopic_new(arguments[2], 1, 1, error, sizeof error);
  rd_kafka_CreateTopics(producer, &wanted, 1, NULL, answers);
  require(rd_kafka_queue_poll(answers, PATIENCE_MS) != NULL, "creating the topic");

  // The first record of each direction pays for connecting, and is not counted.
  rd_kafka_topic_t *topic = rd_kafka_topic_new(producer, arguments[2], NULL);
  produce(producer, topic, 1);
  double produced = produce(producer, topic, RECORDS);
  topic = rd_kafka_topic_new(open_client(RD_KAFKA_CONSUMER, "bootstrap.servers", arguments[1]), arguments[2], NULL);
  require(!rd_kafka_consume_start(topic, 0, 0), "starting to consume");
  consume(topic, 1);
  printf("%f %f\n", produced, consume(topic, RECORDS));
}
