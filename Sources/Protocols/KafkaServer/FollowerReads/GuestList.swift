import KafkaProtocol
import NIOCore

/// The consumers that a busy leader has sent to this follower, by the numbers of their connections. It is a value.
struct GuestList {
  private struct Guest {
    var client: String
    var pulse = FetchPulse()
    var servedBytes = 0
    /// Its last answer arrived too late, so the next one does not get the benefit of the doubt.
    var wasLate = false
    /// The busy leader would have needed until this time to send what it has got here.
    var aheadUntil = NIODeadline.distantPast
  }

  /// The leader repeats its roll call several times a second for as long as that holds.
  private static let callLifetime = TimeAmount.seconds(2)
  /// A guest's lead over the leader counts up to this time. It bridges a few lost packets on the way to this follower.
  private static let longestLead = TimeAmount.seconds(4)

  private var guests: [Int: Guest] = [:]
  private var recalled: Set<String> = []
  private var askedForMetadata: Set<String> = []
  private var leastBytesPerSecond = 0
  private var isLeaderCrowded = false
  private var expiry = NIODeadline.distantPast

  func isRecalled(_ client: String, at now: NIODeadline) -> Bool { now < expiry && recalled.contains(client) }

  /// Returns the bytes that must reach a guest in a second; nil: no leader is asking.
  func leastRate(at now: NIODeadline) -> Int? { now < expiry ? leastBytesPerSecond : nil }

  /// Whether the guest would get less from the leader, even though this follower lags.
  ///
  /// A full link is not shared evenly, so the leader's own link often leaves one follower seconds behind the other.
  func isBetterOffHere(_ connection: Int, at now: NIODeadline) -> Bool {
    isLeaderCrowded && now < min(expiry, guests[connection]?.aheadUntil ?? now)
  }

  mutating func noteFetch(of client: String, on connection: Int, at now: NIODeadline) {
    var guest = guests[connection] ?? Guest(client: client)
    guest.wasLate = guest.pulse.bytesInFlight(leastBytesPerSecond: leastBytesPerSecond, at: now) == nil
    guest.pulse.answer = nil
    guests[connection] = guest
  }

  mutating func noteAnswer(_ answer: FetchPulse.Answer, on connection: Int) {
    guard var guest = guests[connection] else { return }
    guest.pulse.answer = answer
    guest.servedBytes += answer.bytes
    let earned = max(guest.aheadUntil, answer.time) + answer.transferTime(bytesPerSecond: leastBytesPerSecond)
    guest.aheadUntil = min(earned, answer.time + Self.longestLead)
    guests[connection] = guest
  }

  mutating func noteMetadata(of client: String, at now: NIODeadline) {
    if now < expiry, askedForMetadata.count < ReaderPlacement.maximumClients { askedForMetadata.insert(client) }
  }

  mutating func remove(_ connection: Int) { guests[connection] = nil }

  mutating func answer(_ call: RollCall, at now: NIODeadline) -> RollCall.Response {
    recalled = Set(call.recalled.map(\.value))
    leastBytesPerSecond = Int(call.leastBytesPerSecond)
    isLeaderCrowded = call.isLeaderCrowded
    expiry = now + Self.callLifetime
    var counts: [String: Int32] = [:]
    var served = 0
    var inFlight = 0
    for (connection, guest) in guests {
      served += guest.servedBytes
      guests[connection]?.servedBytes = 0
      if let bytes = guest.pulse.bytesInFlight(leastBytesPerSecond: leastBytesPerSecond, at: now),
        bytes == 0 || !guest.wasLate
      {
        counts[guest.client, default: 0] += 1
        inFlight += bytes
      }
    }
    return RollCall.Response(
      connections: call.clients.map { Number(counts[$0.value] ?? 0) }, servedBytes: Int32(clamping: served),
      bytesInFlight: Int32(clamping: inFlight),
      askedForMetadata: exchange(&askedForMetadata, with: []).sorted().map { Text($0) })
  }
}
