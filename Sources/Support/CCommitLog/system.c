#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include "CCommitLog.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

int ccommitlog_fallocate(int descriptor, off_t offset, off_t length) {
#if defined(__linux__)
  int result;
  do result = fallocate(descriptor, 0, offset, length);
  while (result != 0 && errno == EINTR);
  return result == 0 ? 0 : errno;
#else
  (void)descriptor, (void)offset, (void)length;
  return EOPNOTSUPP;
#endif
}

int ccommitlog_set_direct(int descriptor, int is_on) {
#if defined(__linux__)
  return fcntl(descriptor, F_SETFL, is_on ? O_DIRECT : 0) == 0 ? 0 : errno;
#else
  (void)descriptor, (void)is_on;
  return EOPNOTSUPP;
#endif
}

int ccommitlog_is_cached(int descriptor, off_t offset, size_t length) {
#if defined(__linux__)
  // cachestat(2) came with Linux 6.5, and has this number on x86 and Arm. glibc has no wrapper.
  enum { CACHESTAT = 451 };
  const off_t page = getpagesize(), last = offset + (off_t)length - 1;
  uint64_t range[2] = {(uint64_t)offset, length}, counts[5];
  if (syscall(CACHESTAT, descriptor, range, counts, 0) == 0) return (off_t)counts[0] > last / page - offset / page;
  // Earlier kernels refuse such a read without starting it.
  char byte;
  struct iovec vector = {&byte, 1};
  return preadv2(descriptor, &vector, 1, last, RWF_NOWAIT) >= 0 || errno != EAGAIN;
#else
  (void)descriptor, (void)offset, (void)length;
  return 1;
#endif
}

int ccommitlog_write_back(int descriptor, off_t offset, off_t length, int waits) {
#if defined(__linux__)
  unsigned flags = SYNC_FILE_RANGE_WRITE | (waits ? SYNC_FILE_RANGE_WAIT_AFTER : 0);
  return sync_file_range(descriptor, offset, length, flags) == 0 ? 0 : errno;
#else
  (void)descriptor, (void)offset, (void)length, (void)waits;
  return ENOSYS;
#endif
}

int ccommitlog_wait(sem_t *semaphore, long nanoseconds) {
#if defined(__linux__)
  const long second = 1000000000;
  struct timespec end;
  clock_gettime(CLOCK_MONOTONIC, &end);
  end.tv_sec += (end.tv_nsec + nanoseconds) / second;
  end.tv_nsec = (end.tv_nsec + nanoseconds) % second;
  return sem_clockwait(semaphore, CLOCK_MONOTONIC, &end) == 0 ? 0 : errno;
#else
  (void)semaphore, (void)nanoseconds;
  return EOPNOTSUPP;
#endif
}

void ccommitlog_name_thread(const char *name) {
  char kept[16];
  strncpy(kept, name, sizeof kept - 1);
  kept[sizeof kept - 1] = 0;
#if defined(__linux__)
  pthread_setname_np(pthread_self(), kept);
#else
  pthread_setname_np(kept);
#endif
}
