import Glibc

/// Topics are not released yet: what they write may be of no use to the next version. So programs have them only where their environment says
/// `PROGLOG_PREVIEW=topics`, as the tests do.
package enum TopicsPreview {
  package static let variable = "PROGLOG_PREVIEW"
  package static let value = "topics"
  package static let isOn = environment(variable) == value
  /// Where limits for users and topics are; a setting of `logd` once topics are released.
  package static let limitsVariable = "PROGLOG_LIMITS_FILE"
  package static let limitsFile = isOn ? environment(limitsVariable) : nil

  /// An empty variable counts as none.
  package static func environment(_ name: String) -> String? {
    getenv(name).flatMap { $0.pointee == 0 ? nil : String(cString: $0) }
  }
}
