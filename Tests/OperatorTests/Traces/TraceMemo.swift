import KubernetesClient

@testable import Operator

/// The last result of a pure function. From one second of a trace to the next, most inputs stay the same.
final class TraceMemo<Input: Equatable, Output> {
  private let function: (Input) -> Output
  private var last: (input: Input, output: Output)?

  init(_ function: @escaping (Input) -> Output) { self.function = function }

  func callAsFunction(_ input: Input) -> Output {
    if let last, last.input == input { return last.output }
    let output = function(input)
    last = (input, output)
    return output
  }
}

/// Decodes the spec of the log whenever it has changed.
struct TraceSpecReader {
  private let decode = TraceMemo { (spec: JSONValue) in
    Result { () throws(InvalidSpec) in
      try ProgLogSpec(of: KubernetesObject(["metadata": ["name": .string(TraceWorld.name)], "spec": spec]))
    }
  }

  func callAsFunction(_ spec: JSONValue) throws(InvalidSpec) -> ProgLogSpec { try decode(spec).get() }
}

/// All that the desired StatefulSet is built from.
struct StatefulSetInputs: Equatable {
  var replicas: Int
  var existing: KubernetesObject?
  var builder: ObjectBuilder

  var desired: DesiredObject { builder.statefulSet(existing: existing, replicas: replicas) }
}
