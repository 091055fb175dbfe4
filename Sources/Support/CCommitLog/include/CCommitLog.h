// The commit log's C functions: CRC32C with the processor's instruction, and calls that Glibc's Swift overlay lacks.
#ifndef CCOMMITLOG_H
#define CCOMMITLOG_H

#include <semaphore.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/// Continues a CRC32C (Castagnoli, RFC 3720 appendix B.4) over `count` bytes. Start with `crc` 0. Uses the processor's
/// instruction where it has one.
uint32_t ccommitlog_crc32c(uint32_t crc, const void *bytes, size_t count);

/// The same by table, for processors without the instruction, and for tests to compare with.
uint32_t ccommitlog_crc32c_portable(uint32_t crc, const void *bytes, size_t count);

/// Allocates blocks for a range that read as zeros, growing the file. Returns 0 or an errno value.
int ccommitlog_fallocate(int descriptor, off_t offset, off_t length);

/// Turns O_DIRECT on or off for an open file. Returns 0 or an errno value.
int ccommitlog_set_direct(int descriptor, int is_on);

/// Returns whether the page cache has a range, which must not be empty, without reading it. Returns 1 if it cannot tell.
int ccommitlog_is_cached(int descriptor, off_t offset, size_t length);

/// Maps a file for `ccommitlog_copy_mapped`, also beyond its end. Returns NULL if that fails. The first call installs a handler
/// for SIGBUS, which leaves all other faults to the earlier one.
const void *ccommitlog_map_for_copies(int descriptor, size_t length);

/// Copies from such a mapping. Returns 0, where `memcpy` would end the process, if the file is shorter or the disk fails.
int ccommitlog_copy_mapped(void *to, const void *from, size_t count);

/// Asks the processor to load bytes into its cache. Any address is allowed.
void ccommitlog_prefetch(const void *bytes, size_t count);

/// Returns whether the page cache has all of a mapped range, which must start at a page. Returns 0 if it cannot tell.
int ccommitlog_is_resident(const void *start, size_t length);

/// Starts writing the dirty pages of a range, and optionally waits for that. This makes nothing durable. Returns 0 or an
/// errno value. A failed write that it reports after waiting is not reported again by a sync.
int ccommitlog_write_back(int descriptor, off_t offset, off_t length, int waits);

/// Waits for a semaphore for less than a second, by the monotonic clock. Returns 0 or an errno value.
int ccommitlog_wait(sem_t *semaphore, long nanoseconds);

/// Names the calling thread for debuggers and `top -H`; at most 15 bytes are kept.
void ccommitlog_name_thread(const char *name);

#endif
