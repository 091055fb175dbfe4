import Basics

/// Whom to act as: `as` and its companions of a kubeconfig's user. Who authenticates needs the right to do so.
package struct Impersonation: Sendable, Hashable {
  package var user: String
  package var uid: String?
  package var groups: [String]
  package var extra: [String: [String]]

  package init(user: String, uid: String? = nil, groups: [String] = [], extra: [String: [String]] = [:]) {
    self.user = user
    self.uid = uid
    self.groups = groups
    self.extra = extra
  }

  /// The headers that every request carries.
  var headers: [(name: String, value: String)] {
    var headers = [(name: "Impersonate-User", value: user)]
    if let uid { headers.append(("Impersonate-Uid", uid)) }
    headers += groups.map { ("Impersonate-Group", $0) }
    for (key, values) in extra.sorted(by: { $0.key < $1.key }) {
      // Keys such as `example.com/scopes` are no names of headers; the server decodes them.
      let name = "Impersonate-Extra-\(key.percentEncoded)"
      headers += values.map { (name, $0) }
    }
    return headers
  }
}
