/// Collects why one schema cannot read what another has written.
struct Incompatibilities {
  private(set) var messages: [String] = []

  mutating func add(_ problem: @autoclosure () -> String, at place: @autoclosure () -> String = "") {
    guard messages.count < Limits.incompatibilities else { return }
    let place = place()
    messages.append(SchemaError(place.isEmpty ? problem() : "\(place): \(problem())").description)
  }
}
