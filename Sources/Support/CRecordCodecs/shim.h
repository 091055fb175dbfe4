// The codecs of Kafka's clients, but for gzip.
#include <lz4frame.h>
#include <snappy-c.h>
#include <zstd.h>
#include <zstd_errors.h>
