import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf
package import ProgLogAPI

/// Questions for one certain member, whose own address may be out of reach.
extension AdminClient {
  /// A balancer may give a connection to a member that hangs, which would make a sound one seem silent.
  private static let triesOfSeed = 3

  /// Sends calls to a member by way of whichever member takes them.
  struct Addressee: ClientInterceptor {
    var name: String
    /// The address is not the member's own, so only a response that names the member is from it. Release 0.4.0 answers for
    /// itself instead, and `logctl cluster status` and `upgrade` must work with every release.
    var isRelayed: Bool

    func intercept<Input: Sendable, Output: Sendable>(
      request: StreamingClientRequest<Input>, context: ClientContext,
      next: @concurrent (StreamingClientRequest<Input>, ClientContext) async throws -> StreamingClientResponse<Output>
    ) async throws -> StreamingClientResponse<Output> {
      // The check of the cluster is about the node at the other end.
      if context.descriptor == Log_V1_Log.Method.GetServers.descriptor { return try await next(request, context) }
      var request = request
      request.metadata.addString(self.name, forKey: Destination.memberKey)
      let response = try await next(request, context)
      if self.isRelayed, case .success(let contents) = response.accepted,
        !contents.metadata[stringValues: Destination.memberKey].contains(self.name)
      {
        throw RPCError(code: .unimplemented, message: "its release cannot relay calls to \(self.name): upgrade it")
      }
      return response
    }
  }

  /// Asks a member at its own address and, if that fails or takes its time, through the seeds. The question must change nothing.
  ///
  /// - Returns: the first answer.
  /// - Throws: the failure at the member's own address, if there is no answer.
  package func ask<Answer: Sendable>(
    _ member: String, at address: NodeAddress, orThrough seeds: [NodeAddress],
    _ question: @escaping @Sendable (AdminClient, NodeAddress) async throws -> Answer
  ) async throws -> Answer {
    let entries = repeatElement(seeds.filter { $0 != address }, count: Self.triesOfSeed).joined()
    return try await Self.firstAnswer(of: [address] + entries) { entry in
      var client = self
      client.allowsForwarding = false
      client.addressee = Addressee(name: member, isRelayed: entry != address)
      return try await question(client, entry)
    }
  }

  /// Returns the report of a member or, if that cannot be had, of another node of its cluster that has its address.
  package func status(of member: ClusterMember, orThrough seeds: [NodeAddress]) async throws -> NodeReport {
    let address = try NodeAddress(parsing: member.address)
    do {
      return try await self.ask(member.identity.name, at: address, orThrough: seeds) { try await $0.status(of: $1) }
    } catch AdminError.refused(let refusal) where refusal.reason == .unknownMember {
      return try await self.status(of: address)
    }
  }

  /// Passes a client's question on to the member that it is for. Only members may call it.
  package func relay(
    _ request: Proglog_Admin_V1_RelayRequest, to address: NodeAddress
  ) async throws -> Proglog_Admin_V1_RelayResponse {
    try await self.connect(address, changes: false) { connection, options in
      try await connection.unary(
        request: ClientRequest(message: request),
        descriptor: MethodDescriptor(fullyQualifiedService: "proglog.admin.v1.Members", method: "Relay"),
        serializer: ProtobufSerializer(), deserializer: ProtobufDeserializer<Proglog_Admin_V1_RelayResponse>(),
        options: options
      ) { try $0.message }
    }
  }

  /// Asks each address a short delay after the one before it, or as soon as all before it have failed.
  ///
  /// - Throws: the failure of the first address, if none answers.
  static func firstAnswer<Answer: Sendable>(
    of addresses: [NodeAddress], _ question: @escaping @Sendable (NodeAddress) async throws -> Answer
  ) async throws -> Answer {
    let failures = ChangeSignal()
    return try await withThrowingTaskGroup(of: (Int, Result<Answer, AdminError>).self) { group in
      for (number, address) in addresses.enumerated() {
        let start = ContinuousClock.now + ServerQuestion.stagger * number
        group.addTask {
          while case let seen = failures.count, seen < number, .now < start {
            await failures.wait(past: seen, until: start)
            try Task.checkCancellation()
          }
          do { return (number, .success(try await question(address))) } catch let error as AdminError {
            return (number, .failure(error))
          }
        }
      }
      defer { group.cancelAll() }
      var first = AdminError.failed(.closed)
      for try await (number, outcome) in group {
        switch outcome {
        case .success(let answer): return answer
        case .failure(let error):
          if number == 0 { first = error }
          failures.bump()
        }
      }
      throw first
    }
  }
}
