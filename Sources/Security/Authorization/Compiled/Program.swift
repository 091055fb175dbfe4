/// A condition as steps. Each makes one test and goes on where its outcome leads, so that nothing is tested that cannot
/// change the outcome of the whole, and no tree is walked.
struct Program: Sendable {
  /// Where a value comes from.
  enum Source: Sendable, Equatable {
    case request(RequestField)
    case policy(Int)
    case constant(Symbol)
  }

  /// Where a pattern comes from.
  enum PatternSource: Sendable {
    /// By its number.
    case fixed(Int)
    /// The line's own, by its place among the patterns of a line.
    case policy(Int)
  }

  enum Check: Sendable {
    case equal(Source, Source)
    case different(Source, Source)
    case member(Source, of: [Source])
    case role(Source, Source)
    case pattern(Source, PatternSource)
  }

  struct Step: Sendable {
    let check: Check
    let onTrue: Int
    let onFalse: Int
  }

  /// Instead of a step's number: the outcome.
  static let holds = -1
  static let fails = -2

  private(set) var steps: [Step] = []
  private(set) var start = Self.holds

  /// The program of all conditions together.
  ///
  /// - Parameter checks: of each test, by its number.
  init(_ conditions: [Condition], checks: [Check]) {
    start = add(.all(conditions), checks, onTrue: Self.holds, onFalse: Self.fails)
  }

  /// Adds the steps back to front, for each has to know where to go on. Returns where the condition begins.
  private mutating func add(_ condition: Condition, _ checks: [Check], onTrue: Int, onFalse: Int) -> Int {
    switch condition {
    case .test(let number):
      steps.append(Step(check: checks[number], onTrue: onTrue, onFalse: onFalse))
      return steps.count - 1
    case .not(let condition):
      return add(condition, checks, onTrue: onFalse, onFalse: onTrue)
    case .all(let conditions):
      return conditions.reversed().reduce(onTrue) { add($1, checks, onTrue: $0, onFalse: onFalse) }
    case .any(let conditions):
      return conditions.reversed().reduce(onFalse) { add($1, checks, onTrue: onTrue, onFalse: $0) }
    }
  }
}

/// Turns the tests of a matcher into checks, and counts which patterns a policy line needs.
struct CheckCompiler {
  /// A check whose literal pattern is not compiled yet: that comes after the lines' own.
  enum Draft {
    case check(Program.Check)
    case literalPattern(Program.Source, Pattern.Kind, String)
  }

  private(set) var patternTests: [(kind: Pattern.Kind, field: Int)] = []

  mutating func check(of test: Test, _ table: inout SymbolTable) -> Draft {
    switch test.kind {
    case .equal(let left, let right): .check(.equal(source(left, &table), source(right, &table)))
    case .different(let left, let right): .check(.different(source(left, &table), source(right, &table)))
    case .member(let value, let list):
      .check(.member(source(value, &table), of: list.map { source($0, &table) }))
    case .role(let member, let role): .check(.role(source(member, &table), source(role, &table)))
    case .pattern(let kind, let value, let pattern): patternCheck(kind, source(value, &table), pattern)
    }
  }

  private mutating func patternCheck(_ kind: Pattern.Kind, _ value: Program.Source, _ pattern: Operand) -> Draft {
    switch pattern {
    case .literal(let text): return .literalPattern(value, kind, text)
    case .policy(let field):
      patternTests.append((kind, field))
      return .check(.pattern(value, .policy(patternTests.count - 1)))
    case .request: preconditionFailure("the parser let the request give a pattern of \(kind)")
    }
  }

  private func source(_ operand: Operand, _ table: inout SymbolTable) -> Program.Source {
    switch operand {
    case .request(let field): .request(field)
    case .policy(let field): .policy(field)
    case .literal(let text): .constant(table.insert(text))
    }
  }

  func resolve(_ draft: Draft, _ lines: inout LineTable, file: String) throws(PolicyError) -> Program.Check {
    switch draft {
    case .check(let check): return check
    case .literalPattern(let value, let kind, let text):
      do { return .pattern(value, .fixed(lines.add(try Pattern(kind, text)))) } catch {
        throw PolicyError(file: file, problem: error.problem, advice: error.advice)
      }
    }
  }
}

/// One of the conditions that a matcher joins by `||`, taken apart by what each of its parts needs.
struct Alternative: Sendable {
  /// The tests that do not depend on the line, and so run once.
  let guards: Program
  /// Which lines can match.
  let index: LineIndex
  /// The tests that remain for each of those lines, or nil if there are none.
  let remainder: Program?
}

extension Alternative {
  init(_ condition: Condition, model: AccessModel, checks: [Program.Check], lines: LineTable) {
    var guards: [Condition] = []
    var remainder: [Condition] = []
    var bound = [LineIndex.Part](repeating: .unbound, count: RequestField.allCases.count)
    for part in condition.conjuncts {
      if !part.tests.contains(where: { model.tests[$0].isOfPolicy }) {
        guards.append(part)
      } else if !Self.bind(part, model, &bound) {
        remainder.append(part)
      }
    }
    self.guards = Program(guards, checks: checks)
    self.remainder = remainder.isEmpty ? nil : Program(remainder, checks: checks)
    index = LineIndex(parts: bound, lines: lines)
  }

  /// Leaves a test to the index, if that can find by it.
  private static func bind(_ part: Condition, _ model: AccessModel, _ bound: inout [LineIndex.Part]) -> Bool {
    guard case .test(let number) = part else { return false }
    switch model.tests[number].kind {
    case .equal(.request(let field), .policy(let number)), .equal(.policy(let number), .request(let field)):
      guard bound[field.rawValue] == .unbound else { return false }
      bound[field.rawValue] = .equal(number)
    case .role(.request(let field), .policy(let number)):
      guard bound[field.rawValue] == .unbound,
        !bound.contains(where: { if case .role = $0 { true } else { false } })
      else { return false }
      bound[field.rawValue] = .role(number)
    case .equal, .different, .member, .role, .pattern: return false
    }
    return true
  }
}
