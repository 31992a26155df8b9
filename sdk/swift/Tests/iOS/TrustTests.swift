import Foundation
import Security
import Testing

@testable import Ringfleet

struct TrustTests {
    @Test func aBundledAuthorityIsTrustedInAdditionToTheSystems() {
        let (own, other) = (Data([0x30, 1]), Data([0x30, 2]))
        let delegate = TrustDelegate(authorities: [own])
        #expect([own, nil, other].map { delegate.accepts(SecTrust(authority: $0)) } == [true, true, false])
    }

    @Test func aCertificateInPEMIsRefused() {
        #expect(throws: RingfleetError.self) { try SystemTransport(authorities: [Data("-----BEGIN".utf8)]) }
    }
}
