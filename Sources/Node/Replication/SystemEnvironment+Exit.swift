import FoundationEssentials
import Glibc

extension SystemEnvironment {
  /// Nothing is closed in an orderly way: to recovery and to the other members, this is a killed process.
  package func exit(restarting: Bool) -> Never {
    if restarting { Self.executeAgain() }
    _exit(EXIT_FAILURE)
  }

  /// Returns only if the program can no longer be started.
  private static func executeAgain() {
    // An inherited descriptor would keep its port, or the lock on the data directory.
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd") else { return }
    for descriptor in names.compactMap({ Int32($0) }) where descriptor > STDERR_FILENO {
      _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    }
    // Ignored and blocked signals are inherited too, and the node must be stoppable while it opens its log.
    for number in [SIGTERM, SIGINT] { signal(number, SIG_DFL) }
    var none = sigset_t()
    sigemptyset(&none)
    pthread_sigmask(SIG_SETMASK, &none, nil)
    execvp(CommandLine.arguments[0], CommandLine.arguments.map { strdup($0) } + [nil])
  }
}
