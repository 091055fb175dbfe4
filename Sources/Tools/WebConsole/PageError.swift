import Basics
import HTTPTypes
import ProgLogClient

/// Why the page does not get what it asked for.
struct PageError: Error, CustomStringConvertible {
  let status: HTTPResponse.Status
  /// For people.
  let message: String

  init(_ status: HTTPResponse.Status, _ message: String) {
    (self.status, self.message) = (status, message)
  }

  init(_ error: any Error, host: any ConsoleHost) {
    switch error {
    case let error as PageError: self = error
    case is DecodingError, is CheckedJSON.NumberTooLong: self.init(.badRequest, "the request is malformed: \(error)")
    case ProgLogError.server(let error), AdminError.failed(.server(let error)):
      self.init(code: error.code, error.message)
    case AdminError.refused(let refusal): self.init(code: refusal.code, refusal.message)
    default: self.init(.badGateway, host.text(of: error))
    }
  }

  /// - Parameter code: gRPC's name of a server's refusal.
  private init(code: String, _ message: String) {
    switch code {
    case "PERMISSION_DENIED": self.init(.forbidden, message)
    case "NOT_FOUND": self.init(.notFound, message)
    case "INVALID_ARGUMENT", "OUT_OF_RANGE": self.init(.badRequest, message)
    case "ALREADY_EXISTS", "FAILED_PRECONDITION": self.init(.conflict, message)
    default: self.init(.badGateway, message)
    }
  }

  var description: String { self.message }

  /// The access rules do not let the caller.
  var isDenial: Bool { self.status == .forbidden }
}
