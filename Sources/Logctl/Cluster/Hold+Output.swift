import Archive
import LogFormat
import ProgLogClient
import ReplicatedState

extension RetentionReport.Hold {
  var end: Timestamp { RetentionHold(.requested, until: self.until).end }

  var sentence: String {
    "retention and merges are on hold until \(self.end.rfc3339)\(self.state == .restored ? ", after a restore" : ""); "
      + "'logctl cluster resume' ends the hold"
  }
}

struct JSONHold: Encodable, Sendable {
  let until: String
  let reason: String

  init(_ hold: RetentionReport.Hold) { (self.until, self.reason) = (hold.end.rfc3339, hold.state.rawValue) }
}
