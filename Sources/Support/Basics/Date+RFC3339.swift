#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

extension Date {
  /// Reads a time that another program wrote, with or without fractions of a second. This is as lenient as Foundation, so `logctl` and
  /// the HTTP API check the times that people write by their own rules.
  package init?(rfc3339 text: String) {
    let withFraction = ISO8601FormatStyle(includingFractionalSeconds: true)
    guard let date = (try? Date(text, strategy: .iso8601)) ?? (try? Date(text, strategy: withFraction)) else {
      return nil
    }
    self = date
  }
}
