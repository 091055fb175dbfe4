import ArgumentParser

/// How a command prints what it lists.
enum ListFormat: String, CaseIterable, ExpressibleByArgument {
  case table
  case json

  func print(_ objects: [some Encodable], _ table: @autoclosure () -> String) throws {
    var output = Output(isLive: false)
    switch self {
    case .table: try output.write(Array(table().utf8))
    case .json: for object in objects { try output.write(try JSONText.line(object)) }
    }
    try output.flush()
  }
}
