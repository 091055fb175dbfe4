import FuzzSupport

@testable import KafkaServer
@testable import Logd

extension FuzzTarget {
  /// The tokens of a login, a line each, behind a byte that chooses the mechanism.
  static let kafkaLogin = FuzzTarget(
    "kafka-login", maximumBytes: 256,
    seeds: {
      [
        "0\0ann\0guess", "1n,,n=ann,r=a\nc=biws,r=ab,p=AAAA", "2y,a=x=2C,n=x=2C,r=a",
        "3n,a=x,\u{1}auth=Bearer a.b.c\u{1}k=v\u{1}\u{1}",
      ].map { Array($0.utf8) }
    },
    run: { input in
      let mechanisms = SaslExchange.Mechanism.allCases
      guard let choice = input.first else { return false }
      var (exchange, isUnderstood) = (SaslExchange(mechanisms[Int(choice) % mechanisms.count], nonce: "b"), false)
      for token in input.dropFirst().split(separator: UInt8(ascii: "\n")).prefix(2) {
        let step = exchange.take(Array(token), Accounts(file: users))
        if case .success = step { try require(false, "somebody logged in without the password") }
        if case .failure = step { return isUnderstood || step == SaslExchange.wrongCredentials }
        isUnderstood = true
      }
      return isUnderstood
    })

  /// The password is longer than any input.
  private static let users = {
    let file = "users: {ann: \(String(repeating: "x", count: 300))}"
    do { return try PasswordUsers(bytes: Array(file.utf8), secret: [1]) } catch { preconditionFailure("\(error)") }
  }()
}
