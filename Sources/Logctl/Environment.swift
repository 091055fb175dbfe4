import Glibc

/// Environment variables.
struct Environment {
  let value: (String) -> String?

  /// The environment of this process. An empty variable counts as unset.
  static var process: Environment {
    Environment { name in
      guard let value = getenv(name).map({ String(cString: $0) }), !value.isEmpty else { return nil }
      return value
    }
  }
}
