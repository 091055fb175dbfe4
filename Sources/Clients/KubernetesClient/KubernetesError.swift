/// Why a request to the API server failed, as far as a controller acts on the difference.
package enum KubernetesError: Error, Sendable, Hashable {
  /// The server's answer was a `Status`.
  case status(APIStatus)
  /// No whole answer came: the connection, TLS or a time-out. Whether the request took effect is unknown.
  case transport(String)
  /// The answer was not what the API promises.
  case malformed(String)
  /// The client's own set-up is wrong: kubeconfig, token, certificate files.
  case configuration(String)
  /// A write was held back, since this process does not lead any more; see `LeaderAPI`.
  case notLeader
}

/// `meta/v1.Status`, what the API server says of a failure.
package struct APIStatus: Sendable, Hashable {
  /// The HTTP status.
  package var code: Int
  /// A CamelCase word: `NotFound`, `AlreadyExists`, `Conflict`, `Expired`, `Invalid`, `Forbidden`, …
  package var reason: String
  package var message: String
  /// The fields that were wrong, each as `path: message`.
  package var causes: [String]
  /// When the server asked to be left alone (`Retry-After` or `details.retryAfterSeconds`).
  package var retryAfter: Duration?

  package init(
    code: Int, reason: String, message: String, causes: [String] = [], retryAfter: Duration? = nil
  ) {
    self.code = code
    self.reason = reason
    self.message = message
    self.causes = causes
    self.retryAfter = retryAfter
  }
}

extension KubernetesError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .status(let status):
      let causes = status.causes.isEmpty ? "" : " (\(status.causes.joined(separator: "; ")))"
      return "\(status.code) \(status.reason): \(status.message)\(causes)"
    case .transport(let what): return "no answer from the API server: \(what)"
    case .malformed(let what): return "unexpected answer from the API server: \(what)"
    case .configuration(let what): return "cannot talk to the API server: \(what)"
    case .notLeader: return "this process no longer holds its lease and must not write"
    }
  }
}

extension KubernetesError {
  /// The HTTP status of the server's answer, if it gave one.
  package var code: Int? { if case .status(let status) = self { status.code } else { nil } }

  /// The resource version or the continue token is older than the server's history.
  package var isExpired: Bool { code == 410 }
  package var isNotFound: Bool { code == 404 }
  /// Our rights do not reach that far.
  package var isForbidden: Bool { code == 403 }
  /// Someone else changed the object meanwhile, or a precondition on its uid did not hold.
  package var isConflict: Bool { code == 409 && !isAlreadyExists }
  /// An object of that name is there, perhaps one that is still being deleted: look at its `isBeingDeleted`.
  package var isAlreadyExists: Bool {
    if case .status(let status) = self { status.reason == "AlreadyExists" } else { false }
  }

  /// An object of that name is there and about to go, or its namespace is: creating it may succeed later.
  package var isStillTerminating: Bool {
    guard case .status(let status) = self else { return false }
    // Said in the message only: apiserver's registry/generic/registry/store.go.
    if status.reason == "AlreadyExists" { return status.message.hasPrefix("object is being deleted") }
    return isForbidden && isNamespaceTerminating
  }

  /// Nothing can be created in the namespace, because it is being deleted or has just gone.
  package var isNamespaceTerminating: Bool {
    guard case .status(let status) = self else { return false }
    if status.code == 404 { return status.message.hasPrefix("namespaces \"") }
    return status.code == 403 && status.message.contains("because it is being terminated")
  }

  /// The server cannot serve a streamed list: it does not know the option, or its etcd (before 3.4.31 and 3.5.13) lacks
  /// what that takes, which a 500 says in its message only.
  var isUnsupported: Bool {
    guard case .status(let status) = self else { return false }
    return [400, 422].contains(status.code) || status.message.contains("RequestWatchProgress")
  }

  /// How long the server asked to be left alone.
  package var retryAfter: Duration? { if case .status(let status) = self { status.retryAfter } else { nil } }

  /// Whether the same request may succeed later though nothing about it changes: no answer, 429 or 5xx, among them
  /// 504 "Too large resource version", which a server gives whose cache lags behind the one that we asked before.
  package var isWorthRepeating: Bool {
    switch self {
    case .status(let status): status.code == 429 || status.code >= 500
    case .transport, .notLeader: true  // By whoever leads now.
    case .malformed, .configuration: false
    }
  }
}

extension APIStatus {
  /// Reads a `meta/v1.Status`; a proxy's answer that is none becomes one by its HTTP status.
  init(_ json: JSONValue, httpStatus: Int, retryAfter: Duration? = nil) {
    let details = json["details"]
    let causes = (details?["causes"]?.array ?? []).map { cause in
      let message = cause["message"]?.string ?? cause["reason"]?.string ?? ""
      guard let field = cause["field"]?.string, !field.isEmpty else { return message }
      return "\(field): \(message)"
    }
    let seconds = details?["retryAfterSeconds"]?.integer ?? 0
    self.init(
      code: json["code"]?.integer.flatMap(Int.init(exactly:)) ?? httpStatus,
      reason: json["reason"]?.string ?? "Unknown",
      message: json["message"]?.string ?? "HTTP status \(httpStatus) without a message",
      causes: causes,
      retryAfter: retryAfter ?? (seconds > 0 ? .seconds(seconds) : nil))
  }
}
