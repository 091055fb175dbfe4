#include "CCommitLog.h"

#include <string.h>

#if defined(__aarch64__) && defined(__linux__)
#include <sys/auxv.h>
#ifndef HWCAP_CRC32
#define HWCAP_CRC32 (1 << 7)
#endif
#endif

// The polynomial 0x1EDC6F41, bits reversed.
#define POLYNOMIAL 0x82F63B78u

static uint32_t table[8][256];

// The instruction takes three cycles, and one can start in each: long inputs are summed in three lanes of this many bytes.
#define LANE_BYTES 512
// The value of each byte of a state after a lane of zeros. The sum is linear, so that is all it takes to join lanes.
static uint32_t after_lane[4][256];

// Runs before main, so that no call has to ask whether the table is there.
__attribute__((constructor)) static void make_table(void) {
  for (uint32_t byte = 0; byte < 256; byte++) {
    uint32_t crc = byte;
    for (int bit = 0; bit < 8; bit++) crc = (crc >> 1) ^ ((crc & 1) ? POLYNOMIAL : 0);
    table[0][byte] = crc;
  }
  for (int slice = 1; slice < 8; slice++) {
    for (int byte = 0; byte < 256; byte++) {
      uint32_t crc = table[slice - 1][byte];
      table[slice][byte] = (crc >> 8) ^ table[0][crc & 0xFF];
    }
  }
  for (int bit = 0; bit < 32; bit++) {
    uint32_t state = 1u << bit;
    for (int zero = 0; zero < LANE_BYTES; zero++) state = (state >> 8) ^ table[0][state & 0xFF];
    for (int byte = 0; byte < 256; byte++) {
      if (byte >> (bit % 8) & 1) after_lane[bit / 8][byte] ^= state;
    }
  }
}

// Slicing by eight (Kounavis and Berry, 2005).
uint32_t ccommitlog_crc32c_portable(uint32_t crc, const void *bytes, size_t count) {
  const uint8_t *next = bytes;
  crc = ~crc;
  for (; count >= 8; count -= 8, next += 8) {
    uint32_t low = crc ^ ((uint32_t)next[0] | (uint32_t)next[1] << 8 | (uint32_t)next[2] << 16 | (uint32_t)next[3] << 24);
    crc = table[7][low & 0xFF] ^ table[6][(low >> 8) & 0xFF] ^ table[5][(low >> 16) & 0xFF] ^ table[4][low >> 24] ^
          table[3][next[4]] ^ table[2][next[5]] ^ table[1][next[6]] ^ table[0][next[7]];
  }
  for (; count > 0; count--, next++) crc = (crc >> 8) ^ table[0][(crc ^ *next) & 0xFF];
  return ~crc;
}

#if defined(__x86_64__)
#define CRC_TARGET "sse4.2"
#define CRC_WORD __builtin_ia32_crc32di
#define CRC_BYTE __builtin_ia32_crc32qi

static int has_hardware(void) { return __builtin_cpu_supports("sse4.2"); }
#elif defined(__aarch64__)
#define CRC_TARGET "crc"
#define CRC_WORD __builtin_arm_crc32cd
#define CRC_BYTE __builtin_arm_crc32cb

static int has_hardware(void) {
#if defined(__linux__)
  return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
#else
  return 1;  // every 64-bit processor of Apple has it
#endif
}
#endif

#ifdef CRC_TARGET
static inline uint64_t word_at(const uint8_t *bytes) {
  uint64_t word;
  memcpy(&word, bytes, 8);
  return word;
}

static inline uint32_t skip_lane(uint32_t state) {
  return after_lane[0][state & 0xFF] ^ after_lane[1][(state >> 8) & 0xFF] ^ after_lane[2][(state >> 16) & 0xFF] ^
         after_lane[3][state >> 24];
}

__attribute__((target(CRC_TARGET))) static uint32_t crc32c_hardware(uint32_t crc, const uint8_t *next, size_t count) {
  uint32_t state = ~crc;
  for (; count >= 3 * LANE_BYTES; count -= 3 * LANE_BYTES, next += 3 * LANE_BYTES) {
    uint32_t second = 0, third = 0;
    for (int place = 0; place < LANE_BYTES; place += 8) {
      state = (uint32_t)CRC_WORD(state, word_at(next + place));
      second = (uint32_t)CRC_WORD(second, word_at(next + LANE_BYTES + place));
      third = (uint32_t)CRC_WORD(third, word_at(next + 2 * LANE_BYTES + place));
    }
    state = skip_lane(skip_lane(state) ^ second) ^ third;
  }
  for (; count >= 8; count -= 8, next += 8) state = (uint32_t)CRC_WORD(state, word_at(next));
  for (; count > 0; count--, next++) state = CRC_BYTE(state, *next);
  return ~state;
}
#endif

uint32_t ccommitlog_crc32c(uint32_t crc, const void *bytes, size_t count) {
#ifdef CRC_TARGET
  if (has_hardware()) return crc32c_hardware(crc, bytes, count);
#endif
  return ccommitlog_crc32c_portable(crc, bytes, count);
}
