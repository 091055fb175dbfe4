import Synchronization

/// Lets schemas share compiled patterns by their text, on any thread.
package final class PatternPool: Sendable {
  private let state = Mutex<(programs: [JSONName: RE2Program], bytes: Int)>(([:], 0))

  package init() {}

  /// About the memory of all its patterns.
  package var bytes: Int { state.withLock { $0.bytes } }

  /// Drops the patterns that no schema holds.
  package func trim() {
    state.withLock { state in
      var unused: [JSONName] = []
      var index = state.programs.startIndex
      while index != state.programs.endIndex {
        if isKnownUniquelyReferenced(&state.programs.values[index]) { unused.append(state.programs.keys[index]) }
        index = state.programs.index(after: index)
      }
      for name in unused { state.bytes -= state.programs.removeValue(forKey: name)?.heapBytes ?? 0 }
    }
  }

  /// - Returns: nil if RE2 refuses the text.
  func program(_ text: String) -> RE2Program? {
    let name = JSONName(text)
    if let known = state.withLock({ $0.programs[name] }) { return known }
    guard let made = RE2Program(text) else { return nil }
    return state.withLock { state in
      if let known = state.programs[name] { return known }
      state.programs[name] = made
      state.bytes += made.heapBytes
      return made
    }
  }
}
