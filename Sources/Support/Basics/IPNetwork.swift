/// A range of addresses, such as `10.0.0.0/8`, or a single address.
package struct IPNetwork: Hashable, Sendable, LosslessStringConvertible {
  package let description: String
  private let base: IPAddress
  private let prefix: Int

  package init?(_ text: String) {
    let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
    guard let base = IPAddress(String(parts[0])) else { return nil }
    let bits = base.bytes.count * 8
    guard let prefix = parts.count == 1 ? bits : Int(parts[1]), (0...bits).contains(prefix) else { return nil }
    description = text
    self.base = base
    self.prefix = prefix
  }

  package func contains(_ host: String) -> Bool { IPAddress(host)?.isWithin(base, prefix: prefix) ?? false }
}
