extension Collection where Self: Sendable, Element: Sendable {
  /// Like `map`, with up to `width` calls at a time. The first error cancels the others.
  package func map<Result: Sendable>(
    width: Int, _ transform: @escaping @Sendable (Element) async throws -> Result
  ) async throws -> [Result] {
    try await withThrowingTaskGroup(of: (Int, Result).self) { tasks in
      var results: [(number: Int, value: Result)] = []
      for (number, element) in enumerated() {
        if number >= width, let done = try await tasks.next() { results.append(done) }
        tasks.addTask { (number, try await transform(element)) }
      }
      while let done = try await tasks.next() { results.append(done) }
      return results.sorted { $0.number < $1.number }.map(\.value)
    }
  }
}
