package import Broker
import NIOCore
package import Transport

extension FairScheduler: StepScheduler {
  /// Without a login, the time is charged to the caller's address on Kafka's port, where nearly all long requests arrive.
  package func later(for caller: Caller?, _ step: @escaping () -> Void) {
    let user = caller?.user.flatMap { $0 == Principal.anonymousName ? nil : $0 }
    let party = caller.map { Party(user: user, address: $0.address?.ipAddress ?? "unknown", port: .kafka) }
    scheduleLongWork(for: party, step)
  }
}
