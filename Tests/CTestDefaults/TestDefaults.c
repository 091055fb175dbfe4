#define _GNU_SOURCE
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>

// Plain `swift test` would start all tests at once, and those with time limits would wait for a thread behind those that compute.
// Swift has one thread for each processor, so this lets that many run. A package has no other way to configure Swift Testing.
__attribute__((constructor)) static void limit_parallel_tests(void) {
  cpu_set_t processors;
  char width[16];
  snprintf(width, sizeof width, "%d", sched_getaffinity(0, sizeof processors, &processors) == 0 ? CPU_COUNT(&processors) : 1);
  setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", width, 0);
}
