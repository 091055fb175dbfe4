// Gives Swift's runtime what it needs, or says what is missing, before any Swift code runs.
#define _GNU_SOURCE
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

// The runtime exports this for Swift's interpreter.
extern void _swift_stdlib_overrideUnsafeArgvArgc(char **arguments, int count);

// libdispatch runs Swift's tasks. While it is busy, it opens /proc/TID/stat each second, and traps if it cannot.
// A program without /proc would therefore start, and crash under load.
static void require_proc(void) {
  const char *path = "/proc/self/stat";
  FILE *file = fopen(path, "re");
  if (file == NULL) {
    fprintf(stderr, "%s: cannot read %s: %s; Swift's runtime needs /proc, so mount it: 'mount -t proc proc /proc'\n",
            program_invocation_short_name, path, strerror(errno));
    _exit(EXIT_FAILURE);
  }
  int id;
  if (fscanf(file, "%d", &id) == 1 && id != getpid()) {
    fprintf(stderr, "%s: warning: /proc belongs to another PID namespace, so Swift's runtime can crash under load; "
                    "mount a new one, as 'unshare --mount-proc' does\n", program_invocation_short_name);
  }
  fclose(file);
}

// Returns the result of a call, unless a sandbox has refused it.
static int require(const char *call, int result) {
  if (result >= 0 || (errno != ENOSYS && errno != EPERM)) return result;
  fprintf(stderr, "logd: the system call %s fails: %s; allow it in the sandbox\n", call, strerror(errno));
  _exit(EXIT_FAILURE);
}

// Without one of these, a node would crash, ignore SIGTERM, or take its files for lost, and not say why.
static void require_calls(void) {
  sigset_t none;
  sigemptyset(&none);
  struct rlimit limit;
  close(require("epoll_create1", epoll_create1(0)));
  close(require("eventfd", eventfd(0, 0)));
  close(require("timerfd_create", timerfd_create(CLOCK_MONOTONIC, 0)));
  close(require("signalfd", signalfd(-1, &none, 0)));
  require("getrlimit", getrlimit(RLIMIT_NOFILE, &limit));
  require("access", access("/proc/self/stat", F_OK));
}

// libdispatch reads the time from the C library, and gives its deadlines to the kernel.
static void check_monotonic_clock(void) {
  struct timespec before, seen, after;
  if (syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &before) != 0 || clock_gettime(CLOCK_MONOTONIC, &seen) != 0 ||
      syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &after) != 0) return;
  if (before.tv_sec <= seen.tv_sec && seen.tv_sec <= after.tv_sec) return;
  fputs("logd: warning: a preloaded library shifts the monotonic clock, so timers may spin or never fire; "
        "with libfaketime, set FAKETIME_DONT_FAKE_MONOTONIC=1\n", stderr);
}

// glibc calls constructors with the arguments of main.
__attribute__((constructor)) static void prepare_runtime(int count, char **arguments) {
  require_proc();
  if (strcmp(program_invocation_short_name, "logd") == 0) {
    require_calls();
    check_monotonic_clock();
  }
  // The runtime looks for the arguments on the stack, below `environ`. It finds none after a preloaded library has set
  // a variable, as libfaketime does.
  _swift_stdlib_overrideUnsafeArgvArgc(arguments, count);
}
