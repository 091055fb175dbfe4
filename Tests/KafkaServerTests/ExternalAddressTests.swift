import Basics
import Broker
import Testing

@testable import KafkaServer

@Suite struct ExternalAddressTests {
  @Test(
    arguments: [
      ([], nil), ([1, 2, 3], nil), ([1, 1, 1], nil), ([1, 1], nil), ([1], "no address is listed for b, c"),
      ([1, 1, 2], "a, b share an address, but not all that are listed do"),
    ] as [([Int], String?)])
  func `Each member needs its own address, or all the same`(ports: [Int], problem: String?) {
    let names = ["a", "b", "c"]
    let members = Dictionary(uniqueKeysWithValues: zip(names, ports.map { HostPort(host: "kafka", port: $0) }))
    #expect(ClientAddressBook(members: members).problem(forMembers: names) == problem)
  }
}
