/// Matches a ``PatternTerm`` from many positions of a text at once, so that it never backtracks.
struct PatternSearch {
  private let text: [Unicode.Scalar]
  private var steps: Steps
  /// The positions at which each look-around finds its term. One pass against its direction finds them all.
  private var sightings: [Int: Set<Int>] = [:]

  static func finds(_ term: PatternTerm, in text: String, steps: inout Steps) throws -> Bool {
    var search = PatternSearch(text: Array(text.unicodeScalars), steps: steps)
    defer { steps = search.steps }
    return try !search.ends(of: term, from: search.everywhere, isForward: true).isEmpty
  }

  private var everywhere: [Int] { Array(0...text.count) }

  /// A position is a gap between characters, and no list has one twice.
  private mutating func ends(of term: PatternTerm, from starts: [Int], isForward: Bool) throws -> [Int] {
    try steps.spend(1 + starts.count)
    switch term {
    case .literal(let scalar): return advance(starts, isForward: isForward) { $0 == scalar }
    case .member(let program): return advance(starts, isForward: isForward, over: program.matches)
    case .start: return starts.filter { $0 == 0 }
    case .end: return starts.filter { $0 == text.count }
    case .wordBoundary(let isExpected): return starts.filter { (isWord(at: $0 - 1) != isWord(at: $0)) == isExpected }
    case .lookAround(let inner, let number, let isAhead, let isExpected):
      let found = try sightings[number] ?? Set(ends(of: inner, from: everywhere, isForward: !isAhead))
      sightings[number] = found
      return starts.filter { found.contains($0) == isExpected }
    case .sequence(let terms): return try ends(ofAll: terms, from: starts, isForward: isForward)
    case .choice(let terms): return try ends(ofAny: terms, from: starts, isForward: isForward)
    case .repetition(let inner, let counts): return try ends(of: inner, counts, from: starts, isForward: isForward)
    }
  }

  private mutating func ends(ofAll terms: [PatternTerm], from starts: [Int], isForward: Bool) throws -> [Int] {
    var positions = starts
    for index in terms.indices {
      if positions.isEmpty { break }
      positions = try ends(
        of: terms[isForward ? index : terms.count - 1 - index], from: positions, isForward: isForward)
    }
    return positions
  }

  private mutating func ends(ofAny terms: [PatternTerm], from starts: [Int], isForward: Bool) throws -> [Int] {
    var found = Set<Int>()
    for term in terms { found.formUnion(try ends(of: term, from: starts, isForward: isForward)) }
    return Array(found)
  }

  private mutating func ends(
    of term: PatternTerm, _ counts: ClosedRange<Int>, from starts: [Int], isForward: Bool
  ) throws -> [Int] {
    var positions = starts
    var found = Set<Int>()
    // Beyond the text's length, further rounds can only match nothing, and so change nothing.
    let minimum = min(counts.lowerBound, text.count + 1)
    for count in 0...counts.upperBound {
      // A position that was reached in fewer rounds leads to all that it could lead to now.
      if count >= minimum { positions = positions.filter { found.insert($0).inserted } }
      if positions.isEmpty || count == counts.upperBound { break }
      positions = try ends(of: term, from: positions, isForward: isForward)
    }
    return Array(found)
  }

  private func advance(_ starts: [Int], isForward: Bool, over fits: (Unicode.Scalar) -> Bool) -> [Int] {
    starts.compactMap { start in
      let index = isForward ? start : start - 1
      return text.indices.contains(index) && fits(text[index]) ? (isForward ? start + 1 : index) : nil
    }
  }

  private func isWord(at index: Int) -> Bool {
    text.indices.contains(index) && text[index].isASCII && text[index].properties.isIDContinue
  }
}
