import Archive
import Basics

/// The configuration of AWS's own tools: environment variables, and after them a profile in two files.
struct AWSSettings {
  /// The settings of one profile in the two files. Names are in lower case; a nested one is `outer.inner`.
  struct Profile {
    var name: String
    var credentialsPath: String
    var configPath: String
    /// Nil: the file has no such profile.
    var credentials: [String: String]?
    var config: [String: String]?
    /// The section that the profile names by `services`.
    var services: [String: String]?

    subscript(key: String) -> String? { credentials?[key] ?? config?[key] }

    var exists: Bool { credentials != nil || config != nil }
    /// For errors.
    var origin: String { "profile [\(name)] in \(config == nil ? credentialsPath : configPath)" }
  }

  let variable: S3Location.Environment
  private let read: (String) throws -> String?

  /// - Parameter read: gives the text of a file, or nil if there is none.
  init(_ variable: @escaping S3Location.Environment, read: @escaping (String) throws -> String? = Self.textOnDisk) {
    (self.variable, self.read) = (variable, read)
  }

  static func textOnDisk(_ path: String) throws -> String? {
    guard SmallFile.exists(path) else { return nil }
    let bytes = try SmallFile.read(path)
    do { return try EditedText(decoding: bytes).text } catch { throw ArchiveError("\(path): \(error)") }
  }

  /// Nil: there is no such file.
  func text(of path: String) throws(ArchiveError) -> String? {
    do { return try read(path) } catch { throw ArchiveError("\(error)") }
  }

  /// The variable that selects the profile. AWS's tools disagree on which of the two goes first.
  var profileVariable: String { variable("AWS_PROFILE") == nil ? "AWS_DEFAULT_PROFILE" : "AWS_PROFILE" }

  /// A file of more authorities to trust. A profile that cannot be read is reported by the settings that need it.
  var authoritiesPath: String? { variable("AWS_CA_BUNDLE") ?? (try? profile())?["ca_bundle"] }

  /// - Parameter name: nil for the selected one.
  func profile(named name: String? = nil) throws(ArchiveError) -> Profile {
    func path(_ name: String, or file: String) -> String {
      let (path, home) = (variable(name) ?? "~/.aws/\(file)", variable("HOME") ?? "")
      return path.hasPrefix("~/") ? home + path.dropFirst() : path
    }
    var profile = Profile(
      name: name ?? variable(profileVariable) ?? "default",
      credentialsPath: path("AWS_SHARED_CREDENTIALS_FILE", or: "credentials"),
      configPath: path("AWS_CONFIG_FILE", or: "config"))
    profile.credentials = Self.sections(of: try text(of: profile.credentialsPath) ?? "")[profile.name]
    let config = Self.sections(of: try text(of: profile.configPath) ?? "")
    profile.config = config["profile \(profile.name)"] ?? (profile.name == "default" ? config["default"] : nil)
    if let name = profile["services"] { profile.services = config["services \(name)"] }
    return profile
  }

  func usesFIPS() -> Bool {
    (variable("AWS_USE_FIPS_ENDPOINT") ?? (try? profile())?["use_fips_endpoint"])?.lowercased() == "true"
  }

  func region() throws(ArchiveError) -> String {
    var found = variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION")
    var setting = "AWS_REGION"
    if found == nil {
      let profile = try profile()
      (found, setting) = (profile["region"], "region of profile [\(profile.name)] in \(profile.configPath)")
    }
    let region = found ?? "us-east-1"
    guard region.utf8.allSatisfy(\.isUnreserved) else {
      throw ArchiveError("\(setting): \"\(region)\" is not a valid region; write one such as eu-central-1")
    }
    return region
  }

  /// Nil: no setting names one.
  ///
  /// - Parameter service: `s3` or `sts`.
  func endpoint(of service: String) throws(ArchiveError) -> Endpoint? {
    for name in ["AWS_ENDPOINT_URL_\(service.uppercased())", "AWS_ENDPOINT_URL"] {
      if let text = variable(name) { return try Endpoint(text, from: name) }
    }
    let profile = try profile()
    let ignores = variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS") ?? profile["ignore_configured_endpoint_urls"]
    guard ignores?.lowercased() != "true" else { return nil }
    let origin = profile.origin
    // Going on without the section would send to Amazon what is meant for another service.
    if let name = profile["services"], profile.services == nil {
      throw ArchiveError("\(origin) has services = \(name), but there is no section [services \(name)]; add it")
    }
    guard let text = profile.services?["\(service).endpoint_url"] ?? profile["endpoint_url"] else { return nil }
    return try Endpoint(text, from: "endpoint_url of \(origin)")
  }

  /// The values of an INI file that are not empty, by section.
  private static func sections(of text: String) -> [String: [String: String]] {
    var (sections, section) = ([String: [String: String]](), "")
    // A name without a value; the lines that are indented further belong to it.
    var outer: (name: String, indentation: Int)?
    for line in text.split(whereSeparator: \.isNewline) {
      let (content, indentation) = (line.trimmed, line.prefix(while: \.isWhitespace).count)
      if content.hasPrefix("#") || content.hasPrefix(";") { continue }
      if content.hasPrefix("["), let end = content.firstIndex(of: "]") {
        let name = String(content[..<end].dropFirst())
        section = name.shellWords?.joined(separator: " ") ?? name
        if sections[section] == nil { sections[section] = [:] }
        outer = nil
      } else if let separator = content.firstIndex(where: { $0 == "=" || $0 == ":" }) {
        var name = content[..<separator].trimmed.lowercased()
        let value = content[separator...].dropFirst().trimmed
        if let outer, indentation > outer.indentation {
          name = "\(outer.name).\(name)"
        } else {
          outer = value.isEmpty ? (name, indentation) : nil
        }
        if !value.isEmpty { sections[section]?[name] = value }
      }
    }
    return sections
  }
}

extension StringProtocol {
  var trimmed: String { String(drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed()) }

  /// Split as Python's shlex does: with quotes and backslashes, and nothing expanded. Nil: a quote is left open.
  var shellWords: [String]? {
    var words: [String] = []
    var word: String?
    var quote: Character?
    var isEscaped = false
    for character in self {
      if isEscaped {
        if quote != nil, character != "\"", character != "\\" { word?.append("\\") }
        word?.append(character)
        isEscaped = false
      } else if quote == nil, character.isWhitespace {
        if let word { words.append(word) }
        word = nil
      } else {
        if word == nil { word = "" }
        if character == quote {
          quote = nil
        } else if character == "\\", quote != "'" {
          isEscaped = true
        } else if quote == nil, character == "'" || character == "\"" {
          quote = character
        } else {
          word?.append(character)
        }
      }
    }
    if let word { words.append(word) }
    return quote == nil && !isEscaped ? words : nil
  }
}
