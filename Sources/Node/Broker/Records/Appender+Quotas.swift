package import NIOCore

/// Charges producers for their bytes, under the file of limits and the quotas. Any thread may call these methods.
///
/// Each charge returns how long the producer has to wait. Its protocol carries that out: it delays the answer, or stops reading.
extension Appender {
  /// Throws, and charges nothing, if the caller is too far over a limit or a quota.
  package func charge(bytes: Int, on topic: String, to caller: Caller) throws(BrokerError) -> TimeAmount {
    try catalog.gate.charge(.produce, bytes: bytes, on: topic, to: caller)
  }

  /// Charges for all topics of a request, or for none.
  func charge(_ loads: [(topic: String, bytes: Int)], to caller: Caller) throws(BrokerError) -> TimeAmount {
    // All are checked first: the debt for one topic must not refuse the next.
    for load in loads { try catalog.gate.checkUsage(.produce, on: load.topic, by: caller) }
    return loads.reduce(.zero) { max($0, chargeWithoutRefusing(bytes: $1.bytes, on: $1.topic, to: caller)) }
  }

  /// Charges however large the caller's debt is, because Kafka's producers expect a quota only to delay them.
  package func chargeWithoutRefusing(bytes: Int, on topic: String, to caller: Caller) -> TimeAmount {
    catalog.gate.count(.produce, bytes: bytes, on: topic, to: caller)
  }

  /// Throws if the caller is too far over a limit of the file. Quotas do not count.
  package func checkLimits(on topic: String, for caller: Caller) throws(BrokerError) {
    try catalog.gate.checkUsage(.produce, on: topic, by: caller, withQuota: false)
  }
}
