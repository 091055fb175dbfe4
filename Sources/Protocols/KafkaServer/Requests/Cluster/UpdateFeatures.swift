import Algorithms
import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  /// The levels are fixed. So this request changes nothing, any member can answer, and a dry run gets the same answer.
  func updateFeatures(_ request: UpdateFeaturesRequest, _ call: KafkaCall) {
    var response = UpdateFeaturesRequest.Response()
    do throws(BrokerError) {
      try broker.gate.permit(.administerCluster, to: call.caller)
      if let refusal = request.updates.lazy.compactMap(\.refusal).first {
        response.refuse(refusal)
      } else {
        response.results = request.updates.uniqued(on: \.feature).map { update in .with { $0.feature = update.feature }
        }
      }
    } catch { response.refuse(KafkaFailure(ofAccess: error)) }
    call.answer(UpdateFeaturesRequest.self, response)
  }
}

extension UpdateFeaturesRequest.Update {
  /// nil: the feature has this level already. One that ApiVersions does not list has level 0.
  var refusal: KafkaFailure? {
    let features = ApiVersionsRequest.Feature.all
    let present = features.first { $0.name == feature }?.level ?? 0
    let reason: String
    if !Self.kinds.contains(kind) {
      reason = "the upgrade type is \(kind); use \(Self.kinds.lowerBound) to \(Self.kinds.upperBound)"
    } else if level < 0 {
      reason = "a level is 0 or more"
    } else if level < present {
      reason = "its level \(present) follows from the cluster's version, which cannot be lowered"
    } else if level > present {
      let levels = features.map { "\($0.name)=\($0.level)" }.joined(separator: ", ")
      reason = "this release of ProgLog has only \(levels), and the cluster uses these already"
    } else {
      return nil
    }
    return KafkaFailure(.invalidUpdateVersion, "cannot set \(feature.prefix(100)) to \(level): \(reason)")
  }
}
