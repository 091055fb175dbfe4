#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include "CCommitLog.h"

#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

// Where the thread goes on if the copy that it is making faults.
static _Thread_local sigjmp_buf *volatile escape __attribute__((tls_model("initial-exec")));
static struct sigaction earlier;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void on_bus_error(int number, siginfo_t *info, void *context) {
  (void)context;
  if (escape != NULL && info->si_code > 0) siglongjmp(*escape, 1);
  // It is a crash. A fault repeats itself for the earlier handler, and a signal that was sent does not.
  sigaction(number, &earlier, NULL);
  if (info->si_code <= 0) raise(number);
}

static void install(void) {
  // With SA_NODEFER the jump need not restore the signal mask, which would cost each copy a system call.
  struct sigaction action = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO | SA_NODEFER | SA_ONSTACK};
  sigaction(SIGBUS, &action, &earlier);
}

const void *ccommitlog_map_for_copies(int descriptor, size_t length) {
  pthread_once(&once, install);
  void *start = mmap(NULL, length, PROT_READ, MAP_SHARED, descriptor, 0);
  if (start == MAP_FAILED) return NULL;
  // A page that has just been evicted is then read alone.
  madvise(start, length, MADV_RANDOM);
  return start;
}

int ccommitlog_copy_mapped(void *to, const void *from, size_t count) {
  sigjmp_buf here;
  if (sigsetjmp(here, 0) != 0) {
    escape = NULL;
    return 0;
  }
  escape = &here;
  // The compiler knows that memcpy does not read `escape`, and must not move it out from between the two stores.
  __atomic_signal_fence(__ATOMIC_SEQ_CST);
  memcpy(to, from, count);
  __atomic_signal_fence(__ATOMIC_SEQ_CST);
  escape = NULL;
  return 1;
}

void ccommitlog_prefetch(const void *bytes, size_t count) {
  enum { CACHE_LINE_BYTES = 64 };
  for (size_t done = 0; done < count; done += CACHE_LINE_BYTES) __builtin_prefetch((const char *)bytes + done);
}

int ccommitlog_is_resident(const void *start, size_t length) {
  const size_t page = (size_t)getpagesize();
  unsigned char pages[1024];
  for (size_t done = 0; done < length; done += sizeof pages * page) {
    const size_t part = length - done < sizeof pages * page ? length - done : sizeof pages * page;
    if (mincore((char *)start + done, part, pages) != 0) return 0;
    for (size_t index = 0; index * page < part; index++) {
      if (!(pages[index] & 1)) return 0;
    }
  }
  return 1;
}
