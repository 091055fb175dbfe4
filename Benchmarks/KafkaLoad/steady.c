// A producer at a fixed rate and its consumers, with librdkafka. steady_client.py describes the arguments and the dialogue.
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { RECORD_BYTES = 1024, TIMEOUT_MS = 120000 };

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

static rd_kafka_t *open_client(rd_kafka_type_t type, char **settings) {
  rd_kafka_conf_t *configuration = rd_kafka_conf_new();
  for (; *settings; settings++) {
    char *value = strchr(*settings, '=');
    require(value != NULL, "reading SETTING=VALUE");
    char *name = strndup(*settings, value - *settings);
    require(!rd_kafka_conf_set(configuration, name, value + 1, error, sizeof error), "a setting");
    free(name);
  }
  if (type == RD_KAFKA_PRODUCER) rd_kafka_conf_set_dr_msg_cb(configuration, delivered);
  rd_kafka_t *client = rd_kafka_new(type, configuration, error, sizeof error);
  require(client != NULL, "opening a client");
  return client;
}

typedef struct {
  int64_t process, number;
  double scheduled;
  char filling[RECORD_BYTES - 24];
} Record;

static rd_kafka_t *producer;
static rd_kafka_topic_partition_list_t *topics;
static FILE *arrivals;
static Record outgoing;
static long groups, sent;
static atomic_long received;

static void *consume(void *consumer) {
  for (;;) {
    rd_kafka_message_t *message = rd_kafka_consumer_poll(consumer, TIMEOUT_MS);
    if (!message) continue;
    if (message->err) {
      // The library tries again. If that fails, records are missing at the end.
      fprintf(stderr, "%s\n", rd_kafka_message_errstr(message));
    } else if (message->len == RECORD_BYTES && !memcmp(message->payload, &outgoing.process, sizeof outgoing.process)) {
      Record record;
      memcpy(&record, message->payload, sizeof record);
      int64_t arrival[] = {record.number, (now() - record.scheduled) * 1e9};
      require(fwrite(arrival, sizeof arrival, 1, arrivals), "noting an arrival");
      received++;
    }
    rd_kafka_message_destroy(message);
  }
  return NULL;
}

static void start_consumer(char *brokers, const char *group) {
  char setting[256];
  snprintf(setting, sizeof setting, "group.id=%s", group);
  rd_kafka_t *consumer = open_client(RD_KAFKA_CONSUMER, (char *[]){brokers, setting, NULL});
  rd_kafka_poll_set_consumer(consumer);
  require(!rd_kafka_subscribe(consumer, topics), "subscribing");
  pthread_t thread;
  require(!pthread_create(&thread, NULL, consume, consumer), "starting a thread");
  groups++;
}

static void send_record(double scheduled) {
  char key[24];
  size_t key_bytes = snprintf(key, sizeof key, "%ld", sent);
  outgoing.number = sent;
  outgoing.scheduled = scheduled;
  rd_kafka_resp_err_t failure;
  while ((failure = rd_kafka_producev(
              producer, RD_KAFKA_V_TOPIC(topics->elems[sent % topics->cnt].topic), RD_KAFKA_V_KEY(key, key_bytes),
              RD_KAFKA_V_VALUE(&outgoing, sizeof outgoing), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_END))) {
    require(failure == RD_KAFKA_RESP_ERR__QUEUE_FULL, "producing");
    rd_kafka_poll(producer, 1);
  }
  rd_kafka_poll(producer, 0);
  sent++;
}

static void produce(long rate, long records, long windows, long max_delay) {
  double began = now();
  for (long index = 0;; index++) {
    double scheduled = rate ? began + (index * 1000 / rate) / 1e3 : now(), early;
    while ((early = scheduled - now()) > 0) usleep(early * 1e6 + 1);
    if (-early > max_delay) return;
    if (index % records == 0) {
      if (!rate) require(!rd_kafka_flush(producer, TIMEOUT_MS), "flushing");
      printf("%ld\n", sent);
    }
    if (index == records * windows) return;
    send_record(scheduled);
  }
}

int main(int count, char **arguments) {
  require(count >= 5, "reading ARRIVALS TOPICS GROUPS bootstrap.servers=BROKERS");
  setlinebuf(stdout);
  outgoing.process = getpid();
  arrivals = fopen(arguments[1], "a");
  require(arrivals != NULL, "opening the file of arrivals");
  for (size_t index = 0; index < sizeof outgoing.filling; index++) outgoing.filling[index] = rand();
  topics = rd_kafka_topic_partition_list_new(0);
  char *rest;
  for (char *name = strtok_r(arguments[2], ",", &rest); name; name = strtok_r(NULL, ",", &rest)) {
    rd_kafka_topic_partition_list_add(topics, name, RD_KAFKA_PARTITION_UA);
  }
  for (char *name = strtok_r(arguments[3], ",", &rest); name; name = strtok_r(NULL, ",", &rest)) start_consumer(arguments[4], name);
  producer = open_client(RD_KAFKA_PRODUCER, arguments + 4);
  for (long rate, records, windows, max_delay; scanf("%ld %ld %ld %ld", &rate, &records, &windows, &max_delay) == 4;) {
    produce(rate, records, windows, max_delay);
    for (double deadline = now() + max_delay; received < sent * groups && now() < deadline;) rd_kafka_poll(producer, 5);
    require(!fflush(arrivals), "writing the arrivals");
    puts("done");
  }
}
