/// The answers of the HTTP API for topics that have no records.
enum TopicJSON {
  struct Place: Codable, Equatable {
    var partition: UInt32
    var offset: UInt64
    /// The number of records, if several were sent.
    var count: UInt32?
  }

  struct ProduceResponse: Codable, Equatable {
    var places: [Place]
  }

  struct Topics: Codable, Equatable {
    struct Topic: Codable, Equatable {
      struct Partition: Codable, Equatable {
        var partition: UInt32
        var startOffset: UInt64
        var endOffset: UInt64

        enum CodingKeys: String, CodingKey {
          case partition
          case startOffset = "start_offset"
          case endOffset = "end_offset"
        }
      }

      var name: String
      var partitions: [Partition]
    }

    var topics: [Topic]
  }
}
