import HTTPTypes
package import Hummingbird

/// Refuses requests for a public name that the server does not know as its own. Every port without TLS needs this.
///
/// The owner of a web page can make its name resolve to any server (DNS rebinding), and the browser then lets the page read the
/// answers. Such a request has no `Origin`, so only its `Host` gives it away. With TLS, the browser refuses the certificate.
package struct HostCheck<Next: HTTPResponder>: HTTPResponder {
  /// Returns the answer to a request for a public name, or nil if the name is the server's own.
  package typealias Refusal = @Sendable (RequestHost) -> Response?

  private let next: Next
  private let onlyBrowsers: Bool
  private let refusal: Refusal

  /// - Parameter onlyBrowsers: lets monitoring use any name. Browsers are told by `Accept-Language`, which they always send, and
  ///   which a page can change but not remove.
  package init(_ next: Next, onlyBrowsers: Bool = false, refusal: @escaping Refusal) {
    self.next = next
    self.onlyBrowsers = onlyBrowsers
    self.refusal = refusal
  }

  @concurrent package func respond(to request: Request, context: Next.Context) async throws -> Response {
    let host = RequestHost(request.head.authority ?? "")
    if !onlyBrowsers || request.headers.contains(.acceptLanguage), host.isPublicName, let response = refusal(host) {
      return request.method == .head ? response.createHeadResponse() : response
    }
    return try await next.respond(to: request, context: context)
  }
}
