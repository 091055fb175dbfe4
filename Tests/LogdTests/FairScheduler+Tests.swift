import Broker
import KafkaServer
import Logging
import NIOCore
import ReplicaInterface
import Transport

/// Makes a scheduler whose slice never ends, for an event loop that does not report its ticks.
func untimedScheduler(on eventLoop: any EventLoop) -> any StepScheduler {
  FairScheduler(eventLoop: eventLoop) { .uptimeNanoseconds(0) }
}

/// A scheduler that never has time, so that work pauses wherever it can.
struct BusyScheduler: StepScheduler {
  let eventLoop: any EventLoop
  let hasTime = false

  func later(for caller: Caller?, _ step: @escaping () -> Void) { eventLoop.assumeIsolated().execute(step) }
}

extension Broker {
  convenience init(log: any ReplicatedLog, cluster: any ClusterControl, gate: Gate, logger: Logger) {
    let scheduler = untimedScheduler(on: log.environment.eventLoop)
    self.init(log: log, cluster: cluster, gate: gate, scheduler: scheduler, logger: logger)
  }
}
