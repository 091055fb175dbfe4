import GRPCCore

extension ProgLogError {
  /// Runs a call that servers know since there are topics, and says so in words when one does not know it.
  static func explainingMissingTopics<Result>(_ call: () async throws -> Result) async throws -> Result {
    do {
      return try await call()
    } catch let error as RPCError where error.code == .unimplemented {
      throw ProgLogError.server(
        ServerError(
          code: self.name(of: error.code),
          message: "its release has no topics yet: upgrade all servers, then run 'logctl cluster upgrade'",
          reason: LogReason.topicsUnsupported.rawValue, metadata: [:]))
    }
  }
}
