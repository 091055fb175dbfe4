/// An error thrown when an event that a test waited for or relied on did not happen.
package struct NeverHappened: Error, CustomStringConvertible {
  package let description: String

  package init(description: String) { self.description = description }
}
