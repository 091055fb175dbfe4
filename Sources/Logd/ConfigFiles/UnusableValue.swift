/// A text that is no value of its setting: what is wrong with it, and what is allowed.
struct UnusableValue: Error, Equatable {
  var problem: String
  var allowed: String

  init(_ problem: String, allowed: String) {
    self.problem = problem
    self.allowed = allowed
  }
}
