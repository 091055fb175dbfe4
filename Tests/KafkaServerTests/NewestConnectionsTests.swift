import Testing

@testable import KafkaServer

@Suite struct NewestConnectionsTests {
  private typealias Sender = NewestConnections.Sender
  private static let sender = Sender.producer(.coordination, id: 7, epoch: 1)

  @Test func `Only the same sender and user make a connection late`() {
    var newest = NewestConnections()
    let requests: [(Sender, user: String?, connection: Int)] = [
      (Self.sender, "ann", 1), (Self.sender, "ann", 2), (Self.sender, "ann", 1), (Self.sender, "ann", 2),
      (Self.sender, "bob", 1), (.producer(.records, id: 7, epoch: 1), "ann", 1),
      (.producer(.coordination, id: 7, epoch: 2), "ann", 1), (.producer(.coordination, id: 8, epoch: 1), "ann", 1),
    ]
    let admitted = requests.map { newest.admit($0.0, of: $0.user, on: $0.connection) }
    #expect(admitted == [true, true, false, true, true, true, true, true])
  }

  @Test func `A sender is forgotten only after many others`() {
    var newest = NewestConnections()
    _ = newest.admit(Self.sender, of: nil, on: 2)
    let admitted = (Int16(0)...1).map { epoch in
      for id in 0..<Int64(NewestConnections.minimumSenders) {
        _ = newest.admit(.producer(.records, id: id, epoch: epoch), of: nil, on: 3)
      }
      return newest.admit(Self.sender, of: nil, on: 1)
    }
    #expect(admitted == [false, true])
  }
}
