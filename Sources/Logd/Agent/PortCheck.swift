import Basics
import Glibc
import Gossip
import KafkaServer
import NIOCore

/// Tries the ports that a node cannot do without, so that one that is taken refuses the start before the log changes.
/// The listeners bind them later, and report every other failure.
enum PortCheck {
  static func run(_ configuration: NodeConfiguration) throws {
    let host = configuration.bindAddress.host
    func failure(_ port: Int?) -> (address: HostPort, code: Int32)? {
      guard let port, port != 0, let code = bindError(host: host, port: port) else { return nil }
      return (HostPort(host: host, port: port), code)
    }
    if let (address, code) = failure(configuration.bindAddress.port) {
      throw GossipStartError.cannotBind(
        address: "\(address)", protocolName: "TCP", reason: String(cString: strerror(code)))
    }
    let listeners: [(port: Int?, what: String, setting: SettingKey)] = [
      (configuration.rpcPort, "gRPC API", .rpcPort), (configuration.httpPort, "HTTP API", .httpPort),
      (configuration.registryPort, "schema registry", .registryPort),
    ]
    for (port, what, setting) in listeners {
      if let (address, code) = failure(port) {
        throw ListenError(what: what, address: address, setting: setting, code: code)
      }
    }
    for listener in configuration.kafkaListeners {
      if let flag = listener.portFlag, let (address, code) = failure(listener.port) {
        throw KafkaListenError(address: address, reason: String(cString: strerror(code)), flag: flag)
      }
    }
  }

  /// Binds without listening, so that no client can connect. Returns the `errno` value of a failure.
  private static func bindError(host: String, port: Int) -> Int32? {
    guard let address = try? SocketAddress.makeAddressResolvingHost(host, port: port) else { return nil }
    return address.withSockAddr { name, length in
      let descriptor = socket(Int32(name.pointee.sa_family), Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
      guard descriptor >= 0 else { return nil }
      defer { close(descriptor) }
      var isOn: Int32 = 1
      setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isOn, socklen_t(MemoryLayout<Int32>.size))
      return bind(descriptor, name, socklen_t(length)) == 0 ? nil : errno
    }
  }
}
