extension Collection where Self: Sendable, Element: Sendable {
  /// Like `map`, with up to `width` calls at a time. The first error cancels the others.
  func map<Result: Sendable>(
    width: Int, _ transform: @escaping @Sendable (Element) async throws -> Result
  ) async throws -> [Result] {
    try await withThrowingTaskGroup(of: (Int, Result).self) { tasks in
      var results: [(place: Int, value: Result)] = []
      for (place, element) in enumerated() {
        if place >= width, let done = try await tasks.next() { results.append(done) }
        tasks.addTask { (place, try await transform(element)) }
      }
      while let done = try await tasks.next() { results.append(done) }
      return results.sorted { $0.place < $1.place }.map(\.value)
    }
  }
}
