import Broker
import Logging
import ServiceLifecycle

/// Watches topics, groups and queues while the node runs, and answers scrapes with their series.
struct UsageMetricsService: Service {
  let monitor: UsageMonitor
  let scrapes: UsageScrapes
  /// The maximum number of series.
  let limit: Int
  let logger: Logger

  func run() async throws {
    await cancelWhenGracefulShutdown {
      await withDiscardingTaskGroup { tasks in
        tasks.addTask { await answerScrapes() }
        tasks.addTask { await repeatedly(monitor.observe) }
        // By itself, because a new leader may have thousands of partitions to read.
        tasks.addTask { await repeatedly(monitor.readMissingRecords) }
      }
    }
  }

  private func repeatedly(_ work: () async throws -> Void) async {
    while (try? await Task.sleep(for: monitor.pause)) != nil {  // A period of sampling.
      // It throws only when the node stops.
      try? await work()
    }
  }

  private func answerScrapes() async {
    var wasComplete = true
    await scrapes.serve {
      guard let report = try? await monitor.report() else { return [] }
      let series = UsageSeries(report, limit: limit)
      let isComplete = series.omittedTopics + series.omittedGroups + series.omittedQueues == 0
      if wasComplete, !isComplete {
        logger.warning(
          "metrics leave out some topics or groups",
          metadata: [
            "topics": "\(series.omittedTopics)", "groups": "\(series.omittedGroups)",
            "queues": "\(series.omittedQueues)",
            "what_to_do": "raise \(SettingKey.maximumMetricSeries.rawValue), which is \(limit), or delete unused ones",
          ])
      }
      wasComplete = isComplete
      return series.families
    }
  }
}
