import FuzzSupport
import KafkaProtocol
import NIOCore

let kafkaProtocolTargets: [FuzzTarget] = [.kafkaRequest]

extension FuzzTarget {
  /// Requests of Kafka's clients behind their length: every API in every version.
  static let kafkaRequest = FuzzTarget(
    "kafka-request", maximumBytes: 1024,
    seeds: {
      KafkaAPI.allCases.flatMap { api in
        [api.versions.lowerBound, api.versions.upperBound].compactMap { version in
          let header = RequestHeader(api: api, version: version, correlation: 1, client: "fuzz")
          return (try? header.encode(api.request.init(), for: api)).map { Array($0.readableBytesView) }
        }
      }
    },
    run: { input in
      var bytes = ByteBuffer(bytes: input)
      do throws(MalformedFields) {
        let header = try RequestHeader(decoding: &bytes)
        guard let api = KafkaAPI(rawValue: header.api), api.versions.contains(header.version) else { return false }
        _ = try api.request.init(decoding: bytes, version: header.version)
        return true
      } catch { return false }
    })

}
