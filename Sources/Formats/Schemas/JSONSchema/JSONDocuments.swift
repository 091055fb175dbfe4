/// Knows where each subschema of some documents is, and what a `$ref` means there.
struct JSONDocuments {
  /// A value in a document. Places refer to each other by their indexes.
  struct Place {
    let json: ExactJSON
    let parent: Int?
    /// The name or index within the parent.
    let step: String
    /// The nearest place with an address of its own.
    var resource: Int
    var draft: JSONDraft
    var children: [JSONName: Int]?
  }

  private static let keywordsWithSchemas: Set = [
    "additionalItems", "additionalProperties", "allOf", "anyOf", "contains", "contentSchema", "else", "if", "items",
    "not", "oneOf",
    "prefixItems", "propertyNames", "then", "unevaluatedItems", "unevaluatedProperties",
  ]
  private static let keywordsWithNamedSchemas: Set = [
    "$defs", "definitions", "dependencies", "dependentSchemas", "patternProperties", "properties",
  ]

  /// The first place is the root of the schema.
  private(set) var places: [Place] = []
  /// These are by resource and name. `$recursiveAnchor` has the empty name.
  private(set) var dynamicAnchors: [Int: [String: Int]] = [:]
  private var anchors: [Int: [String: Int]] = [:]
  private var addresses: [Int: String] = [:]
  private var resources: [String: Int] = [:]

  init(root: ExactJSON, references: [(name: String, json: ExactJSON)], steps: inout Steps) throws {
    for (name, json) in [("", root)] + references {
      let place = places.count
      places.append(
        Place(json: json, parent: nil, step: "\(name)#", resource: place, draft: places.first?.draft ?? .undeclared))
      // A registry's reference has the text of the `$ref` as its name, whatever the base is.
      register(place, at: String(name.prefix { $0 != "#" }))
      register(place, at: try JSONAddress(name, relativeTo: addresses[0] ?? "").document)
      var pending = [place]
      while let next = pending.popLast() {
        try identify(next, steps: &steps)
        pending += subschemas(of: next)
      }
    }
  }

  static func hasSubschemas(_ keyword: String) -> Bool {
    keywordsWithSchemas.contains(keyword) || keywordsWithNamedSchemas.contains(keyword)
  }

  /// A keyword's value, if the place's draft has that keyword.
  func value(of keyword: String, at place: Int) -> ExactJSON? {
    places[place].draft.lacks(keyword) ? nil : places[place].json[keyword]
  }

  mutating func child(_ step: String, of place: Int) -> Int? { childrenByStep(of: place)[JSONName(step)] }

  /// They come in the order of the text.
  mutating func children(of place: Int) -> [Int] { childrenByStep(of: place).values.sorted() }

  func pointer(to place: Int) -> String {
    sequence(first: place) { places[$0].parent }.reversed().map { places[$0].step.prefix(60) }.joined(separator: "/")
  }

  mutating func target(
    of reference: String, from origin: Int, steps: inout Steps
  ) throws -> (place: Int, fragment: String)? {
    let address = try resolve(reference, at: origin, steps: &steps)
    let name = String(reference.prefix { $0 != "#" })
    guard var place = name.isEmpty ? places[origin].resource : resources[address.document] ?? resources[name] else {
      return nil
    }
    guard address.fragment.isEmpty || address.fragment.hasPrefix("/") else {
      return anchors[place]?[address.fragment].map { ($0, address.fragment) }
    }
    for escaped in address.fragment.split(separator: "/", omittingEmptySubsequences: false).dropFirst() {
      let step = escaped.contains("~") ? escaped.replacing("~1", with: "/").replacing("~0", with: "~") : escaped
      guard let next = child(String(step), of: place) else { return nil }
      place = next
    }
    return (place, address.fragment)
  }

  private func resolve(_ text: String, at place: Int, steps: inout Steps) throws -> JSONAddress {
    let base = addresses[places[place].resource] ?? ""
    try steps.spend(text.utf8.count + (text.hasPrefix("#") ? 0 : base.utf8.count))
    return try JSONAddress(text, relativeTo: base)
  }

  private mutating func childrenByStep(of place: Int) -> [JSONName: Int] {
    let parent = places[place]
    if let known = parent.children { return known }
    var children: [JSONName: Int] = [:]
    for member in parent.json.members ?? (parent.json.elements ?? []).enumerated().map({ .init(String($0), $1) }) {
      children[JSONName(member.name)] = places.count
      places.append(
        Place(json: member.value, parent: place, step: member.name, resource: parent.resource, draft: parent.draft))
    }
    places[place].children = children
    return children
  }

  /// An `$id` elsewhere, such as in an `enum`, is only data.
  private mutating func subschemas(of place: Int) -> [Int] {
    children(of: place).flatMap { child -> [Int] in
      if Self.keywordsWithNamedSchemas.contains(places[child].step) { return children(of: child) }
      guard Self.keywordsWithSchemas.contains(places[child].step) else { return [] }
      return places[child].json.elements == nil ? [child] : children(of: child)
    }
  }

  private mutating func identify(_ place: Int, steps: inout Steps) throws {
    let json = places[place].json
    if let address = json["$schema"]?.string { places[place].draft = JSONDraft(address: address) ?? .undeclared }
    if places[place].draft.ignoresKeywordsBesideReference, json["$ref"] != nil, places[place].parent != nil { return }
    if let id = (value(of: "$id", at: place) ?? value(of: "id", at: place))?.string {
      let address = try resolve(id, at: place, steps: &steps)
      if address.document != addresses[places[place].resource] { register(place, at: address.document) }
      anchors[places[place].resource, default: [:]][address.fragment] = place
    }
    let resource = places[place].resource
    if let name = value(of: "$anchor", at: place)?.string { anchors[resource, default: [:]][name] = place }
    if let name = value(of: "$dynamicAnchor", at: place)?.string {
      anchors[resource, default: [:]][name] = place
      dynamicAnchors[resource, default: [:]][name] = place
    }
    if resource == place, value(of: "$recursiveAnchor", at: place) == .bool(true) {
      dynamicAnchors[resource, default: [:]][""] = place
    }
  }

  private mutating func register(_ place: Int, at address: String) {
    places[place].resource = place
    addresses[place] = address
    if resources[address] == nil { resources[address] = place }
  }
}
