import ArgumentParser
import FoundationEssentials
import ProgLogClient
import Testing

@testable import Logctl

/// The command lines that users of kcat and rpk type.
@Suite struct HabitTests {
  private static let time = ConsumePosition.time(Date(timeIntervalSince1970: 1_795_273_445))

  @Test(
    arguments: [
      ("-o beginning -e -c 3", ReadRange(limit: 3)), ("-o end -f", ReadRange(from: .latest, follow: true)),
      ("-o -10", ReadRange(from: .latest, last: 10)), ("-o 5:9", ReadRange(from: .offset(5), until: .offset(9))),
      ("-o :end", ReadRange(until: .latest)), ("-o @1795273445", ReadRange(from: time)),
      ("-o s@1795273445000 -o e@2026-11-21T15:04:05Z", ReadRange(from: time, until: time)),
    ])
  func `An offset is read as the other tools read it`(line: String, expected: ReadRange) async throws {
    #expect(try await ConsumeCommand.asyncParse(line.split(separator: " ").map(String.init)).range() == expected)
  }

  @Test(
    arguments: [
      ("logctl consume --addr a : 1,b : 2 -t", "--addr a:1,b:2"), ("logctl tail --addr : 1 -t", "--addr :1"),
      ("logctl tail --context = 'x' -t", "--context x"), ("logctl tail --addr=a:1 -n 3 -t", "--addr a:1"),
      ("logctl tail --tls-ca-file ~/ca.pem --traces-file f -t", "--tls-ca-file /h/ca.pem"),
    ])
  func `Completion asks the cluster that the line selects`(line: String, expected: String) {
    let words = line.split(separator: " ").map(String.init)
    #expect(NameCompletion.connectionArguments(in: words, home: "/h").joined(separator: " ") == expected)
  }

  @Test func `Completion offers no name that a shell would expand`() {
    #expect(NameCompletion.offered(["a.b-c", "$(a)", "`a`", "a b", "a\nb", "*"]) == ["a.b-c"])
  }
}
