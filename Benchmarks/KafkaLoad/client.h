// The parts that load.c and steady.c share.
#pragma once

#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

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
