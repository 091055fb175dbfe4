import Testing

@testable import HTTPAPI

@Suite("HTTP: clients that stall")
struct ClientPaceTests {
  static let enough = ClientPace.minimumBytes

  @Test(
    "who sends or takes next to nothing from one look to the next is too slow",
    arguments: [
      ([.sending(request: 1, bytes: 0), .sending(request: 1, bytes: 9)], [false, true]),
      ([.sending(request: 1, bytes: 0), .sending(request: 1, bytes: enough)], [false, false]),
      ([.taking(write: 1, bytesLeft: 90_000), .taking(write: 1, bytesLeft: 89_000)], [false, true]),
      ([.taking(write: 1, bytesLeft: 90_000), .taking(write: 1, bytesLeft: 90_000 - enough)], [false, false]),
      // The second sample is from another request, or after the server had its turn.
      ([.sending(request: 1, bytes: 5), .sending(request: 2, bytes: 5)], [false, false]),
      ([.taking(write: 1, bytesLeft: 5), .taking(write: 2, bytesLeft: 5)], [false, false]),
      ([.sending(request: 1, bytes: 5), .taking(write: 1, bytesLeft: 5)], [false, false]),
      (
        [.sending(request: 1, bytes: 5), .server, .server, .sending(request: 1, bytes: 5)],
        [false, false, false, false]
      ),
    ] as [([ClientPace.Turn], [Bool])])
  func pace(turns: [ClientPace.Turn], tooSlow: [Bool]) {
    var pace = ClientPace()
    #expect(turns.map { pace.isTooSlow($0) } == tooSlow)
  }
}
