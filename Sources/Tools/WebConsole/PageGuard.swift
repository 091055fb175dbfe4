import HTTPServing
import HTTPTypes

/// Keeps the pages of other origins out, even if they know the secret in the address.
struct PageGuard {
  let allowsChanges: Bool

  /// For every call of the page's scripts. A browser would hide the answer from another origin, but the servers would do the work.
  func checkCall(_ request: HTTPRequest) throws(PageError) {
    let site = HTTPField.Name("sec-fetch-site").flatMap { request.headerFields[$0] }
    guard site == nil || site == "same-origin" || site == "none" else {
      throw PageError(.forbidden, "only the console's own page may ask this")
    }
    // A form cannot send this type, and another origin's script only after a preflight, which is never answered.
    guard request.method == .get || request.headerFields[.contentType] == "application/json" else {
      throw PageError(.unsupportedMediaType, "the request needs 'Content-Type: application/json'")
    }
  }

  func checkChange(_ request: HTTPRequest) throws(PageError) {
    guard self.allowsChanges else {
      throw PageError(.forbidden, "this console is read-only: start it with 'logctl console --allow-changes'")
    }
    // Any port, because a tunnel may change it. No other name, because its owner can make it resolve to this machine.
    guard let host = request.authority, RequestHost(host).isLiteral, request.headerFields[.origin] == "http://\(host)"
    else {
      throw PageError(.forbidden, "only the console's own page, opened at 127.0.0.1 or localhost, may make changes")
    }
  }
}
