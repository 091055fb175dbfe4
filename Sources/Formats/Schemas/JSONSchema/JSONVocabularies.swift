/// The groups of keywords that a meta-schema lists in `$vocabulary`.
struct JSONVocabularies {
  /// The first required one that no draft defines, or that makes `format` a demand.
  private(set) var unsupported: String?
  private var names: Set<Substring> = []

  init(_ listed: [ExactJSON.Member]) {
    for member in listed {
      let name = member.name.split(separator: "/").last ?? ""
      if JSONDraft(address: member.name) != nil, name != "format-assertion" {
        names.insert(name)
      } else if member.value == .bool(true), unsupported == nil {
        unsupported = member.name
      }
    }
  }

  /// A keyword of a vocabulary that is not listed is an annotation.
  func have(_ keyword: String) -> Bool {
    if keyword.hasPrefix("$") { return true }
    // Draft 2019-09 counts `unevaluated*` among the applicators.
    if keyword.hasPrefix("unevaluated"), names.contains("unevaluated") { return true }
    return names.contains(JSONDocuments.hasSubschemas(keyword) ? "applicator" : "validation")
  }
}
