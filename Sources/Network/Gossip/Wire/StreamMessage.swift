/// A message of memberlist over TCP: one to open a stream, and one that answers it.
package enum StreamMessage: Hashable, Sendable {
  case ping(Ping)
  case ack(Ack)
  case pushPull(PushPull)
  /// As in a packet, for what is too long for one.
  case user([UInt8])
  /// Why the other side does not answer.
  case error(String)
}
