import Basics
import CommitLog
import ConfigFiles
import LogFormat

/// Names a cluster for as long as it lives.
package enum ClusterID {
  package static let rule = "1 to \(LogMetadata.maximumClusterIDBytes) letters, digits, hyphens, dots and underscores"

  package static func isValid(_ id: String) -> Bool {
    (1...LogMetadata.maximumClusterIDBytes).contains(id.utf8.count) && id.utf8.allSatisfy(NodeName.isAllowed)
  }

  /// 32 hexadecimal digits.
  package static func random() -> String {
    LogIncarnation(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max)).hexadecimal
  }
}

extension LogIncarnation {
  /// As the admin API writes it: 32 hexadecimal digits.
  package var hexadecimal: String { high.hexadecimal + low.hexadecimal }

  /// nil unless the text is 32 hexadecimal digits. The hyphens of a UUID, as logs and `logctl log` show it, may be
  /// among them.
  package init?(hexadecimal text: String) {
    let digits = text.utf8.filter { $0 != UInt8(ascii: "-") }
    guard digits.count == 32, digits.allSatisfy({ Character(UnicodeScalar($0)).isHexDigit }),
      let high = UInt64(String(decoding: digits[..<16], as: UTF8.self), radix: 16),
      let low = UInt64(String(decoding: digits[16...], as: UTF8.self), radix: 16)
    else { return nil }
    self.init(high: high, low: low)
  }
}
