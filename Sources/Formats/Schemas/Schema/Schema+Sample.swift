extension Schema {
  /// A value to start from, in the JSON that the encoders take.
  func sample() throws -> ExactJSON {
    switch definition {
    case .avro(let schema): try AvroSampler.sample(of: schema)
    case .protobuf(let schema, let chosen): try ProtoSampler.sample(of: chosen ?? schema.message(at: [0]), in: schema)
    case .json(let schema): try JSONSampler.sample(of: schema)
    }
  }
}
