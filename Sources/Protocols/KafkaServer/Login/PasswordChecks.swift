import Certificates
import DequeModule
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Runs the key derivations of PLAIN off the event loop, one at a time: the threads also read for consumers, and strangers can ask for
/// derivations. Use it on the node's event loop.
final class PasswordChecks {
  /// Some seconds of work. A password has at most 16 KiB, so they hold 4 MiB.
  static let maximumWaiting = 256

  /// Each takes about 300 bytes.
  private static let maximumRemembered = 4096

  /// The logins that have succeeded, by a digest of the password and the keys. So a changed credential is checked anew.
  private var remembered: [[UInt8]: KafkaLogin] = [:]
  private let environment: any NodeEnvironment
  /// The first one is running.
  private var queue: Deque<(check: PasswordCheck, completion: (Result<KafkaLogin?, any Error>) -> Void)> = []

  init(_ environment: any NodeEnvironment) { self.environment = environment }

  /// - Returns: false if too many wait; `completion` is then not called.
  func add(_ check: PasswordCheck, completion: @escaping (Result<KafkaLogin?, any Error>) -> Void) -> Bool {
    guard queue.count < Self.maximumWaiting else { return false }
    queue.append((check, completion))
    if queue.count == 1 { runFirst() }
    return true
  }

  /// The same, but a password that was right before is answered within this call.
  func addRemembering(_ check: PasswordCheck, completion: @escaping (Result<KafkaLogin?, any Error>) -> Void) -> Bool {
    let digest = ScramHash.sha512.sign(
      check.password, with: check.candidates.flatMap { $0.credential.salt + $0.credential.storedKey })
    if let login = remembered[digest], check.candidates.contains(where: { $0.login == login }) {
      completion(.success(login))
      return true
    }
    return add(check) { [self] result in
      if remembered.count >= Self.maximumRemembered { remembered = [:] }
      remembered[digest] = try? result.get()
      completion(result)
    }
  }

  private func runFirst() {
    guard let check = queue.first?.check else { return }
    environment.runComputing { check.run() }.assumeIsolated().whenComplete { [self] result in
      let completion = queue.removeFirst().completion
      runFirst()
      completion(result)
    }
  }
}
