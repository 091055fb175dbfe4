import SwiftProtobuf

/// The full names that some files declare, looked up as protoc does.
struct ProtoSymbols {
  enum Kind {
    case package
    case message(isMapEntry: Bool, extensions: ProtoRanges)
    case enumeration(values: Set<String>, isClosed: Bool, startsAtZero: Bool)
    /// A field, a oneof, an enum's value, a service or a method.
    case other
  }

  private var symbols: [String: (kind: Kind, file: Int)] = [:]
  private var steps = Steps.parsing

  /// - Parameter strictCount: a name of the first so many files must be new. Built-in files give way to them.
  init(_ files: [FileDescriptor], strictCount: Int) throws {
    for (index, file) in files.enumerated() {
      let origin = Origin(file: file, index: index, isStrict: index < strictCount)
      var scope = ""
      try Limits.check(marksIn: file.package)
      for part in file.package.split(separator: ".", omittingEmptySubsequences: file.package.isEmpty) {
        scope = try declare(String(part), .package, in: scope, origin)
      }
      try declare(contentsOf: file.declarations, in: scope, origin, depth: 0)
      for service in file.service {
        let name = try declare(service.name, .other, in: scope, origin)
        for method in service.method { try declare(method.name, .other, in: name, origin) }
      }
    }
  }

  /// Takes a full name with its leading dot.
  subscript(name: String) -> Kind? { symbols[String(name.dropFirst())]?.kind }

  /// The innermost scope that has the name's first part decides.
  ///
  /// - Parameter visible: the files whose types may be used, or nil for all.
  /// - Returns: the full name with a leading dot.
  mutating func resolve(_ name: String, from innermost: String, visible: Set<Int>?) throws -> String {
    try Limits.check(marksIn: name)
    let relative = String(name.trimmingPrefix("."))
    let first = String(relative.prefix { $0 != "." })
    var scope = name.hasPrefix(".") ? "" : innermost
    while true {
      try steps.spend(bytes: scope.utf8.count + name.utf8.count)
      let prefix = scope.isEmpty ? "" : scope + "."
      if isType(prefix + relative, in: visible) { return "." + prefix + relative }
      guard !scope.isEmpty, !isType(prefix + first, in: visible) else {
        throw SchemaError("the type '\(name.prefix(200))' is not defined in the file or in one that it imports")
      }
      scope = String(scope[..<(scope.lastIndex(of: ".") ?? scope.startIndex)])
    }
  }

  private func isType(_ name: String, in visible: Set<Int>?) -> Bool {
    guard let symbol = symbols[name], visible?.contains(symbol.file) ?? true else { return false }
    return switch symbol.kind {
    case .message, .enumeration: true
    case .package, .other: false
    }
  }

  private struct Origin {
    let file: FileDescriptor
    let index: Int
    let isStrict: Bool
  }

  private mutating func declare(
    contentsOf parent: MessageDescriptor, in scope: String, _ origin: Origin, depth: Int
  ) throws {
    try Limits.check(depth: depth, limit: Limits.declarationDepth)
    for message in parent.nestedType {
      let kind = Kind.message(isMapEntry: message.options.mapEntry, extensions: ProtoRanges(message.extensionNumbers))
      try declare(contentsOf: message, in: declare(message.name, kind, in: scope, origin), origin, depth: depth + 1)
    }
    for enumeration in parent.enumType {
      // As in C++, the values are siblings of their enum.
      for value in enumeration.value { try declare(value.name, .other, in: scope, origin) }
      let features = [enumeration.options.features, origin.file.options.features].first(where: \.hasEnumType)
      let isClosed = origin.file.syntax == "editions" ? features?.enumType == .closed : origin.file.syntax != "proto3"
      let kind = Kind.enumeration(
        values: Set(enumeration.value.map(\.name)), isClosed: isClosed,
        startsAtZero: enumeration.value.first?.number == 0)
      try declare(enumeration.name, kind, in: scope, origin)
    }
    for name in (parent.field + parent.extension).map(\.name) + parent.oneofDecl.map(\.name) {
      try declare(name, .other, in: scope, origin)
    }
  }

  @discardableResult private mutating func declare(
    _ name: String, _ kind: Kind, in scope: String, _ origin: Origin
  ) throws -> String {
    guard ProtoTokens.isIdentifier(name) else { throw SchemaError("'\(name.prefix(60))' in '\(scope)' is not a name") }
    let fullName = try Limits.fullName(name, in: scope)
    try steps.spend(bytes: fullName.utf8.count)
    switch (symbols[fullName]?.kind, kind) {
    case (nil, _): symbols[fullName] = (kind, origin.index)
    case (.package, .package): break
    default: if origin.isStrict { throw SchemaError("\(fullName) is defined twice") }
    }
    return fullName
  }
}
