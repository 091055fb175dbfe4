import Testing

@testable import ArgumentParser
@testable import Operator

@Suite struct OptionDeclarationTests {
  @Test("the command has no option twice, or another mistake that ArgumentParser knows")
  func declarations() throws { try OperatorCommand._validate(parent: nil) }
}
