// Nothing to call: the target only has to be linked. The package manager wants a header.
