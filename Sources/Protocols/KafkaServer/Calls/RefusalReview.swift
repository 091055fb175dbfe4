import Broker
import KafkaProtocol
import NIOCore

/// The state for applying the rule of ``Confirmation`` to a response that says "not found" or "denied" in any of its parts.
struct RefusalReview {
  protocol Reviewer: AnyObject {
    func hold(_ answer: KafkaCall.Answer, of call: KafkaCall, for review: RefusalReview)
  }

  let reviewer: any Reviewer
  let api: KafkaAPI
  let mark: Confirmation.Mark
  /// The request, if serving it a second time does no harm.
  let body: ByteBuffer?
}
