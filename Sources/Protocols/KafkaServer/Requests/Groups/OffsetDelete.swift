import Broker
import KafkaProtocol
import LogFormat

extension KafkaHandlers {
  func deleteOffsets(_ request: OffsetDeleteRequest, _ call: KafkaCall) {
    func refuse(_ error: KafkaErrorCode) { call.answer(OffsetDeleteRequest.self, .with { $0.error = error }) }
    withGroup(request.group, right: .deleteGroup, call, orElse: refuse) { group in
      do throws(BrokerError) {
        try group.deleteOffsets(in: request.topics.partitionNames) { errors in
          var response = OffsetDeleteRequest.Response()
          response.error = KafkaErrorCode(ofCoordinator: errors.shared)
          response.topics = request.topics.outcomes(\.value, errors)
          call.answer(OffsetDeleteRequest.self, response)
        }
      } catch { refuse(KafkaErrorCode(ofCoordinator: error)) }
    }
  }
}
