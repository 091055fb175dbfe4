/// One thing that is measured. To add one, conform a type to this in a file of its own and list it in
/// `Benchmarks.all`.
protocol Benchmark: Sendable {
  /// The name that selects it in `Benchmarks NAME`.
  static var name: String { get }

  init()

  /// Measures ours and its peer in turns, so that a change in the machine's mood meets both.
  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement]
}

struct BenchmarkEnvironment {
  /// An empty directory on the disk of the working directory: /tmp is memory on many machines, and syncs to memory cost
  /// nothing.
  let directory: String
  /// The grpc-go program of Benchmarks/Go.
  let grpcGo: GRPCGo
}

/// A line of the table.
struct Measurement {
  var name: String
  var ours: Double
  var unit: String
  var peer: (name: String, value: Double)?
  /// The median of the rounds' ratios, ours by the peer's.
  var ratio: Double?

  init(_ name: String, ours: Double, unit: String) {
    self.name = name
    self.ours = ours
    self.unit = unit
  }

  /// Creates a measurement from values taken in turns, one pair a round.
  init(_ name: String, ours: [Double], peer: String, values: [Double], unit: String) {
    self.init(name, ours: median(ours), unit: unit)
    self.peer = (peer, median(values))
    ratio = median(zip(ours, values).map { $0 / $1 })
  }
}

/// The middle value; of an even number, the higher one of the two.
func median(_ values: [Double]) -> Double {
  precondition(!values.isEmpty, "no round was measured")
  return values.sorted()[values.count / 2]
}
