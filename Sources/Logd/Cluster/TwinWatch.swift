import Peers
import ServiceLifecycle

/// Ends a node that runs from a copy of another's directory: both would vote as one member.
struct TwinWatch: Service {
  private let findings: AsyncStream<CopiedDirectory>
  private let continuation: AsyncStream<CopiedDirectory>.Continuation

  init() { (findings, continuation) = AsyncStream.makeStream() }

  func found(_ twin: CopiedDirectory) { continuation.yield(twin) }

  func run() async throws {
    let twin = await cancelWhenGracefulShutdown { await findings.first { _ in true } }
    if let twin { throw twin }
    // As asked; a service that returns before ends its group.
    try? await gracefulShutdown()
  }
}
