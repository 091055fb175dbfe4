/// A text that is no value of its setting: what is wrong with it, and what is allowed.
package struct UnusableValue: Error, Equatable {
  package var problem: String
  package var allowed: String

  package init(_ problem: String, allowed: String) {
    self.problem = problem
    self.allowed = allowed
  }
}
