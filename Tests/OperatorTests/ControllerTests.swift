import CoreMetrics
import KubernetesClient
import Logging
import ServiceLifecycle
import Synchronization
import Testing

@testable import Operator

@Suite struct ControllerTests {
  @Test("informers, queue and workers bring a log up, repair it and end when told to", .timeLimit(.minutes(5)))
  func wholeController() async throws {
    let cluster = InMemoryCluster()
    let servers = InMemoryServers(cluster)
    let controller = controller(cluster, servers, image: "logd:test")
    #expect(controller.unsynced.count == OperatorUnderTest.types.count)
    let group = ServiceGroup(configuration: .init(services: [controller], logger: .silent))
    try await withThrowingTaskGroup { tasks in
      tasks.addTask { try await group.run() }
      cluster.apply(spec: [:])
      try await eventually {
        cluster.condition("Ready").status == "True"
      } meanwhile: {
        cluster.runControllers()
        servers.advance()
      }
      #expect(controller.unsynced == [])
      cluster.remove(.service, "log-0")
      try await eventually {
        cluster.condition("Ready").status == "True" && cluster[.service, "log-0"] != nil
      } meanwhile: {
        cluster.runControllers()
        servers.advance()
      }
      await group.triggerGracefulShutdown()
      try await tasks.waitForAll()
    }
  }

  @Test("the log whose turn has come is looked at at once, and not when all logs are", .timeLimit(.minutes(5)))
  func turns() async throws {
    let cluster = InMemoryCluster()
    let logs = ["a", "b", "c"]
    for log in logs { cluster.apply(spec: [:], name: log) }
    let former = OperatorUnderTest(cluster, defaults: OperatorDefaults(image: "logd:1"))
    #expect(try await former.settle())
    let group = ServiceGroup(
      configuration: .init(services: [controller(cluster, former.servers, image: "logd:2")], logger: .silent))
    try await withThrowingTaskGroup { tasks in
      tasks.addTask { try await group.run() }
      // Logs at rest are looked at once a minute.
      try await eventually {
        logs.allSatisfy { log in
          cluster[.pod, "\(log)-0"]?.spec["containers"]?.array?.first?["image"] == "logd:2"
        }
      } meanwhile: {
        cluster.runControllers()
        former.servers.advance()
      }
      await group.triggerGracefulShutdown()
      try await tasks.waitForAll()
    }
  }

  private func controller(_ cluster: InMemoryCluster, _ servers: InMemoryServers, image: String) -> Controller {
    Controller(
      api: cluster, namespaces: ["default"], defaults: OperatorDefaults(image: image),
      events: EventRecorder(client: cluster, component: "test", instance: "test", logger: .silent),
      members: servers, capabilities: { Capabilities() }, metricsFactory: NOOPMetricsHandler.instance, logger: .silent,
      clock: OperatorClock { OperatorUnderTest.time },
      source: { type, _, selector in InMemoryListWatch(cluster: cluster, type: type, labelSelector: selector) })
  }

  private func eventually(_ condition: () -> Bool, meanwhile act: () -> Void) async throws {
    while !condition() {
      act()
      try await Task.sleep(for: .milliseconds(2))
    }
  }
}

/// Feeds an informer from memory.
struct InMemoryListWatch: ListWatch {
  let cluster: InMemoryCluster
  let type: ResourceType
  let labelSelector: String?

  func list() async throws(KubernetesError) -> ObjectList {
    try await cluster.list(type, namespace: nil, labelSelector: labelSelector)
  }

  /// Starts a watch that first delivers the objects changed since the list, if they still exist.
  func watch(from resourceVersion: String) async throws(KubernetesError) -> Events {
    let (stream, continuation) = AsyncStream.makeStream(of: WatchEvent.self)
    cluster.state.withLock { state in
      for object in state.all(type, labelSelector)
      where (Int64(object.resourceVersion) ?? 0) > (Int64(resourceVersion) ?? 0) {
        continuation.yield(.modified(object))
      }
      state.watchers.append((type, labelSelector, continuation))
    }
    return Events(stream: stream)
  }

  struct Events: AsyncSequence {
    let stream: AsyncStream<WatchEvent>

    func makeAsyncIterator() -> Iterator { Iterator(iterator: stream.makeAsyncIterator()) }

    struct Iterator: AsyncIteratorProtocol {
      var iterator: AsyncStream<WatchEvent>.Iterator

      mutating func next() async throws(KubernetesError) -> WatchEvent? {
        await iterator.next(isolation: #isolation)
      }

      mutating func next(isolation actor: isolated (any Actor)?) async throws(KubernetesError) -> WatchEvent? {
        await iterator.next(isolation: actor)
      }
    }
  }
}
