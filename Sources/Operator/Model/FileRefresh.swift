/// A request to a pod's kubelet to update the pod's files.
///
/// A kubelet does that once a minute, and whenever the pod changes. So the request is an annotation, which also records the attempts.
struct FileRefresh: Sendable, Hashable {
  /// The kubelet's cache may lack a ConfigMap's update when it sees the first.
  static let maximumAttempts = 5
  /// The pause after an attempt is so many seconds, times the attempt's number.
  private static let pauseSeconds: Int64 = 2

  /// With this attempt, six seconds after the first, the operator also sends the files to the server itself.
  static let attemptWithOverride = 3

  /// The fingerprints of the files and of the certificates that the server should use, with a dot between them.
  var version: String
  /// From 1.
  var attempt = 1

  /// - Parameter time: in seconds since 1970.
  func annotation(at time: Int64) -> String { "\(version) \(attempt) \(time)" }

  /// The last request for a version, and when it was made.
  static func last(for version: String, in annotation: String?) -> (request: FileRefresh, time: Int64)? {
    guard let words = annotation?.split(separator: " "), words.count == 3, words[0] == version,
      let attempt = Int(words[1]), (1...maximumAttempts).contains(attempt), let time = UInt32(words[2])
    else { return nil }
    return (FileRefresh(version: version, attempt: attempt), Int64(time))
  }

  /// The number of attempts for files with that fingerprint, whatever the certificates were.
  static func attempts(forFiles fingerprint: String, in annotation: String?) -> Int {
    guard let version = annotation?.prefix(while: { $0 != " " }), version.hasPrefix("\(fingerprint).") else { return 0 }
    return last(for: String(version), in: annotation)?.request.attempt ?? 0
  }

  /// - Returns: nil if it is too early for another attempt, or this was the last.
  func next(after seconds: Int64) -> FileRefresh? {
    guard attempt < Self.maximumAttempts, seconds >= Self.pauseSeconds * Int64(attempt) else { return nil }
    return FileRefresh(version: version, attempt: attempt + 1)
  }
}
