import KubernetesClient

/// Where an object lacks what we want of it. Fields that we do not name are others': the API server's defaults, other
/// controllers, other people.
struct Difference: Hashable, CustomStringConvertible {
  /// Such as `spec.ports[rpc].port`. Never a value: it may be a key.
  var path: String

  var description: String { path }

  /// Nil when `observed` has every field of `desired`.
  init?(desired: JSONValue, observed: JSONValue?) {
    guard let path = Comparison().first(desired, observed, at: "") else { return nil }
    self.path = path
  }
}

extension DesiredObject {
  /// A merge patch that removes the unwanted fields that an apply leaves behind.
  func removals(from stored: KubernetesObject) -> JSONValue? { Comparison().removals(object.spec, stored.spec) }
}

/// How two values are compared at some place of an object.
private struct Comparison {
  /// The server rewrites quantities into a form of its own.
  var areQuantities = false
  /// Whether a field that is only in the object is a difference too.
  var isExact = false
  var isMap = false

  /// Fields that are compared as a whole, and in which the server fills in nothing. An added peer or port range changes
  /// whom a policy admits; an added label changes which pods a Service selects or where a pod may run.
  private static let exactFields: Set<String> = ["ingress", "selector", "podSelector", "nodeSelector"]

  /// Their keys are people's, and an empty value is one.
  private static let maps: Set<String> = ["labels", "annotations", "matchLabels", "data"]

  /// Fields of containers, as people add some of their own, of which Kubernetes stores no zero and no `false`.
  private static let storedAsAbsent: Set<String> = [
    "readOnly", "stdin", "stdinOnce", "tty", "hostPort", "initialDelaySeconds",
  ]
  /// The same, but that it stores its default in place of zero.
  private static let storedAsDefault: Set<String> = [
    "timeoutSeconds", "periodSeconds", "successThreshold", "failureThreshold",
  ]

  private func inside(_ key: String) -> Comparison {
    Comparison(
      areQuantities: areQuantities || JSONValue.quantityFields.contains(key),
      isExact: isExact || Self.exactFields.contains(key),
      isMap: Self.maps.contains(key))
  }

  private func isStoredOtherwise(_ value: JSONValue, _ observed: JSONValue?, at key: String) -> Bool {
    if isExact || isMap { return false }
    if value == 0, Self.storedAsDefault.contains(key) { return true }
    return observed == nil && (value == "" || [false, 0].contains(value) && Self.storedAsAbsent.contains(key))
  }

  /// A merge patch that takes out of maps that are ours as a whole what others have put there; nil: there is nothing. An apply leaves it
  /// where Kubernetes takes such a map for a set of fields (before 1.22 all of them).
  func removals(_ desired: JSONValue, _ observed: JSONValue) -> JSONValue? {
    guard case .object(let members) = desired, case .object(let others) = observed else { return nil }
    var patch: [String: JSONValue] = [:]
    for (key, value) in others {
      if let member = members[key] {
        patch[key] = inside(key).removals(member, value)
      } else if isExact {
        patch[key] = .null
      }
    }
    return patch.isEmpty ? nil : .object(patch)
  }

  func first(_ desired: JSONValue, _ observed: JSONValue?, at path: String) -> String? {
    switch (desired, observed) {
    case (.null, nil): return nil
    // The server may leave out what is empty.
    case (.object(let members), nil) where members.isEmpty: return nil
    case (.array(let elements), nil) where elements.isEmpty: return nil
    case (.object(let members), .object(let others)?): return first(members, others, at: path)
    case (.array(let elements), .array(let others)?): return first(elements, others, at: path)
    case (.string(let text), .string(let other)?) where areQuantities && text != other:
      let amount = Quantity(text)
      return amount != nil && amount == Quantity(other) ? nil : path
    default: return desired == observed ? nil : path
    }
  }

  private func first(
    _ desired: [String: JSONValue], _ observed: [String: JSONValue], at path: String
  ) -> String? {
    let keys = isExact ? Set(desired.keys).union(observed.keys) : Set(desired.keys)
    for key in keys.sorted() {
      let (member, other) = (desired[key], observed[key])
      // Nearly all fields are equal, and need neither a path nor the rules for what the server stores.
      if member == other { continue }
      let path = path.isEmpty ? key : "\(path).\(key)"
      guard let member else { return path }
      if isStoredOtherwise(member, other, at: key) { continue }
      if let found = inside(key).first(member, other, at: path) { return found }
    }
    return nil
  }

  /// Lists whose elements have names (containers, ports, variables) or uids (owners) are maps to the API server, in which
  /// others may have elements of theirs. All other lists are ours as a whole.
  private func first(_ desired: [JSONValue], _ observed: [JSONValue], at path: String) -> String? {
    // An empty list has elements of any kind; what stands in its place tells.
    let elements = desired.isEmpty ? observed : desired
    // `mountPath` comes before `name` because a volume may have several mounts.
    for name in ["uid", "mountPath", "name"] where !isExact && elements.allSatisfy({ $0[name]?.string != nil }) {
      for element in desired {
        let id = element[name]?.string ?? ""
        let other = observed.first { $0[name]?.string == id }
        if let found = first(element, other, at: "\(path)[\(id)]") { return found }
      }
      return nil
    }
    guard desired.count == observed.count else { return path }
    for (index, element) in desired.enumerated() {
      if let found = first(element, observed[index], at: "\(path)[\(index)]") { return found }
    }
    return nil
  }
}
