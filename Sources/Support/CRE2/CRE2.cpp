#include "CRE2.h"

#include <re2/re2.h>

struct cre2_pattern : RE2 {
  using RE2::RE2;
};

static cre2_pattern *compile(const char *pattern, size_t length, RE2::Options::Encoding encoding,
                             int64_t memory = RE2::Options::kDefaultMaxMem) {
  RE2::Options options;
  options.set_encoding(encoding);
  options.set_max_mem(memory);
  options.set_log_errors(false);
  options.set_never_capture(true);
  return new cre2_pattern(re2::StringPiece(pattern, length), options);
}

cre2_pattern *cre2_compile(const char *pattern, size_t length) {
  return compile(pattern, length, RE2::Options::EncodingLatin1);
}

cre2_pattern *cre2_compile_utf8(const char *pattern, size_t length) {
  return compile(pattern, length, RE2::Options::EncodingUTF8);
}

cre2_pattern *cre2_compile_bounded(const char *pattern, size_t length, size_t memory) {
  return compile(pattern, length, RE2::Options::EncodingUTF8, memory);
}

void cre2_free(cre2_pattern *pattern) { delete pattern; }

const char *cre2_error(const cre2_pattern *pattern) { return pattern->ok() ? nullptr : pattern->error().c_str(); }

int cre2_size(const cre2_pattern *pattern) { return pattern->ProgramSize(); }

bool cre2_matches_whole(const cre2_pattern *pattern, const char *text, size_t length) {
  return RE2::FullMatch(re2::StringPiece(text, length), *pattern);
}

bool cre2_matches_part(const cre2_pattern *pattern, const char *text, size_t length) {
  return RE2::PartialMatch(re2::StringPiece(text, length), *pattern);
}
