extension ProgLogSpec {
  /// A folder in object storage, and the way to it.
  struct Bucket: Sendable, Hashable {
    var url: String
    /// Nil: Amazon's.
    var endpoint: String?
    var region: String?
    /// Nil: the pods' own identity.
    var credentialsSecret: String?

    /// Folders of one service can be read with one set of settings.
    var service: String { "\(endpoint ?? "Amazon S3") in \(region ?? "the default region")" }
  }

  /// Times are as logd reads them; nil leaves them to logd.
  struct Archive: Sendable, Hashable {
    var bucket: Bucket
    var interval: String?
    var retention: String?
    /// Beyond this, the oldest records leave the volumes; nil: all stay.
    var localBytes: Int64?
  }

  struct Restore: Sendable, Hashable {
    var bucket: Bucket
    /// Nil: the only one there.
    var clusterID: String?
    /// RFC 3339; nil: the newest moment.
    var time: String?
  }
}

extension ProgLogSpec.Bucket {
  fileprivate init?(_ reader: SpecReader) throws(InvalidSpec) {
    guard !reader.isEmpty else { return nil }
    url = try reader.required(
      "url",
      reader.string("url", allowed: "s3://BUCKET or s3://BUCKET/FOLDER") {
        $0.wholeMatch(of: #/s3:/(/[A-Za-z0-9][A-Za-z0-9._-]*)+/?/#) != nil
      })
    endpoint = try reader.string("endpoint", allowed: "https://HOST or http://HOST:PORT") {
      $0.wholeMatch(of: #/https?://([A-Za-z0-9.-]+|\[[0-9a-fA-F:]+\])(:[0-9]{1,5})?/?/#) != nil
    }
    region = try reader.string("region", longest: 63, allowed: "a region such as eu-central-1", where: Syntax.isLabel)
    credentialsSecret = try reader.string("credentialsSecret", allowed: "a Secret's name", where: Syntax.isObjectName)
  }
}

extension ProgLogSpec.Archive {
  init?(_ reader: SpecReader) throws(InvalidSpec) {
    guard let bucket = try ProgLogSpec.Bucket(reader) else { return nil }
    self.bucket = bucket
    interval = try reader.durationText("interval", allowed: "1s to 999s, such as 10s") {
      $0 >= .seconds(1) && $0 <= .seconds(999)
    }
    retention = try reader.durationText("retention", allowed: "1m or more, such as 30d") { $0 >= .seconds(60) }
    localBytes = try reader.byteCount("localBytes", in: (8 << 20)...(1 << 50))
  }
}

extension ProgLogSpec.Restore {
  init?(_ reader: SpecReader) throws(InvalidSpec) {
    guard let bucket = try ProgLogSpec.Bucket(reader) else { return nil }
    self.bucket = bucket
    clusterID = try reader.string(
      "clusterID", longest: 255, allowed: "status.clusterID of the log that was archived",
      where: Syntax.isPartOfTopicName)
    time = try reader.string("time", longest: 40, allowed: "a time such as 2026-11-21T15:04:05Z") {
      $0.wholeMatch(of: /[0-9-]{10}T[0-9:.]{8,}(Z|[+-][0-9:]{5})/) != nil
    }
  }
}
