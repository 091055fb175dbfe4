import Basics

/// A subject has these of its own, or inherits them from the registry.
package enum SubjectSetting: Sendable {
  case level, mode

  var answerField: String { self == .level ? "compatibilityLevel" : "mode" }

  func path(of subject: String?) -> String {
    (self == .level ? "/config" : "/mode") + (subject.map { "/\($0.percentEncoded)" } ?? "")
  }
}
