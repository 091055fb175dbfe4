import Broker
import KafkaProtocol
import NIOCore
import ReplicaInterface

/// Requests that only read share their rounds to a quorum: see ``SharedConfirmation``.
extension KafkaHandlers {
  /// Goes on once this node has all that was acknowledged before the request arrived, or with why it has not.
  func confirmEnd(for call: KafkaCall, _ next: @escaping (BrokerError?) -> Void) {
    let term = broker.leaderStatus.term
    if call.session.confirmation.coversRequest(in: term), broker.catalog.table != nil {
      call.review = nil
      // Thousands of requests may follow, and other clients need their turns.
      return call.later { next(nil) }
    }
    let question = call.session.confirmation.ask(in: term)
    broker.catalog.confirmEnd { unconfirmed in
      call.session.confirmation.answer(question, isConfirmed: unconfirmed == nil)
      if unconfirmed == nil { call.review = nil }
      if case .unconfirmed(.behind)? = unconfirmed { call.session.lastCatchUpFailure = self.environment.now }
      next(unconfirmed)
    }
  }

  /// Does the same for a request that reads groups.
  func readGroups(for call: KafkaCall, _ next: @escaping (GroupAdmin) -> Void) {
    guard broker.termAsLeader != nil else { return broker.groups.administer(for: call.caller, next) }
    confirmEnd(for: call) { self.broker.groups.administer(for: call.caller, isConfirmed: $0 == nil, next) }
  }
}

extension KafkaHandlers: RefusalReview.Reviewer {
  /// Call it before the request is judged.
  func makeReview(_ api: KafkaAPI, _ body: ByteBuffer) -> RefusalReview {
    RefusalReview(reviewer: self, api: api, mark: broker.confirmation.mark, body: api.isRepeatable ? body : nil)
  }

  func hold(_ answer: KafkaCall.Answer, of call: KafkaCall, for review: RefusalReview) {
    call.isUnderReview = true
    broker.confirmation.review(refusalSince: review.mark, for: call.caller) { [self] doubt in
      call.isUnderReview = false
      guard !call.isEnded else { return }
      guard let doubt else { return call.finish(answer) }
      if case .unconfirmed(.outdated) = doubt, let body = review.body {
        return dispatchOrClose(review.api, call, body, isConfirmed: true)
      }
      // Other parts of the request may have been done, and only a closed connection leaves that open.
      report("\(review.api.name) must be sent again: \(doubt)", "no_quorum", call.address)
      call.finish(.init(closes: true))
    }
  }
}

extension KafkaAPI {
  /// Whether serving the request twice does the same as serving it once. An abort fences its producer's epoch, so a
  /// second one cannot end a later transaction.
  fileprivate var isRepeatable: Bool {
    switch RequestTable[self].route {
    case .afterElection, .afterElectionOrError: true
    default: self == .describeProducers || self == .writeTxnMarkers
    }
  }

  /// This is false for the requests that clients send in long runs and that change nothing which a confirmation would show.
  /// Metadata confirms the topics that it creates by itself.
  var mayWrite: Bool {
    switch self {
    case .listOffsets, .offsetForLeaderEpoch, .metadata, .fetch, .offsetFetch, .describeGroups, .consumerGroupDescribe,
      .describeConfigs, .describeTopicPartitions, .findCoordinator, .heartbeat:
      false
    default: true
    }
  }
}
