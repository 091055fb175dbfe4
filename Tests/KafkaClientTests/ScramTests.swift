import Testing

@testable import KafkaClient

@Suite struct ScramTests {
  private static let nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
  private let exchange = ScramExchange(
    SaslLogin(mechanism: .scramSHA256, user: "user", password: "pencil"), nonce: "rOprNGfwEbeRWgbNEkqO")

  @Test func followsTheExampleOfRFC7677() throws {
    #expect(exchange.first == "n,,n=user,r=rOprNGfwEbeRWgbNEkqO")
    let answer = try #require(exchange.answer("r=\(Self.nonce),s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"))
    #expect(answer.message == "c=biws,r=\(Self.nonce),p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
    #expect(answer.signature == "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")
  }

  @Test(arguments: ["", "r=other,s=AAAA,i=4096", "r=\(nonce),s=AAAA,i=1", "r=\(nonce),s=AAAA,i=2000000000"])
  func refusesAForeignOrWeakChallenge(challenge: String) { #expect(exchange.answer(challenge) == nil) }
}
