import FuzzSupport
import KafkaClient

extension FuzzTarget {
  /// The `client.properties` of a mirror's source.
  static let clientProperties = FuzzTarget(
    "client-properties", maximumBytes: 512,
    seeds: {
      [
        "bootstrap.servers=a:1,[::1]:2\r\n# note\nclient.id : b\\\n  c\\u00e9\n",
        "bootstrap.servers a:1\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
          + "sasl.jaas.config=x.PlainLoginModule required username=\"u\" password='p';\n",
      ].map { Array($0.utf8) }
    },
    run: { input in
      // With TLS, the input would name files to read.
      guard let entries = try? JavaProperties(parsing: input).entries,
        entries["security.protocol"]?.value?.uppercased().contains("SSL") != true,
        let settings = try? KafkaClientSettings(bootstrap: nil, properties: input, file: "f")
      else { return false }
      try require(!settings.address.isEmpty, "settings without a broker were accepted")
      return true
    })
}
