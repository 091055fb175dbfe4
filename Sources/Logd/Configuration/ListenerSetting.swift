import Basics
import ConfigFiles
import KafkaServer

/// One value of `kafka-listener`, as it was written. ``NodeConfiguration/kafkaListeners`` fills in what it leaves out.
struct ListenerSetting: Hashable, Sendable {
  fileprivate enum Field: String, CaseIterable {
    case name, port, tls, login, advertise
    case oneAddress = "one-address"
    case addressesFile = "addresses-file"
    case certificateFile = "cert-file"
    case keyFile = "key-file"
  }

  /// Each has a socket, and its own series of metrics.
  static let maximumCount = 10
  private static let maximumNameBytes = 15

  var name: String
  var port: Int
  var usesTLS: Bool?
  var logins: [ListenerSecurity.Login]?
  var addresses = KafkaListener.Addresses.own(nil)
  var certificate: KafkaListener.Certificate?
}

extension ListenerSetting {
  fileprivate init(_ text: String) throws(UnusableValue) {
    let fields = try Self.fields(in: text)
    guard let name = fields[.name], let port = fields[.port] else {
      throw UnusableValue("\"\(text)\" lacks a name or a port", allowed: "write at least name=NAME,port=PORT")
    }
    guard name.utf8.count <= Self.maximumNameBytes,
      name.allSatisfy({ $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") })
    else {
      throw UnusableValue(
        "\"\(name)\" is not a valid name of a listener",
        allowed: "use up to \(Self.maximumNameBytes) lower-case letters, digits and hyphens")
    }
    // Earlier releases take these for listeners with the node's own security.
    guard ![KafkaListener.defaultName, KafkaListener.externalName].contains(name) else {
      throw UnusableValue(
        "the name \(name) is reserved for --kafka-port and --kafka-external-port", allowed: "choose another")
    }
    self.init(name: name, port: 0)
    do throws(UnusableValue) {
      self.port = try SettingType<Int>.port.parse(port)
      try read(fields)
    } catch { throw UnusableValue("listener \(name): \(error.problem)", allowed: error.allowed) }
  }

  private static func fields(in text: String) throws(UnusableValue) -> [Field: String] {
    var fields: [Field: String] = [:]
    for item in text.split(separator: ",").map(\.trimmingBlanks) where !item.isEmpty {
      let parts = item.split(separator: "=", maxSplits: 1).map(\.trimmingBlanks)
      guard parts.count == 2, let field = Field(rawValue: parts[0]) else {
        throw UnusableValue(
          "\"\(item)\" is not a field of a listener",
          allowed:
            "write FIELD=VALUE with \(Field.allCases.map(\.rawValue).joined(separator: ", ")), and + between logins")
      }
      guard fields.updateValue(parts[1], forKey: field) == nil else {
        throw UnusableValue(
          "\"\(text)\" has \(field.rawValue) twice", allowed: "repeat the flag for each listener, or put ; between them"
        )
      }
    }
    return fields
  }

  private mutating func read(_ fields: [Field: String]) throws(UnusableValue) {
    if let text = fields[.tls] { usesTLS = try SettingType<Bool>.toggle.parse(text) }
    if let text = fields[.login] {
      logins = try text.split(separator: "+", omittingEmptySubsequences: false).map { login throws(UnusableValue) in
        try SettingType<ListenerSecurity.Login>.choice("login").parse(String(login))
      }
    }
    guard [Field.advertise, .oneAddress, .addressesFile].count(where: { fields[$0] != nil }) <= 1 else {
      throw UnusableValue(
        "its addresses are given twice", allowed: "keep one of advertise, one-address and addresses-file")
    }
    if let text = fields[.advertise] { addresses = .own(try SettingType<HostPort>.advertised.parse(text)) }
    if let text = fields[.oneAddress] { addresses = .shared(try SettingType<HostPort>.advertised.parse(text)) }
    if let path = fields[.addressesFile] { addresses = .file(path) }
    switch (fields[.certificateFile], fields[.keyFile]) {
    case (let chain?, let key?): certificate = .init(chain: chain, key: key)
    case (nil, nil): break
    default: throw UnusableValue("it has only one of cert-file and key-file", allowed: "set both, or neither")
    }
  }

  fileprivate var text: String {
    var fields: [Field: String] = [.name: name, .port: "\(port)"]
    fields[.tls] = usesTLS.map { "\($0)" }
    fields[.login] = logins?.map(\.rawValue).joined(separator: "+")
    switch addresses {
    case .own(let address): fields[.advertise] = address?.description
    case .shared(let address): fields[.oneAddress] = address.description
    case .file(let path): fields[.addressesFile] = path
    }
    fields[.certificateFile] = certificate?.chain
    fields[.keyFile] = certificate?.key
    return Field.allCases.compactMap { field in fields[field].map { "\(field.rawValue)=\($0)" } }.joined(separator: ",")
  }
}

extension SettingType<[ListenerSetting]> {
  static var listeners: Self {
    Self(
      shape: .records, placeholder: "field=value,…",
      parse: { text throws(UnusableValue) in
        try text.split(separator: ";").map(\.trimmingBlanks).filter { !$0.isEmpty }.map {
          entry throws(UnusableValue) in try ListenerSetting(entry)
        }
      }, text: { $0.map(\.text).joined(separator: ";") })
  }
}
