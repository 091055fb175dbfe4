import NIOCore
import NIOHTTP1

/// A service's response, interpreted by the conventions of AWS.
struct HTTPAnswer: Sendable {
  private static let passingStatuses: Set<UInt> = [408, 429, 500, 502, 503, 504, 509]
  /// A request is repeated after these, whatever the status.
  private static let passingCodes: Set = [
    "InternalError", "RequestTimeout", "RequestTimeoutException", "PriorRequestNotComplete", "IncompleteBody",
    "BadDigest", "IDPCommunicationError",
    // Too many requests.
    "SlowDown", "Throttling", "ThrottlingException", "ThrottledException", "RequestThrottled",
    "RequestThrottledException", "TooManyRequestsException", "RequestLimitExceeded", "LimitExceededException",
    "BandwidthLimitExceeded",
    // The next attempt gets new credentials.
    "ExpiredToken", "TokenRefreshRequired",
  ]

  var status: UInt
  var headers: HTTPHeaders
  var body: ByteBuffer

  /// A service may send 200 before its work is done, and then an error as the body. The body of 206 is a part of an object.
  var isFailure: Bool {
    guard 200..<300 ~= status else { return true }
    return status != 206 && ["Error", "ErrorResponse"].contains(XMLText(body).root ?? "")
  }

  var errorCode: String? { isFailure ? XMLText(body)["Code"] : nil }

  /// - Parameters:
  ///   - secret: was in the request, and is left out if the service quotes it.
  ///   - advice: ends the error.
  func successful(hiding secret: String? = nil, advice: String = "") throws(AttemptFailure) -> HTTPAnswer {
    guard isFailure else { return self }
    let said = [errorCode, XMLText(body)["Message"]].compactMap { text in
      text.map { text in (secret.map { text.replacing($0, with: "[hidden]") } ?? text).asQuoted }
    }
    throw AttemptFailure(
      description: (["\(status)"] + said).joined(separator: " ") + advice,
      // As in AWS's own clients, an error behind 200 counts as 500.
      mayPass: status < 300 || Self.passingStatuses.contains(status) || Self.passingCodes.contains(errorCode ?? ""))
  }
}

extension String {
  /// Space for a service's explanation, in a status that is read on one line.
  private static let quotedCharacters = 300

  /// The words of another program, fit for an error of ours: short, and without control characters.
  var asQuoted: String {
    let scalars = unicodeScalars.prefix(Self.quotedCharacters)
    return scalars.map { $0.properties.generalCategory == .control ? " " : String($0) }.joined()
  }
}
