// SwiftNIO's bind(host:port:) calls getaddrinfo without hints, and glibc then assumes AI_ADDRCONFIG. That refuses "::" and "::1" while
// the machine has only IPv4 addresses besides loopback, and "0.0.0.0" and "127.0.0.1" while it has only IPv6 ones, although the kernel
// binds them all. Hummingbird takes a host and no socket address, so the programs link this wrapper, which covers every listener.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stddef.h>

int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **results) {
  __typeof__(getaddrinfo) *lookup = dlsym(RTLD_NEXT, "getaddrinfo");
  const struct addrinfo numeric = {.ai_flags = AI_NUMERICHOST};
  if (lookup == NULL) return EAI_FAIL;
  if (hints == NULL && host != NULL && lookup(host, service, &numeric, results) == 0) return 0;
  return lookup(host, service, hints, results);
}
