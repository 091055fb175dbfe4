import Broker
import HTTPTypes
import LogFormat
import ReplicaInterface

/// Why a request is not served, in the terms of HTTP.
struct Refusal: Error, Equatable {
  let status: HTTPResponse.Status
  let text: String
  var leader: LeaderHint?

  init(_ status: HTTPResponse.Status, _ text: String, leader: LeaderHint? = nil) {
    (self.status, self.text, self.leader) = (status, text, leader)
  }

  /// For a stream, which has to say in which of its partitions.
  init(_ offset: Offset, outside extent: LogExtent, of partition: Int) {
    let advice = offset < extent.start ? "; retention has removed records: begin again with from=earliest" : ""
    self.init(.notFound, "partition \(partition): \(BrokerError.outOfRange(offset, extent))\(advice)")
  }
}
