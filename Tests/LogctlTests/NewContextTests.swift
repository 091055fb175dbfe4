import Testing

@testable import Logctl

@Suite struct NewContextTests {
  private let context = ContextFile.Context(
    name: "new", addrs: ["[::1]:1"], tls: TLSFields(ca: .file("/a \"b\" #c")),
    registry: RegistryFields(url: "https://a.test", user: "ada", passwordFile: "/p"))

  @Test(
    arguments: [
      "", "# mine", "contexts:\n",
      "contexts: # all\r\n # one\r\n    old:\r\n        addrs: a:1\r\ncurrent-context: old\r\n",
    ])
  func `Adding a context keeps every line of the file`(text: String) throws {
    let edited = try ContextFile.adding(self.context, to: text, path: "f")
    #expect(try ContextFile(path: "f", text: edited).context("new") == self.context)
    #expect(text.split(whereSeparator: \.isNewline).allSatisfy(edited.split(whereSeparator: \.isNewline).contains))
    #expect(Set(edited.filter(\.isNewline)).count == 1)
  }

  @Test(arguments: ["contexts: {old: {addrs: 'a:1'}}", "contexts:\n  new:\n    addrs: a:1"])
  func `A file that cannot take the context is refused`(text: String) {
    #expect(throws: ContextError.self) { try ContextFile.adding(self.context, to: text, path: "f") }
  }

  @Test func `A login goes only to the registry that it is for`() {
    let other = RegistryFields(url: "https://b.test")
    #expect(other.over(self.context.registry) == other)
    #expect(RegistryFields().over(self.context.registry) == self.context.registry)
    #expect(
      RegistryFields(tokenFile: "/t").over(self.context.registry) == .init(url: "https://a.test", tokenFile: "/t"))
  }
}
