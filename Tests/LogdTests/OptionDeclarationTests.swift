import Testing

@testable import ArgumentParser
@testable import Logd

@Suite struct OptionDeclarationTests {
  @Test("the command has no option twice, or another mistake that ArgumentParser knows")
  func declarations() throws { try Logd._validate(parent: nil) }
}
