import LogFormat
import PlantedFaults
import ReplicatedState

/// The history of each partition that has records, and of `log`, in the order of their numbers.
///
/// One is made at a time: all of them together would take several times the memory of the survey.
struct PartitionHistories: Sequence, IteratorProtocol {
  /// Kafka's default for `segment.bytes`.
  private static let kafkaSegmentBytes: UInt64 = 1 << 30

  /// A partition is compacted at each `segment.ms` only up to this size, and only while that writes no more than this again.
  private static let smallPartitionBytes: UInt64 = 1 << 20
  private static let cheapMergeBytes: UInt64 = 32 << 20

  private let survey: LogSurvey
  /// Those that are yet to come, without their runs.
  private var rest: ArraySlice<(key: PartitionNumber, value: PartitionHistory)>
  /// Where the survey's files have the runs of each partition.
  private let merged: RunLocations
  /// For each segment, its first share that was not passed yet.
  private var cursors: [Int]
  /// See ``PartitionHistory/orderBeginnings(segmentStarts:)``.
  private let segmentStarts: [Timestamp]

  init(_ survey: LogSurvey) {
    let topics = survey.state.topics
    let logStart = survey.start(of: .log) ?? Offset(0)
    var all: [PartitionNumber: PartitionHistory] = [.log: PartitionHistory(TopicSettings(), start: logStart)]
    for partition in topics.partitions where partition.startOffset < partition.nextOffset {
      all[partition.number] = topics.topic(of: partition.number).map { topic in
        var settings = topic.settings
        // A mirror follows the starts of its source.
        if survey.state.mirrors.owner(of: topic.id) != nil {
          (settings.retentionMilliseconds, settings.retentionBytes) = (TopicSettings.unlimited, TopicSettings.unlimited)
        }
        let copiedEnd = survey.state.mirrors.partition(partition.number, in: topics)?.promotedEnd ?? Offset(0)
        if partition.startOffset < copiedEnd, let limit = settings.keptBytes {
          // Kafka exceeds the limit by up to a segment, and none of that may be deleted because it was moved.
          let segment = settings.written["segment.bytes"].flatMap { UInt32($0) } ?? 0
          let allowance = Swift.max(UInt64(segment), Self.kafkaSegmentBytes)
          settings.retentionBytes = Swift.min(limit, TopicSettings.unlimited - allowance) + allowance
        }
        return PartitionHistory(settings, start: partition.startOffset, copiedEnd: copiedEnd)
      }
    }
    merged = RunLocations(survey.files.map(\.directory))
    if PlantedMergeFault.deletedTopicStays.isPlanted {
      for number in merged.partitions where all[number] == nil {
        all[number] = PartitionHistory(TopicSettings(), start: Offset(0))
      }
    }
    var starts = survey.segments.map { survey.ages.likelyDate(of: $0.times.lowerBound) }
    for index in starts.indices.dropLast().reversed() { starts[index] = Swift.min(starts[index], starts[index + 1]) }
    segmentStarts = starts
    (self.survey, rest, cursors) = (survey, all.sorted { $0.key < $1.key }[...], survey.segments.map { _ in 0 })
  }

  mutating func next() -> (number: PartitionNumber, history: PartitionHistory)? {
    guard let (number, empty) = rest.popFirst() else { return nil }
    var history = empty
    var runs: [(run: Run, source: PartitionHistory.Source)] = merged[number].map {
      (survey.files[$0.file].directory.run(at: $0.row), .file($0.file))
    }
    for span in survey.spans[number] ?? [] { runs.append((span.run, .span)) }
    for (run, source) in runs.sorted(by: { $0.run.offsets.lowerBound < $1.run.offsets.lowerBound }) {
      let file: LogSurvey.File? = if case .file(let index) = source { survey.files[index] } else { nil }
      history.append(
        run, in: source, datedBy: survey.ages, isSound: file?.isDamaged != true, isStored: file?.isStored ?? true)
    }
    for (index, segment) in survey.segments.enumerated() {
      while cursors[index] < segment.shares.count, segment.shares[cursors[index]].partition <= number {
        let share = segment.shares[cursors[index]]
        cursors[index] += 1
        guard share.partition == number else { continue }
        history.append(segment.run(of: share), in: survey.source(ofSegment: index), datedBy: survey.ages, isSound: true)
      }
    }
    history.orderBeginnings(segmentStarts: segmentStarts)
    history.segmentMilliseconds = segmentTime(of: history)
    return (number, history)
  }

  /// Kafka compacts a segment once `segment.ms` has ended it, and tutorials and tests rely on that. Here all topics share
  /// the segments, and a merge takes them from the front.
  private func segmentTime(of history: PartitionHistory) -> UInt64? {
    guard history.settings.needsKeys, history.bytes <= Self.smallPartitionBytes, let least = survey.leastSegmentTime,
      let time = history.settings.written[TopicSettings.segmentTimeName].flatMap({ UInt64($0) })
    else { return nil }
    var bytes = survey.segments.reduce(0) { $0 + $1.bytes }
    for case .file(let index) in Set(history.runs.map(\.source)) { bytes += survey.files[index].file.bytes }
    return bytes <= Self.cheapMergeBytes ? Swift.max(time, least) : nil
  }
}
