import SwiftASN1
import Testing
import X509

@testable import Certificates

@Suite struct JavaNameTests {
  /// A name's DER, and the result of `new X500Principal(der).getName()` in OpenJDK 17.0.15.
  private static let names: [(String, String)] = [
    // Keywords, and numbers for all other attributes.
    ("3000", ""),
    ("301f3111300f060a0992268993f22c6401010c0137310a300806035504030c0166", "CN=f,UID=7"),
    (
      "3031310b3009060355040613024445310a300806035504080c0173310a300806035504070c016c310a300806035504090c0172",
      "STREET=r,L=l,ST=s,C=DE"
    ),
    ("302b3111300f060a0992268993f22c640119160164310a3008060355040a0c016f310a3008060355040b0c0175", "OU=u,O=o,DC=d"),
    (
      "3023310a300806035504030c01663115301306092a864886f70d01090116066640782e696f",
      "1.2.840.113549.1.9.1=#16066640782e696f,CN=f"
    ),
    ("301a310b3009060355040513023432310b3009060355040c0c024472", "2.5.4.12=#0c024472,2.5.4.5=#13023432"),
    ("300d310b300906038837010c02c3a9", "2.999.1=#0c02c3a9"),
    // Several attributes in one part.
    (
      "303631283008060355040b0c0175300b06035504030c046c6f6e67300f060a0992268993f22c6401010c0137310a3008060355040a0c016f",
      "O=o,OU=u+CN=long+UID=7"
    ),
    ("3020311e300806035504051301313008060355040b0c01613008060355040b0c0162", "2.5.4.5=#130131+OU=a+OU=b"),
    // Escapes.
    ("301531133011060355040a0c0a2c3d2b3c3e233b225c2f", ##"O=\,\=\+\<\>\#\;\"\\/"##),
    ("3010310e300c060355040a0c052361206223", ##"O=\#a b\#"##),
    ("3010310e300c060355040a0c052020612020", #"O=\ \ a\ \ "#),
    ("300d310b3009060355040a0c022020", #"O=\ \ "#),
    ("300b31093007060355040a0c00", "O="),
    ("30133111300f060355040a0c080d20610a0900200d", "O=\\\r\\ a\n\t\\00\\ \\\r"),
    ("301431123010060355040a0c09c3a9e697a5f09f9880", "O=\u{E9}\u{65E5}\u{1F600}"),
    ("3011310f300d060355040a0c0620cc812ccc81", "O=\\ \u{301}\\,\u{301}"),
    // TeletexString, GeneralString and BMPString.
    ("300e310c300a060355040a1403612c62", #"O=a\,b"#),
    ("3010310e300c060355040a1405636166e973", "O=caf\u{FFFD}s"),
    ("300d310b3009060355040a1402c3a9", "O=\u{E9}"),
    ("300d310b3009060355040a1b026162", "O=ab"),
    ("300f310d300b060355040a1e04006100e9", "O=\\00a\\00\u{FFFD}"),
    // UniversalString, NumericString, VisibleString, and values that are no strings.
    ("300f310d300b060355040a1c0400000061", "O=#1c0400000061"),
    ("300d310b3009060355040a12023132", "O=#12023132"),
    ("300d310b3009060355040a1a026162", "O=#1a026162"),
    ("300c310a3008060355040a020101", "O=#020101"),
    ("300e310c300a060355040a30030c0161", "O=#30030c0161"),
    // Bytes that their type does not allow.
    ("300e310c300a060355040a1303614062", "O=a@b"),
    ("300c310a3008060355040a1601e9", "O=\u{FFFD}"),
    ("3010310e300c060355040a0c0561e69762ff", "O=a\u{FFFD}b\u{FFFD}"),
    ("301531133011060355040a0c0aeda08061eda062ed9fbf", "O=\u{FFFD}a\u{FFFD}b\u{D7FF}"),
    ("300c310a300806035504050c01ff", "2.5.4.5=#0c01ff"),
  ]

  @Test(arguments: names)
  func `A subject is spelled as Java spells it`(der: String, expected: String) throws {
    let digits = der.compactMap(\.hexDigitValue)
    let bytes = stride(from: 0, to: digits.count, by: 2).map { (index: Int) -> UInt8 in
      let value: Int = digits[index] * 16 + digits[index + 1]
      return UInt8(value)
    }
    let found = try JavaName.text(of: DER.parse(bytes))
    #expect(Array(found.unicodeScalars) == Array(expected.unicodeScalars))
  }

  @Test func `An identity has its subject in both spellings`() throws {
    let subject = try DistinguishedName([
      RelativeDistinguishedName.Attribute(type: [0, 9, 2342, 19_200_300, 100, 1, 1], utf8String: "7"),
      RelativeDistinguishedName.Attribute(type: .RDNAttributeType.commonName, utf8String: "f"),
    ])
    let certificate = try Fixture.oddity(subject: subject, authority: Fixture.authority()) {
      try ExtendedKeyUsage([.clientAuth])
    }
    let identity = try CertificateIdentity(certificate)
    #expect(identity.javaName == "CN=f,UID=7")
    #expect(identity.distinguishedName == "CN=f,0.9.2342.19200300.100.1.1=7")
  }
}
