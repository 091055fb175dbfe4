/// The commit that this program was built from, or an empty string.
const char *_Nonnull proglog_build_commit(void);
