import ProgLogClient
import Testing

/// Expects a call to run out of time and to name `cause` in what it waited for, which is returned.
///
/// On a busy machine the time may be over before the client has found the cause, so the call is repeated with more time. Any other
/// error is thrown at once.
@discardableResult
func expectTimeout(
  mentioning cause: String, sourceLocation: SourceLocation = #_sourceLocation,
  _ call: (_ timeout: Duration) async throws -> Void
) async throws -> String {
  var wait = ""
  for seconds in [3, 10, 40] where !wait.contains(cause) {
    do {
      try await call(.seconds(seconds))
      Issue.record("the call succeeded", sourceLocation: sourceLocation)
      return wait
    } catch ProgLogError.deadlineExceeded(let waitingFor, _) {
      wait = waitingFor
    }
  }
  #expect(wait.contains(cause), sourceLocation: sourceLocation)
  return wait
}
