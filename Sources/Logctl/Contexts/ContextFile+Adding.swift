import Basics
import Schemas

extension ContextFile {
  /// Adds a context, and creates the file if there is none. All else in it stays as it is, comments too.
  func add(_ context: Context) throws {
    if var contents = try Self.contents(self.path) {
      contents.text = try Self.adding(context, to: contents.text, path: self.path)
      return try SmallFile.replaceContents(of: self.path, by: contents.encoded)
    }
    let text = try Self.adding(context, to: "", path: self.path)
    try Self.makeDirectories(for: self.path)
    try SmallFile.write(text, to: self.path, .secret, overwrites: false)
  }

  private static func makeDirectories(for path: String) throws {
    let directory = SmallFile.directory(of: path)
    guard directory != path, !SmallFile.exists(directory) else { return }
    try Self.makeDirectories(for: directory)
    try SmallFile.makeDirectory(directory)
  }

  static func adding(_ context: Context, to text: String, path: String) throws(ContextError) -> String {
    let before = try ContextFile(path: path, text: text)
    guard !before.contexts.contains(where: { $0.name == context.name }) else {
      throw ContextError(description: "\(path) has a context '\(context.name)': edit it there, or choose another name")
    }
    let lineEnd = text.contains("\r\n") ? "\r\n" : "\n"
    var lines = text.split(separator: lineEnd, omittingEmptySubsequences: false).map(String.init)
    if lines.last == "" { lines.removeLast() }
    let heading = lines.firstIndex { $0.hasPrefix("contexts:") } ?? lines.count
    if heading == lines.count { lines.append("contexts:") }
    let neighbour = lines[heading...].lazy.compactMap { $0.prefixMatch(of: /( +)[^ #]/)?.1 }.first
    lines.insert(contentsOf: context.lines.map { "\(neighbour ?? "  ")\($0)" }, at: heading + 1)
    let edited = lines.joined(separator: lineEnd) + lineEnd
    // The file may use syntax that this code does not handle.
    guard let after = try? ContextFile(path: path, text: edited), after.contexts == [context] + before.contexts,
      after.currentName == before.currentName
    else {
      throw ContextError(description: "cannot edit \(path): add the context by hand, as 'logctl context --help' shows")
    }
    return edited
  }
}

extension ContextFile.Context {
  /// YAML, whose quoted strings include JSON's.
  fileprivate var lines: [String] {
    func quoted(_ text: String) -> String { ExactJSON.string(text).text }
    func section(_ name: String, _ pairs: [(String, String?)]) -> [String] {
      let lines = pairs.compactMap { key, value in value.map { "    \(key): \(quoted($0))" } }
      return lines.isEmpty ? [] : ["  \(name):"] + lines
    }
    let tls = [
      ("ca-file", self.tls?.ca?.file), ("cert-file", self.tls?.cert?.file), ("key-file", self.tls?.key?.file),
      ("server-name", self.tls?.serverName), ("token-file", self.tls?.tokenFile),
    ]
    return ["\(quoted(self.name)):", "  addrs: [\(self.addrs.map(quoted).joined(separator: ", "))]"]
      + section("tls", tls) + section("registry", self.registry.pairs.map { ($0, $1) })
  }
}
