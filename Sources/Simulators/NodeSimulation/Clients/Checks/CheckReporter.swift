import KafkaProtocol
import NIOCore

/// Passes the results of checks to the world.
final class CheckReporter {
  let world: any ClientWorld

  init(_ world: any ClientWorld) { self.world = world }

  func require(_ condition: Bool, _ check: String, _ message: @autoclosure () -> String) {
    if !condition { fail(check, message()) }
  }

  func fail(_ check: String, _ message: String) { world.fail(check, message) }

  func unexpected(_ error: KafkaErrorCode, from api: KafkaAPI, by client: String) {
    fail("only documented errors", "\(api.name) of \(client) was answered with \(error)")
  }
}
