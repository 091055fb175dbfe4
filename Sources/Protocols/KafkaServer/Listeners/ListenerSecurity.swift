import Certificates

/// Whether a listener has TLS, and how its clients may say who they are.
package struct ListenerSecurity: Hashable, Sendable, CustomStringConvertible {
  package enum Login: String, CaseIterable, Sendable {
    case certificate, password, token
    case anonymous = "none"
  }

  package let usesTLS: Bool
  /// They are in the order of their cases.
  package let logins: [Login]

  package init(usesTLS: Bool, logins: [Login]) {
    self.usesTLS = usesTLS
    self.logins = Login.allCases.filter(logins.contains)
  }

  /// Reads a ``description``. It leaves out the logins that only a later release knows.
  init?(_ text: Substring) {
    let parts = text.split(separator: ",login=")
    guard parts.count == 2, let usesTLS = Bool(parts[0].replacing("tls=", with: "").description) else { return nil }
    self.init(usesTLS: usesTLS, logins: parts[1].split(separator: "+").compactMap { Login(rawValue: String($0)) })
  }

  /// As `--kafka-listener` takes it.
  package var description: String { "tls=\(usesTLS),login=\(logins.map(\.rawValue).joined(separator: "+"))" }

  package var admitsAnybody: Bool { logins.contains(.anonymous) }

  package var usesSASL: Bool { logins.contains(.password) || logins.contains(.token) }

  /// Kafka's `security.protocol`.
  var protocolName: String { (usesSASL ? "SASL_" : "") + (usesTLS ? "SSL" : "PLAINTEXT") }

  /// Says whether the handshake requires a certificate, asks for one, or does neither.
  var caller: TLSContexts.Caller {
    logins == [.certificate] ? .kafkaClient : logins.contains(.certificate) ? .kafkaGuest : .kafkaStranger
  }

  /// Returns what both allow, or nil if no client could use both.
  func narrowed(by other: Self) -> Self? {
    let common = logins.filter(other.logins.contains)
    return usesTLS == other.usesTLS && !common.isEmpty ? Self(usesTLS: usesTLS, logins: common) : nil
  }
}
