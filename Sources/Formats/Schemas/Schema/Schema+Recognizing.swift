extension Schema {
  /// Any JSON object passes for a JSON Schema, also a record that was given by mistake.
  func refuseIfVacuous(_ json: ExactJSON) throws {
    if case .json(let compiled) = definition, compiled.hasOnlyUnknownKeywords, json["$schema"] == nil {
      throw SchemaError("this JSON has no keyword of JSON Schema that can be checked, so it would allow every value")
    }
  }
}

extension ExactJSON {
  /// JSON Schema has none of these forms, and Avro's schemas are often saved under its ending.
  var isAvroSchema: Bool {
    ["record", "enum", "fixed", "map"].contains(self["type"]?.string) || elements != nil || string != nil
  }
}
