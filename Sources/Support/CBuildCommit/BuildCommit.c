#include "CBuildCommit.h"

// record_commit in hack/common.sh writes it. It is not in git.
#if __has_include("commit.h")
#include "commit.h"
#else
#define PROGLOG_COMMIT ""
#endif

const char *_Nonnull proglog_build_commit(void) { return PROGLOG_COMMIT; }
