import SimulatorCore
import Testing

@Suite struct SeedSupplyTests {
  @Test func `A number of seeds is handed out once, and shared among the workers`() {
    let supply = SeedSupply(first: 10, count: 7, duration: nil)
    let batches = (0..<4).compactMap { _ in supply.nextBatch(atMost: 250, workers: 2) }
    let expected: [Range<UInt64>] = [10..<13, 13..<16, 16..<17]
    #expect(batches == expected)
  }

  @Test(arguments: [10, 5000])
  func `A timed campaign ends within one seed of its time`(millisecondsPerSeed: Int) {
    let start = ContinuousClock.now
    let pace = Duration.milliseconds(millisecondsPerSeed)
    let limit = Duration.seconds(180)
    let supply = SeedSupply(first: 0, count: nil, duration: limit, start: start)
    var busyUntil: [Duration] = [.zero, .zero]
    while let batch = supply.nextBatch(atMost: 250, workers: 2, now: start + busyUntil[0]) {
      busyUntil[0] += pace * batch.count
      busyUntil.sort()
    }
    #expect(busyUntil[0] >= limit)
    #expect(busyUntil[1] <= limit + pace)
  }
}
