import Broker
import KafkaProtocol
import ReplicatedState

/// Helpers shared by the requests about ACLs, users and quotas.
extension KafkaHandlers {
  /// Why the caller does not have a right to the cluster; nil: it has.
  func refusal(of right: Right, _ call: KafkaCall) -> KafkaFailure? {
    do throws(BrokerError) { try broker.gate.permit(right, to: call.caller) } catch {
      return KafkaFailure(ofAccess: error)
    }
    return nil
  }

  /// Answers with what `fill` makes of the table, or with why the caller does not see it.
  ///
  /// - Parameter named: how many rows the request itself has.
  func readAccess<Request: KafkaRequest>(
    _ part: AccessAdmin.Part, _ request: Request, _ call: KafkaCall, named: Int = 0,
    fill: @escaping @Sendable (AccessTable, inout Request.Response) throws(KafkaFailure) -> Void
  ) where Request.Response: ExplainedResult {
    broker.accessAdmin.read(part, for: call.caller) { [self] result in
      guard !call.isEnded else { return }
      // Administrators' clients retry after a closed connection, and after none of these requests' errors.
      if case .failure(.unconfirmed) = result { return sendAway(call) }
      call.answer(Request.self, rows: (try? result.get()).map { $0.rows + named } ?? 0) {
        var response = Request.Response()
        do throws(KafkaFailure) { try fill(try result.mapError { KafkaFailure(ofAccess: $0) }.get(), &response) } catch
        {
          response.refuse(error)
        }
        return response
      }
    }
  }
}

extension ExplainedResult {
  /// - Parameters:
  ///   - outcome: of the whole request.
  ///   - part: as this part of it was decoded.
  mutating func refuse(ifFailed outcome: Result<some Any, BrokerError>, or part: Result<some Any, KafkaFailure>) {
    if case .failure(let error) = outcome {
      refuse(KafkaFailure(ofAccess: error))
    } else if case .failure(let failure) = part {
      refuse(failure)
    }
  }
}
