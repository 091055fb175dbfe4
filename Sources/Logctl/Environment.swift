import Glibc

/// Environment variables.
struct Environment {
  let value: (String) -> String?

  /// Of this process; an empty one counts as none.
  static var process: Environment {
    Environment { name in
      guard let value = getenv(name).map({ String(cString: $0) }), !value.isEmpty else { return nil }
      return value
    }
  }
}
