import Basics

/// The percent-encoding of `grpc-message`: printable ASCII except `%` as it is, every other byte of the UTF-8 as `%XX`
/// (gRPC over HTTP/2, "Status-Message").
enum PercentEncoding {
  static func encode(_ text: String) -> String {
    text.utf8.allSatisfy(isUnreserved) ? text : Array(text.utf8).percentEncoded(keeping: isUnreserved)
  }

  private static func isUnreserved(_ byte: UInt8) -> Bool {
    byte >= 0x20 && byte <= 0x7E && byte != UInt8(ascii: "%")
  }
}
