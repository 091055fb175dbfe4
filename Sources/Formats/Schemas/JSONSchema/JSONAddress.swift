import Basics

/// A URI in `$id` or `$ref`, resolved as in RFC 3986 §5.2. It only names a schema, and is never fetched.
struct JSONAddress {
  /// Each relative address repeats its base, so long ones would cost more than their text.
  private static let maximumBytes = 2048

  let document: String
  /// The part after `#`, without percent escapes.
  let fragment: String

  init(_ text: String, relativeTo base: String) throws {
    let reference = text.prefix { $0 != "#" }
    document = reference.isEmpty ? base : Self.resolve(reference, against: base[...])
    fragment = String(decoding: text[reference.endIndex...].dropFirst().percentDecoded.bytes, as: UTF8.self)
    guard document.utf8.count + fragment.utf8.count <= Self.maximumBytes else {
      throw SchemaError("the address '\(text.prefix(60))' has more than \(Self.maximumBytes) bytes")
    }
  }

  private static func resolve(_ reference: Substring, against base: Substring) -> String {
    guard scheme(of: reference).isEmpty else { return String(reference) }
    let scheme = scheme(of: base)
    if reference.hasPrefix("//") { return "\(scheme)\(reference)" }
    var path = base[scheme.endIndex...].prefix { $0 != "?" }
    let hasHost = path.hasPrefix("//")
    if hasHost { path = path.dropFirst(2).drop { $0 != "/" } }
    let directory = path.lastIndex(of: "/").map { path[...$0] } ?? (hasHost ? "/" : "")
    var segments: [Substring] = []
    for segment in (reference.hasPrefix("/") ? reference : directory + reference).split(
      separator: "/", omittingEmptySubsequences: false)
    {
      if segment == "..", segments.last?.isEmpty == false {
        segments.removeLast()
      } else if segment != ".", segment != ".." {
        segments.append(segment)
      }
    }
    return base[..<path.startIndex] + segments.joined(separator: "/")
  }

  /// The result includes the colon, or is empty.
  private static func scheme(of text: Substring) -> Substring {
    text.prefix { $0 != "/" }.firstIndex(of: ":").map { text[...$0] } ?? text.prefix(0)
  }
}
