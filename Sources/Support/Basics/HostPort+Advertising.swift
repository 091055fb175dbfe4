/// The one check of an address that clients or other nodes are told, whichever flag, file or request it comes from.
extension HostPort {
  package static let advertisingAdvice =
    "write the host name or IP address, and the port, at which others reach the node"
  /// The maximum length of a DNS name in text form (RFC 1035 §2.3.4).
  private static let maximumHostBytes = 253

  /// Why nobody could connect to this address; nil if they could.
  package var advertisingFault: String? { port == 0 ? "nobody can connect to port 0" : Self.fault(inAdvertised: host) }

  /// Returns why a host names no machine; nil if it may.
  package static func fault(inAdvertised host: String) -> String? {
    if let address = IPAddress(host) {
      return address.bytes.allSatisfy { $0 == 0 } ? "\(host) stands for all addresses, and names no machine" : nil
    }
    if host.contains("$") { return "the variable in it is not expanded" }
    let name = host.hasSuffix(".") ? host.dropLast() : host[...]
    let labels = name.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    // Docker's names may have underscores. A resolver takes a name of numbers, such as 0 or 10.1, for an address.
    let isName =
      name.utf8.count <= maximumHostBytes && !labels.contains(where: \.isEmpty)
      && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) }
      && name.contains { !$0.isNumber && $0 != "." }
    return isName ? nil : "its host is neither a host name nor an IP address"
  }
}
