/// So many at a time; the others wait in the order in which they came.
actor Turn {
  private var places: Int
  private var waiting: [CheckedContinuation<Void, Never>] = []

  init(places: Int = 1) { self.places = places }

  /// - Parameter goesFirst: whether the caller passes those that wait already.
  @discardableResult
  nonisolated func whileMine<Result>(goesFirst: Bool = false, _ body: () async throws -> Result) async throws -> Result
  {
    await take(goesFirst: goesFirst)
    do {
      let result = try await body()
      await give()
      return result
    } catch {
      await give()
      throw error
    }
  }

  private func take(goesFirst: Bool) async {
    guard places == 0 else {
      places -= 1
      return
    }
    await withCheckedContinuation { waiting.insert($0, at: goesFirst ? 0 : waiting.count) }
  }

  private func give() {
    if waiting.isEmpty { places += 1 } else { waiting.removeFirst().resume() }
  }
}
