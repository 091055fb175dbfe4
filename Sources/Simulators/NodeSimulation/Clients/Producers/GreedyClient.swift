import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

/// Another team's program that has gone wrong. It opens connections and says nothing, leaves requests unfinished, asks for producer
/// IDs that it never uses, and sends bursts without waiting for answers. The checks are those of the other clients.
final class GreedyClient {
  private static let partition = PartitionKey(topic: "greedy", index: 0)
  private static let name = "greedy"
  private static let maximumIdleConnections = 100
  private static let burst = 12
  private static let timeout = TimeAmount.seconds(2)

  private let context: ClientContext
  private let client: KafkaClient
  private var idle: [any ClientConnection] = []
  private var busy: [BrokerConnection] = []

  init(_ context: ClientContext) {
    self.context = context
    client = KafkaClient(Self.name, context)
  }

  func start() { client.create(Self.partition.topic, settings: [ConfigEntry("retention.ms", 1)], then: misbehave) }

  private func misbehave() {
    guard !context.isFinishing else {
      for connection in idle { connection.close() }
      for connection in busy { connection.close() }
      return client.close()
    }
    switch context.random(in: 0...3) {
    case 0: holdConnections()
    case 1: flood(with: InitProducerIDRequest(), in: KafkaAPI.initProducerID.versions)
    case 2: flood(with: ProduceRequest([TopicRecord(id: 0)], to: Self.partition), in: 3...11)
    default:
      var request = FetchRequest.with { ($0.maximumWaitMilliseconds, $0.minimumBytes) = (1000, .max) }
      request.topics = context.records.partitions.listing { key in .with { $0.index = key.index } }.map(
        FetchRequest.Topic.init)
      flood(with: request, in: 12...12)
    }
    context.world.schedule(in: context.milliseconds(100...500), misbehave)
  }

  private func holdConnections() {
    for _ in 0..<Self.burst where idle.count < Self.maximumIdleConnections {
      let node = context.pick(context.world.bootstrapServers)
      let connection = context.world.connect(to: node, as: nil, receive: { _ in }, closed: {})
      // The length of a request of a megabyte, and nothing of it.
      if context.oneIn(2) { connection.send(ByteBuffer(integer: Int32(1 << 20))) }
      idle.append(connection)
    }
  }

  /// At every node, on a new connection.
  private func flood(with request: some KafkaRequest, in versions: ClosedRange<Int16>) {
    busy.removeAll(where: \.isClosed)
    for node in context.world.bootstrapServers {
      let connection = BrokerConnection(to: node, client: Self.name, user: nil, context)
      busy.append(connection)
      for _ in 0..<Self.burst {
        connection.send(request, in: versions, timeout: Self.timeout) { [context] response in
          if response != nil { context.world.cover("a greedy client is answered") }
        }
      }
    }
  }
}
