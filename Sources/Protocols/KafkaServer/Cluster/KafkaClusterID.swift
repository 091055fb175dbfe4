import Crypto
import FoundationEssentials
import LogFormat
import ReplicaInterface

extension ClusterID {
  /// A cluster's ID as Kafka writes one: 16 bytes in URL-safe Base64 without padding. Java's `Uuid.fromString` takes nothing else.
  ///
  /// 32 hexadecimal digits give their bytes, an ID in Kafka's form stays as it is, and any other gives a hash.
  static func forKafka(_ id: String) -> String {
    let (byteCount, length) = (16, 22)
    if id.utf8.count == length, isValid(id), !id.contains(where: { $0 == "." }) { return id }
    let bytes =
      LogIncarnation(hexadecimal: id).map { number in
        [number.high, number.low].flatMap { half in withUnsafeBytes(of: half.bigEndian) { Array($0) } }
      } ?? Array(SHA256.hash(data: Array(id.utf8)).prefix(byteCount))
    let urlSafe: [Character: Character] = ["+": "-", "/": "_"]
    return String(Data(bytes).base64EncodedString().prefix(length).map { urlSafe[$0] ?? $0 })
  }
}
