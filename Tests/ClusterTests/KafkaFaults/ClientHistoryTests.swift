import Testing

@Suite struct ClientHistoryTests {
  private func history(_ lines: [String]) -> ClientHistory {
    var history = ClientHistory()
    for line in lines { history.add(line[...]) }
    return history
  }

  private static let readings: [([Int], [String])] = [
    ([10, 20, 30], []),
    ([10, 30], ["group, a-0: 1 lost, first 20"]),
    ([], ["group, a-0: 3 lost, first 10"]),
    ([10, 20, 20, 30], ["group, a-0: 1 doubled, first 20"]),
    ([10, 10, 30], ["group, a-0: 1 doubled, first 10", "group, a-0: 1 lost, first 20"]),
    ([10, 20, 25, 30], ["group, a-0: 1 aborted or never acknowledged, first 25"]),
    ([10, 30, 20], ["group, a-0: out of order"]),
  ]

  @Test(arguments: readings)
  func `A reader has to read exactly what was written`(read: [Int], violations: [String]) {
    let lines = ["1 group uses a-0"] + [10, 20, 30].map { "40 producer wrote a-0 \($0)" }
    #expect(history(lines + read.map { "50 group read a-0 \($0)" }).violations == violations)
  }

  @Test func `A failed client and an unreadable line are violations, and a retry is not`() {
    let history = history(["1 group retried timed out", "2 producer failed it is fenced", "3 group read a-0"])
    #expect(
      history.violations == ["producer failed at 2: it is fenced", "the journal has the line '3 group read a-0'"])
    #expect(history.retries == ["group: timed out": 1])
  }

  @Test func `A client has resumed once it has a new record in each of its partitions`() {
    var history = history([
      "1 group uses a-0", "1 group uses a-1", "110 group read a-0 105", "120 group read a-1 95",
      "130 group read a-0 125",
    ])
    #expect(history.resumption(of: "group", after: 100) == nil)
    history.add("140 group read a-1 105")
    history.add("150 group read a-1 125")
    #expect(history.resumption(of: "group", after: 100) == 140)
  }
}
