import Synchronization

/// The version of all programs of this tree. The charts' `version` and `appVersion` are raised with it.
package enum BuildVersion {
  package static let current = "0.6.0"
  /// For HTTP requests: common firewalls refuse one without a User-Agent.
  package static let userAgent = "proglog/\(current)"

  /// The program sets it as it starts, so that a new commit compiles no library again.
  private static let commit = Mutex("")

  package static func setCommit(_ hash: String) { commit.withLock { $0 = hash } }

  /// For people, such as `0.3.0 (commit 1b78e142)`. It lacks the commit in a build outside git or without our scripts.
  package static var description: String { commit.withLock { $0.isEmpty ? current : "\(current) (commit \($0))" } }
}
