import Basics
import Testing

@Suite struct AdvertisedAddressTests {
  @Test(arguments: [
    "localhost:1", "10.0.0.1:1", "[2001:db8::1]:1", "Kafka-1.example.com.:1", "shop_kafka_1:1", "3f2a9c0d1b7e:1",
    String(repeating: "a.", count: 126) + "a:65535",
  ])
  func `Names and addresses of machines can be advertised`(text: String) throws {
    #expect(try #require(HostPort(text)).advertisingFault == nil)
  }

  @Test(arguments: [
    ("a:0", "port 0"), ("0.0.0.0:1", "all addresses"), ("[::]:1", "all addresses"), ("[0:0::0]:1", "all addresses"),
    ("[::ffff:0.0.0.0]:1", "all addresses"), ("${HOSTNAME}:1", "not expanded"), ("$(POD_IP):1", "not expanded"),
    ("0:1", "neither"), ("10.0.0:1", "neither"), ("10.0.0.256:1", "neither"), ("a..b:1", "neither"),
    ("*.example.com:1", "neither"), ("{{host}}:1", "neither"), ("%H:1", "neither"),
    ("b\u{FC}cher.example:1", "neither"),
    (String(repeating: "a", count: 254) + ":1", "neither"),
  ])
  func `An address that leads to no machine is refused by cause`(text: String, cause: String) throws {
    #expect(try #require(HostPort(text)).advertisingFault?.contains(cause) == true)
  }
}
