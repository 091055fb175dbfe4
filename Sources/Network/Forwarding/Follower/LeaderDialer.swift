import Basics
package import NIOCore

/// Opens connections to the ``ForwardingServer`` of another member.
package protocol LeaderDialer: Sendable {
  /// - Parameter address: the host and port of the member's gRPC API.
  /// - Returns: a channel of `loop`, with TLS if the members use it.
  func dial(_ address: String, on loop: any EventLoop) -> EventLoopFuture<any Channel>
}

/// One attempt to connect to the leader of a term.
struct LeaderHandshake: Sendable {
  enum Failure: Error {
    /// Another attempt may succeed, with this leader or the next.
    case unavailable(String)
    case refused(String)
  }

  typealias Outcome = Result<FrameHandler, Failure>

  let leader: String
  let address: String
  var greeting: ForwardingFrame.Greeting
  let timeout: TimeAmount

  /// Call it on `loop`. `completion` runs there, once, and must set the handler's callbacks.
  func run(
    with dialer: any LeaderDialer, on loop: any EventLoop, completion: @escaping (Outcome) -> Void
  ) {
    dialer.dial(address, on: loop).assumeIsolated().whenComplete { dialed in
      do { greet(over: try FrameHandler(addedTo: dialed.get()), completion) } catch {
        completion(.failure(.unavailable("\(error)")))
      }
    }
  }

  private func greet(over connection: FrameHandler, _ completion: @escaping (Outcome) -> Void) {
    let timer = connection.channel.eventLoop.startTimer(in: timeout) {
      connection.close(Failure.unavailable("it did not answer the greeting"))
    }
    connection.onClose = { error in
      timer.cancel()
      let cause = error.map { " (\($0))" } ?? ""
      completion(
        .failure(
          error as? Failure
            ?? .refused("it closed the connection, perhaps because it has stopped\(cause)")))
    }
    connection.onFrame = { frame in
      switch frame {
      case .welcome(.accepted), .welcome(.loginFollows):
        timer.cancel()
        connection.onClose = nil
        completion(.success(connection))
      case .welcome(.notLeader): throw Failure.unavailable("it no longer leads")
      case .welcome(.noListener): throw Failure.refused("it has no such listener, or one with other security")
      default: throw Failure.refused("it does not know this node as a member")
      }
    }
    connection.send(.greeting(greeting))
  }
}
