import Logging
import NIOCore
import NIOPosix

@testable import Broker
@testable import Logd
@testable import Replication

extension Gate {
  /// Without limits, and with the addresses that members give themselves.
  convenience init(access: AccessControl? = nil) {
    self.init(
      access: access, limiter: nil, addresses: ClientAddresses(path: nil, ownHost: "localhost"),
      environment: SystemEnvironment(eventLoop: MultiThreadedEventLoopGroup.singleton.next(), readers: .singleton),
      logger: .silent)
  }
}
