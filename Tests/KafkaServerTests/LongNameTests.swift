import KafkaProtocol
import NIOCore
import Testing

@testable import KafkaServer

@Suite struct LongNameTests {
  /// Fills any message: every text is `name`, a list of topics has one element, and any other list has `count`.
  private struct Filler: FieldCoder {
    let version: Int16
    let isFlexible = false
    let name: String
    let count: Int
    /// Whether a structure has had a name and a list of partitions.
    var hasNamedPartitions = false

    func code<Value: FixedWidthInteger>(_ value: inout Value) {}
    func code(_ text: inout String) { text = name }
    func code(_ text: inout String?) { text = name }
    func code(_ records: inout RecordBytes) {}
    func checkTopic(named name: String, partitionCount: Int) {}
    func codeTags() {}
    func codeTags(_ fields: inout [TaggedField]) {}

    mutating func code<Element: Fields>(_ list: inout [Element]) throws(MalformedFields) { list = try makeList() }
    mutating func code<Element: Fields>(_ list: inout [Element]?) throws(MalformedFields) { list = try makeList() }

    private mutating func makeList<Element: Fields>() throws(MalformedFields) -> [Element] {
      var element = Element()
      try element.code(with: &self)
      // Reflection also finds a new structure that does not call `checkTopic`.
      let fields = Mirror(reflecting: element).children
      let isTopic =
        fields.contains { $0.value as? String == name }
        && fields.contains { $0.label == "partitions" && $0.value is [Any] }
      if isTopic { hasNamedPartitions = true }
      return Array(repeating: element, count: isTopic ? 1 : count)
    }
  }

  private func isAdmitted<Request: KafkaRequest>(_ type: Request.Type, filledBy filler: inout Filler) throws -> Bool {
    var request = Request()
    try request.code(with: &filler)
    var writer = FieldWriter(version: filler.version, isFlexible: Request.api.isFlexible(filler.version))
    try writer.code(&request)
    return (try? Request(admitting: writer.finish().joined(), version: filler.version)) != nil
  }

  @Test(arguments: [(249, 17, false), (250, 16, false), (250, 17, true)])
  func `Every request is refused if it lists many partitions of an overlong name`(
    nameBytes: Int, partitions: Int, isOverLimit: Bool
  ) throws {
    var withPartitions: Set<KafkaAPI> = []
    for api in KafkaAPI.allCases {
      for version in api.versions {
        var filler = Filler(version: version, name: String(repeating: "a", count: nameBytes), count: partitions)
        let isRefused = try !isAdmitted(api.request, filledBy: &filler)
        #expect(isRefused == (isOverLimit && filler.hasNamedPartitions), "\(api.name) \(version)")
        if filler.hasNamedPartitions { withPartitions.insert(api) }
      }
    }
    #expect(withPartitions.isSuperset(of: [.produce, .fetch, .listOffsets, .offsetFetch, .writeTxnMarkers]))
  }
}
