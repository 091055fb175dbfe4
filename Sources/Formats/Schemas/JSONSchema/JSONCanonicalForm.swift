/// Clients print a JSON Schema anew before they look it up, each with its own order of keys and spelling of numbers.
enum JSONCanonicalForm {
  static func form(of json: ExactJSON) -> ExactJSON {
    switch json {
    case .number(let text): return .number(JSONNumber(text: text).text)
    case .array(var elements):
      for index in elements.indices { elements[index] = form(of: elements[index]) }
      return .array(elements)
    case .object(let members):
      // The last of a repeated name counts, here as in those clients.
      var result: [ExactJSON.Member] = []
      for (name, value) in Dictionary(members.map { (JSONName($0.name), $0.value) }, uniquingKeysWith: { $1 }) {
        result.append(.init(name.text, form(of: value)))
      }
      return .object(result.sorted { JSONName($0.name) < JSONName($1.name) })
    case .null, .bool, .string: return json
    }
  }
}
