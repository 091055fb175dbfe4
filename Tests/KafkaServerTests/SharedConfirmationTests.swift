import LogFormat
import Testing

@testable import KafkaServer

@Suite struct SharedConfirmationTests {
  /// Three requests arrive before the first asks, and a fourth while it waits.
  private func confirmed(_ isConfirmed: Bool = true) -> SharedConfirmation {
    var shared = SharedConfirmation()
    for _ in 0..<3 { shared.requestArrived() }
    shared.requestBegan(mayWrite: false)
    let question = shared.ask(in: Term(1))
    shared.requestArrived()
    shared.answer(question, isConfirmed: isConfirmed)
    return shared
  }

  private func covered(_ shared: SharedConfirmation, writes: [Bool], in term: Term = Term(1)) -> [Bool] {
    var shared = shared
    return writes.map {
      shared.requestBegan(mayWrite: $0)
      return shared.coversRequest(in: term)
    }
  }

  @Test func `It covers only the requests that had arrived before it was asked for`() {
    #expect(covered(confirmed(), writes: [false, false, false]) == [true, true, false])
  }

  @Test func `A write, a failure and a new term each need a new one`() {
    #expect(covered(confirmed(), writes: [true, false]) == [false, false])
    #expect(covered(confirmed(false), writes: [false]) == [false])
    #expect(covered(confirmed(), writes: [false], in: Term(2)) == [false])
  }
}
