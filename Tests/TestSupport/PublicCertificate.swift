/// A server's certificate as a public authority issues it: an RSA key, and an intermediate between it and the root.
package struct PublicCertificate: Sendable {
  private let directory: TemporaryDirectory

  /// Paths of PEM files. `chain` has the leaf and the intermediate.
  package var root: String { directory.file("root.crt") }
  package var intermediate: String { directory.file("ca.crt") }
  package var leaf: String { directory.file("leaf.crt") }
  package var chain: String { directory.file("tls.crt") }
  package var key: String { directory.file("tls.key") }

  /// - Parameter names: as OpenSSL writes them, such as `DNS:example.com,IP:127.0.0.1`.
  package init(names: String) async throws {
    directory = try TemporaryDirectory()
    let script = """
      cd "$1"
      issue() { openssl req -x509 -nodes -days 90 "$@"; }
      curve='-newkey ec -pkeyopt ec_paramgen_curve:P-256'
      issue $curve -subj /CN=root -keyout root.key -out root.crt
      issue $curve -subj /CN=intermediate -CA root.crt -CAkey root.key -keyout ca.key -out ca.crt
      issue -newkey rsa:2048 -subj /CN=kafka -CA ca.crt -CAkey ca.key -keyout tls.key -out leaf.crt \\
        -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth -addext "subjectAltName=$2"
      cat leaf.crt ca.crt > tls.crt
      """
    let result = try await run("/bin/sh", ["-ec", script, "sh", directory.path, names])
    guard result.status == 0 else { throw NeverHappened(description: "openssl: \(result.errors)") }
  }
}
