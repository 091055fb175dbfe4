import Certificates
import FoundationEssentials
import Testing

struct ScramHashTests {
  @Test(
    "SCRAM's keys are those that Python's hashlib and hmac derive",
    arguments: [
      (
        ScramHash.sha256, "u+iLs9qG4xpz8n4iBFJlze/fVOjP2jhqQIXx/NAiFSQ=", "elQh4wT48epeZpwXBxlihIdim+BEkjp3sUAFd/ICyyI="
      ),
      (
        ScramHash.sha512, "/0HobAjy5SWocoXto9Y01mm66KtsLls+Ca0AFKaR+rnrJlVwYv+XjuAR2bI+a4dDffNmz3zUyHR9+Sd9Bn/TMA==",
        "oghwiUlz2cdgskC3qVBg8eY1ErXyG4HxXs/plsFjtkjRr0Ey6qLmOz6JtGuxWSvu5fU2wuEAWVRSHPNyeBmWKQ=="
      ),
    ])
  func derivation(hash: ScramHash, stored: String, server: String) throws {
    let salted = try hash.saltedPassword(Array("pencil".utf8), salt: Array("salt".utf8), iterations: 4096)
    let keys = hash.keys(saltedPassword: salted)
    #expect(hash.digest(of: keys.client) == keys.stored)
    #expect(Data(keys.stored).base64EncodedString() == stored)
    #expect(Data(keys.server).base64EncodedString() == server)
  }
}
