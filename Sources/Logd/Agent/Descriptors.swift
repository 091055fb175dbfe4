import Glibc
import Logging
import NIOCore
import Replication
import Telemetry
import Transport

extension DescriptorBudget {
  /// Raises the process's soft limit to the hard one, and divides it. The usual soft limit of 1,024 is for programs that use `select`.
  static func claim(for configuration: NodeConfiguration, logger: Logger) -> Self {
    let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    var limit = rlimit()
    precondition(getrlimit(resource, &limit) == 0, "getrlimit failed with errno \(errno)")
    var raised = rlimit(rlim_cur: limit.rlim_max, rlim_max: limit.rlim_max)
    if setrlimit(resource, &raised) == 0 {
      limit = raised
    } else {
      logger.warning("could not raise the limit on open files", metadata: ["errno": "\(errno)"])
    }
    // HTTP's servers and all clients share NIO's own group of loops.
    let budget = Self(
      limit: Int(clamping: limit.rlim_cur),
      eventLoops: 1 + configuration.ioThreadCount() + NIOSingletons.groupLoopCountSuggestion,
      readers: NodeThreads.poolSize,
      hasArchive: configuration.files.archiveURL != nil)
    if !budget.isCovered {
      logger.warning(
        "the limit on open files is too low: the node can run out of them, and then fails",
        metadata: [
          "limit": "\(budget.limit)", "reserve": "\(budget.reserve)",
          "what_to_do": "raise the hard limit: see docs/operating/sizing.md#file-descriptors",
        ])
    }
    return budget
  }
}

extension ConnectionKeeper {
  func registerGauges(with registry: PrometheusRegistry) {
    registry.onScrape { [self] samples in
      let table = table
      samples.gauge("proglog_connections_limit", Double(table.capacity))
      samples.gauge("proglog_connections_largest_caller", Double(table.mostOfOneOwner))
      for port in Port.allCases {
        samples.gauge("proglog_connections_active", Double(table.active(on: port)), dimensions: [("port", "\(port)")])
      }
      for port in Port.listening {
        samples.gauge("proglog_connections_waiting", Double(table.waiting(on: port)), dimensions: [("port", "\(port)")])
      }
    }
  }
}
