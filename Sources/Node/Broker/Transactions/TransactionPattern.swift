import CRE2

/// Selects transactional IDs by a regular expression. Use it off the event loop.
package enum TransactionPattern {
  package struct Invalid: Error, Equatable { package var reason: String }

  /// A match takes at most one step for each instruction of the pattern and each byte of an ID. This many take a few seconds at worst,
  /// and let a pattern such as `shop-.*` search a full table of the default size.
  private static let maximumSteps = 1 << 28

  /// Returns the elements whose whole ID matches.
  package static func select<Element>(
    _ elements: [Element], matching pattern: String, by id: (Element) -> String
  ) throws(Invalid) -> [Element] {
    let compiled = cre2_compile_utf8(pattern, pattern.utf8.count)
    defer { cre2_free(compiled) }
    if let error = cre2_error(compiled) {
      throw Invalid(
        reason: "the pattern is not in RE2's syntax: \(String(cString: error).prefix(200).debugDescription)")
    }
    let bytes = elements.reduce(0) { $0 + id($1).utf8.count }
    guard Int(cre2_size(compiled)) * bytes <= maximumSteps else {
      throw Invalid(
        reason:
          "the pattern has \(cre2_size(compiled)) instructions, but the limit for \(bytes) bytes of transactional IDs "
          + "is \(maximumSteps / bytes): use a simpler one, or filter by state or duration too")
    }
    return elements.filter { cre2_matches_whole(compiled, id($0), id($0).utf8.count) }
  }
}
