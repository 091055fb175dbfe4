// RE2 for Swift. Kafka's clients write their subscriptions in its syntax, and it matches in linear time.
#pragma once

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct cre2_pattern cre2_pattern;

/// Never null, also for a pattern that is not valid. Each byte of a text is one character.
cre2_pattern *_Nonnull cre2_compile(const char *_Nonnull pattern, size_t length);
/// The same for patterns and texts in UTF-8.
cre2_pattern *_Nonnull cre2_compile_utf8(const char *_Nonnull pattern, size_t length);
/// The same in UTF-8, for a pattern that is kept: its program and its caches take at most `memory` bytes.
cre2_pattern *_Nonnull cre2_compile_bounded(const char *_Nonnull pattern, size_t length, size_t memory);
void cre2_free(cre2_pattern *_Nonnull pattern);

/// Why the pattern is not valid; null if it is.
const char *_Nullable cre2_error(const cre2_pattern *_Nonnull pattern);
/// In instructions. A match takes at most this many steps for each byte.
int cre2_size(const cre2_pattern *_Nonnull pattern);
bool cre2_matches_whole(const cre2_pattern *_Nonnull pattern, const char *_Nonnull text, size_t length);
bool cre2_matches_part(const cre2_pattern *_Nonnull pattern, const char *_Nonnull text, size_t length);

#ifdef __cplusplus
}
#endif
