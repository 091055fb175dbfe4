import Broker
import LogFormat
import NIOCore
import RegistryCore
import Schemas

/// The promises of docs/reference/schemas.md, under the names that failures have.
package enum SchemaInvariant: String, Sendable {
  case oneSchema = "schema invariant 1, an ID never names two schemas"
  case compatible = "schema invariant 2, a version satisfies its subject's level"
  case repeatable = "schema invariant 3, registering again changes nothing"
  case neverMissing = "schema invariant 4, no member misses a registration"
  case referencesStay = "schema invariant 5, a version that is referred to stays"
  case hiddenIsServed = "schema invariant 6, a hidden version is served by its ID"
  case recordsFit = "schema invariant 7, a topic takes the schemas of its subject and no others"
}

/// Registers, reads and deletes schemas in rounds, racing with its peers. It sends each request until a node answers it.
final class SchemaWriter {
  /// The answers that all writers of a run have got.
  final class History {
    fileprivate var texts: [Int: String] = [:]
    fileprivate var winners: [String: String] = [:]
  }

  private typealias Answer = (status: Int, json: ExactJSON)
  private typealias Next = () -> Void

  static let topic = "checked"

  private let client: KafkaClient
  private let history: History
  private let number: Int
  private var round = 0

  private var context: ClientContext { client.context }

  init(_ number: Int, _ history: History, _ context: ClientContext) {
    self.number = number
    self.history = history
    client = KafkaClient("schemas", context)
  }

  func start() {
    guard !context.isFinishing else { return client.close() }
    round += 1
    let rounds = [produce, race, refer, hide]
    let play = rounds[round % rounds.count]
    play { [self] in context.world.schedule(in: context.milliseconds(0...20), start)
    }
  }

  // MARK: Rounds

  /// Schemas of different sizes are incompatible, and those that differ only in their documentation are not.
  private func schema(size: Int = 1) -> String {
    #"{"type":"fixed","name":"F","size":\#(size),"doc":"\#(number)/\#(round)"}"#
  }

  private func race(then next: @escaping Next) {
    let subject = "race-\(round)"
    register(schema(size: number), in: subject) { [self] id in
      guard let id else {
        context.world.cover("schemas: an incompatible version is refused")
        return next()
      }
      require(history.winners.updateValue(client.name, forKey: subject) == nil, .compatible, "\(subject) has two")
      register(schema(size: number), in: subject) { [self] again in
        require(again == id, .repeatable, "\(subject) had ID \(id), and has \(again ?? 0)")
        next()
      }
    }
  }

  private func refer(then next: @escaping Next) {
    let base = "base-\(number)-\(round)"
    register(schema(), in: base) { [self] _ in
      var successes = 0
      var answers = 0
      func finish(_ hasSucceeded: Bool) {
        successes += hasSucceeded ? 1 : 0
        answers += 1
        require(successes < 2, .referencesStay, "\(base) was both referred to and purged")
        if answers == 2 { next() }
      }
      send("DELETE", "/subjects/\(base)") { [self] _ in
        send("DELETE", "/subjects/\(base)?permanent=true") { finish($0.status == 200) }
        let reference = #"{"name":"F","subject":"\#(base)","version":1}"#
        register(#"{"type":"array","items":"F"}"#, in: "\(base)-user", reference: reference) { finish($0 != nil) }
      }
    }
  }

  private func hide(then next: @escaping Next) {
    let subject = "hidden-\(number)-\(round)"
    register(schema(), in: subject) { [self] id in
      send("DELETE", "/subjects/\(subject)/versions/1") { [self] _ in
        send("GET", "/schemas/ids/\(id ?? 0)") { [self] found in
          require(found.status == 200, .hiddenIsServed, "\(subject): \(found.json.text)")
          register(schema(), in: subject) { [self] _ in
            send("GET", "/subjects/\(subject)/versions") { [self] listed in
              require(listed.status == 200, .neverMissing, "\(subject): \(listed.json.text)")
              require(listed.status != 200 || listed.json.text == "[2]", .repeatable, "\(subject): \(listed.json.text)")
              context.world.cover("schemas: a hidden version is registered again")
              next()
            }
          }
        }
      }
    }
  }

  private func produce(then next: @escaping Next) {
    let fits = context.oneIn(2)
    register(schema(), in: fits ? "\(Self.topic)-value" : "other-value") { [self] id in
      var value = ByteBuffer()
      value.writeMultipleIntegers(UInt8(0), Int32(id ?? 0), UInt8(0))
      var append = TopicAppend()
      append.topic = Self.topic
      append.records = [TopicRecord(value: value, timestamp: Timestamp(milliseconds: 0))]
      context.world.call(client.anyNode()) { [append] broker, caller, answer in
        broker.appender.append(append, by: caller, trace: nil, completion: answer)
      } completion: { [self] (result: Result<AppendedToTopic, BrokerError>?) in
        if case .success? = result { require(fits, .recordsFit, "schema \(id ?? 0) of another subject was accepted") }
        if case .failure(.batch(let refusal))? = result {
          require(!fits, .recordsFit, refusal.description)
          context.world.cover("schemas: a record is refused")
        }
        next()
      }
    }
  }

  // MARK: Requests

  /// - Parameter next: gets nil after a refusal.
  private func register(_ text: String, in subject: String, reference: String = "", _ next: @escaping (Int?) -> Void) {
    send(
      "POST", "/subjects/\(subject)/versions",
      #"{"schema":\#(ExactJSON.string(text).text),"references":[\#(reference)]}"#
    ) { [self] answer in
      guard let id = answer.json["id"].flatMap({ Int($0.text) }) else { return next(nil) }
      require(history.texts.updateValue(text, forKey: id) ?? text == text, .oneSchema, "ID \(id) was given out twice")
      send("GET", "/schemas/ids/\(id)") { [self] found in
        require(found.status == 200, .neverMissing, "ID \(id): \(found.json.text)")
        require(found.json["schema"] ?? .string(text) == .string(text), .oneSchema, "ID \(id): \(found.json.text)")
        next(id)
      }
    }
  }

  private func send(_ method: String, _ target: String, _ body: String = "", _ next: @escaping (Answer) -> Void) {
    guard let request = try? RegistryRequest(method: method, target: target, body: Array(body.utf8)) else {
      preconditionFailure("\(target) is malformed")
    }
    context.world.call(client.anyNode()) { broker, caller, answer in
      broker.registry.serve(request, for: caller, completion: answer)
    } completion: { [self] (outcome: Registry.Outcome?) in
      guard case .answered(let answer)? = outcome, answer.status != 503 else {
        return context.world.schedule(in: context.milliseconds(1...20)) { self.send(method, target, body, next) }
      }
      client.note("\(request.line): \(answer.body)")
      next((answer.status, (try? ExactJSON(parsing: Array(answer.body.utf8))) ?? .null))
    }
  }

  private func require(_ condition: Bool, _ invariant: SchemaInvariant, _ message: @autoclosure () -> String) {
    context.reporter.require(condition, invariant.rawValue, message())
  }
}
