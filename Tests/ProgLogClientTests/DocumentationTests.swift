import Foundation
import Testing

@Suite struct DocumentationTests {
  private static let folder = URL(filePath: #filePath).deletingLastPathComponent()
  private static let root = folder.deletingLastPathComponent().deletingLastPathComponent()

  /// Without imports and white space, which the formatter changes with the depth.
  private static func code(_ text: some StringProtocol) -> String {
    text.split(separator: "\n").filter { !$0.hasPrefix("import ") }.joined().filter { !$0.isWhitespace }
  }

  @Test func `Every Swift example of the README and of the DocC catalog is compiled`() throws {
    let compiled = Self.code(
      try String(contentsOf: Self.folder.appending(path: "DocumentationExamples.swift"), encoding: .utf8))
    let catalog = Self.root.appending(path: "Sources/Clients/ProgLogClient/ProgLogClient.docc")
    let pages = try FileManager.default.contentsOfDirectory(at: catalog, includingPropertiesForKeys: nil)
    for page in pages + [Self.root.appending(path: "README.md")] {
      let examples = try String(contentsOf: page, encoding: .utf8).components(separatedBy: "```swift\n").dropFirst()
        .map { $0.components(separatedBy: "```")[0] }
      #expect(!examples.isEmpty, "\(page.lastPathComponent) has no example")
      for example in examples {
        let isCompiled = compiled.contains(Self.code(example))
        #expect(isCompiled, "copy this from \(page.lastPathComponent) to DocumentationExamples.swift:\n\(example)")
      }
    }
  }
}
