import LogFormat

/// The decoded body of a `POST` to a topic, in either of its forms.
struct TopicProduceRequest: Equatable {
  var records: [TopicRecord] = []
  var partition: UInt32?
  /// Whether it has `record` and not `records`. The answer then has no counts.
  var isSingle = false
}
