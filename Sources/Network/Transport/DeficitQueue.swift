import NIOCore

/// A queue for each party, served so that all get the same time, however long their elements take (deficit round robin). A value.
struct DeficitQueue<Party: Hashable, Element> {
  /// The time that a party gets in each round.
  static var quantum: TimeAmount { .milliseconds(2) }
  /// A process that was paused must not make the party that happened to run wait for as long.
  static var maximumDebt: TimeAmount { .milliseconds(500) }

  private struct Account {
    var credit = DeficitQueue.quantum
    var elements = CircularBuffer<Element>()
  }

  /// A party without elements stays until it has paid its debt, or nobody waits.
  private var accounts: [Party: Account] = [:]
  private var round = CircularBuffer<Party>()
  private var count = 0

  var isEmpty: Bool { count == 0 }

  mutating func append(_ element: Element, of party: Party) {
    if accounts[party] == nil { round.append(party) }
    accounts[party, default: Account()].elements.append(element)
    count += 1
  }

  /// Call ``charge(_:to:)`` when the element has run.
  mutating func removeFirst() -> (party: Party, element: Element)? {
    while count > 0, let party = round.first {
      let hasCredit = accounts[party]?.credit ?? .zero > .zero
      if hasCredit, let element = accounts[party]?.elements.popFirst() {
        count -= 1
        return (party, element)
      }
      round.removeFirst()
      if hasCredit {
        accounts[party] = nil
      } else {
        accounts[party]?.credit += Self.quantum
        round.append(party)
      }
    }
    return nil
  }

  mutating func charge(_ time: TimeAmount, to party: Party) {
    guard count > 0, let credit = accounts[party]?.credit else { return self = DeficitQueue() }
    accounts[party]?.credit = max(credit - time, .zero - Self.maximumDebt)
  }
}
