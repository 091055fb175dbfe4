import Authorization
import CommitLog

extension TopicRefusal {
  /// Without the suggestion of a similar name, unless the caller may know that there is such a topic.
  ///
  /// - Parameter control: nil if everybody may see everything.
  func shown(to identity: Identity?, by control: AccessControl?) -> TopicRefusal {
    guard let control, case .unknownName(let name, let nearest?) = self else { return self }
    return control.shows(nearest.rawValue, to: identity) ? self : .unknownName(name, nearest: nil)
  }
}

extension TopicLookupError {
  func shown(to identity: Identity?, by control: AccessControl?) -> TopicLookupError {
    guard case .unknown(let refusal) = self else { return self }
    return .unknown(refusal.shown(to: identity, by: control))
  }
}
