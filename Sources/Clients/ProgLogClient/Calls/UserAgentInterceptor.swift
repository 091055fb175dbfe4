import GRPCCore

/// Names this library in each call. grpc-swift does not, and common firewalls refuse a request without the header.
struct UserAgentInterceptor: ClientInterceptor {
  func intercept<Input: Sendable, Output: Sendable>(
    request: StreamingClientRequest<Input>,
    context: ClientContext,
    next: @concurrent (StreamingClientRequest<Input>, ClientContext) async throws -> StreamingClientResponse<Output>
  ) async throws -> StreamingClientResponse<Output> {
    var request = request
    // Members forward no call with the plain name.
    let name = CallTracker.current?.allowsForwarding == true ? "proglog-swift (forwarding)" : "proglog-swift"
    request.metadata.addString(name, forKey: "user-agent")
    return try await next(request, context)
  }
}
