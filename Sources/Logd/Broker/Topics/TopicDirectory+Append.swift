import CommitLog
import NIOCore
import Telemetry

/// Why the records of a request were not appended.
enum TopicProduceError: Error {
  case lookup(TopicLookupError)
  /// Topic `log` has neither keys nor headers.
  case valuesOnly
  case log(ProduceError)
}

extension TopicProduceError: CustomStringConvertible {
  var description: String {
    switch self {
    case .lookup(let error): "\(error)"
    case .valuesOnly:
      "records of topic \"\(TopicName.log)\" have a value, and neither key nor headers, and its only partition is 0; "
        + "create another topic for these"
    case .log(let error): "\(error)"
    }
  }
}
