import Basics
import Glibc
import KafkaProtocol
import NIOCore
import NIOPosix
import NIOSSL

/// The permission that an ACL must grant for a request.
enum KafkaRight {
  case topic(String, operation: String)
  case group(String)
  case cluster(operation: String)

  fileprivate var arguments: String {
    switch self {
    case .topic(let name, let operation): "--operation \(operation) --topic \(name.shellWord)"
    case .group(let name): "--operation Describe --group \(name.shellWord)"
    case .cluster(let operation): "--operation \(operation) --cluster"
    }
  }
}

extension KafkaClientError {
  /// A broker has answered with an error.
  init(
    _ code: KafkaErrorCode, from broker: BrokerAddress, _ subject: String, needs right: KafkaRight?,
    settings: KafkaClientSettings
  ) {
    var (isTransient, remedy) = (false, "see the broker's log")
    switch code {
    case .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed:
      let needed = right ?? .cluster(operation: "Describe")
      remedy =
        "grant the right with `kafka-acls.sh --bootstrap-server \(broker.address.description.shellWord) --command-config admin.properties "
        + "--add --allow-principal \(settings.principal.shellWord) \(needed.arguments)`"
    case .unknownTopicOrPartition, .unknownTopicID, .inconsistentTopicID:
      (isTransient, remedy) = (true, "the topic was deleted, or the broker has not heard of it yet")
    case .leaderNotAvailable, .notLeaderOrFollower, .replicaNotAvailable, .brokerNotAvailable, .fencedLeaderEpoch,
      .unknownLeaderEpoch, .offsetNotAvailable, .coordinatorLoading, .coordinatorNotAvailable, .notCoordinator:
      (isTransient, remedy) = (true, "its leader is changing; try again")
    case .unstableOffsetCommit: (isTransient, remedy) = (true, "a transaction is open; try again")
    case .offsetOutOfRange: remedy = "the partition does not have that offset, or no longer"
    case .unknownServerError, .requestTimedOut, .networkException, .storageError, .listenerNotFound,
      .fetchSessionNotFound:
      (isTransient, remedy) = (true, "try again, and see the broker's log if it lasts")
    default: break
    }
    self.init(
      code: code, isTransient: isTransient, "\(broker) refused \(subject) (error \(code.rawValue), \(code)): \(remedy)")
  }

  init(unreachable broker: BrokerAddress, _ error: any Error) {
    var cause = Self.cause(of: error)
    if let error = error as? NIOConnectionError {
      cause = error.connectionErrors.first.map { Self.cause(of: $0.error) } ?? "the host name is unknown"
    } else if case ChannelError.connectTimeout = error {
      cause = "no answer in time"
    }
    let remedy =
      broker.id == nil
      ? "check the address, and that the broker runs"
      : "the cluster advertises this address; if the broker runs, make the address reachable from here, or correct its advertised.listeners"
    self.init(isTransient: true, "cannot connect to \(broker) (\(cause)): \(remedy)")
  }

  private static func cause(of error: any Error) -> String {
    (error as? IOError).map { String(cString: strerror($0.errnoCode)).lowercased() } ?? "\(error)"
  }

  /// - Parameter isProven: whether the cluster has answered these settings before. Else a closed connection is how Kafka refuses them.
  init(
    unanswered api: KafkaAPI, by broker: BrokerAddress, _ error: any Error, settings: KafkaClientSettings,
    isProven: Bool
  ) {
    let (isFirst, usesTLS) = (api == .apiVersions, settings.tls != nil)
    let sasl = settings.login == nil ? "" : "SASL_"
    let otherProtocol =
      usesTLS
      ? "if the port has no TLS, set security.protocol=\(sasl)PLAINTEXT"
      : "if the port has TLS, set security.protocol=\(sasl)SSL"
    let clientCertificate = "set ssl.keystore.location to a key and a certificate that the broker trusts"
    // BoringSSL's reasons reach Swift only as text.
    let reason = "\(error)"
    func has(_ words: String...) -> Bool { words.contains { reason.firstRange(of: $0) != nil } }
    var (isTransient, text) = (false, "")
    switch error {
    case ExchangeFailure.silent(let timeout):
      isTransient = true
      text =
        "left \(api.name) unanswered for \(timeout): check the broker and the network, or raise request.timeout.ms"
      if isFirst, !isProven { text += "; \(otherProtocol)" }
    case ExchangeFailure.cut:
      (isTransient, text) = (true, "closed the connection in the middle of its answer to \(api.name): try again")
    // An alert of TLS begins with 21 and version 3.
    case ExchangeFailure.length(let length, _) where isFirst && !usesTLS && length >> 16 == 0x1503:
      text = "speaks TLS: set security.protocol=\(sasl)SSL"
    case ExchangeFailure.length where isFirst, ExchangeFailure.unasked where isFirst, is MalformedFields where isFirst:
      text = "does not speak Kafka's protocol: name the port of a Kafka listener"
    case ExchangeFailure.length(let length, let limit):
      text =
        "answered \(api.name) with \(length) bytes, more than the \(limit) that are accepted: look for a batch of that size, or a proxy that damages answers"
    case ExchangeFailure.unasked:
      (isTransient, text) = (
        true, "sent something else than the answer to \(api.name): if it lasts, check any proxy on the way"
      )
    case is MalformedFields:
      text = "sent an answer to \(api.name) that cannot be read (\(error)): report this, with the broker's version"
    case let error as NIOSSLExtraError where error == .failedToValidateHostname:
      text =
        "has a certificate that is not for \(broker.address.host): use a name that it has, or skip the check with an empty ssl.endpoint.identification.algorithm="
    case _ where has("CERTIFICATE_VERIFY_FAILED"):
      text =
        "has a certificate that has expired, or whose authority is not trusted: name its authority's certificate in ssl.truststore.location or ssl.ca.location"
    case _ where has("ALERT_BAD_CERTIFICATE", "ALERT_CERTIFICATE", "CERTIFICATE_REQUIRED", "ALERT_UNKNOWN_CA"):
      text = "wants a client certificate, or refused this one: \(clientCertificate)"
    case _ where has("WRONG_VERSION_NUMBER"):
      text = "does not speak TLS: set security.protocol=\(sasl)PLAINTEXT, or name its TLS port"
    case _ where has("_ALERT_") && !isProven:
      text =
        "refused TLS (\(error)): it must allow TLS 1.2 or 1.3; if it wants a client certificate, \(clientCertificate)"
    case _ where isFirst && !isProven:
      text = "closed the connection at once: \(otherProtocol)"
      if usesTLS { text += "; if it wants a client certificate, \(clientCertificate)" }
    case _ where settings.login == nil && !isProven:
      text =
        "closed the connection at the first request: if the port wants a login, set security.protocol=SASL_\(usesTLS ? "SSL" : "PLAINTEXT"), sasl.mechanism and sasl.jaas.config"
    default:
      (isTransient, text) = (
        true, "closed the connection before it answered \(api.name): try again, and see the broker's log if it lasts"
      )
    }
    self.init(isTransient: isTransient, "\(broker) \(text)")
  }
}
