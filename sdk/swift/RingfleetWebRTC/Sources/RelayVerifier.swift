import Foundation
import Ringfleet
import Security
import WebRTC

/// Checks the certificate of a `turns:` server with the system's authorities, because WebRTC's own list lacks Let's
/// Encrypt and Amazon.
///
/// WebRTC asks about one certificate at a time, and only after its own check has failed. It checks the host name itself.
/// Newer releases pass the server's certificate. Older ones pass the certificate at which the chain has failed, and
/// ignore that failure if it is accepted. So it is not enough that the system trusts a certificate: anybody could sign
/// a forged one with the valid certificate of their own site.
final class RelayVerifier: NSObject, RTCSSLCertificateVerifier, Sendable {
    @MainActor var servers: [IceServer] = [] {
        didSet {
            let names = servers.flatMap(\.urls).compactMap(Self.host)
            lock.withLock { hosts = names }
        }
    }

    private let lock = NSLock()
    nonisolated(unsafe) private var hosts: [String] = []

    /// WebRTC calls this on its network thread.
    func verify(_ derCertificate: Data) -> Bool {
        guard let certificate = SecCertificateCreateWithData(nil, derCertificate as CFData) else { return false }
        if DER.isAuthority(derCertificate) { return isTrusted(certificate, by: SecPolicyCreateBasicX509()) }
        let hosts = lock.withLock { self.hosts }
        return hosts.contains { isTrusted(certificate, by: SecPolicyCreateSSL(true, $0 as CFString)) }
    }

    /// WebRTC does not pass the rest of the chain, so the system may have to download an intermediate certificate.
    private func isTrusted(_ certificate: SecCertificate, by policy: SecPolicy) -> Bool {
        var trust: SecTrust?
        guard SecTrustCreateWithCertificates(certificate, policy, &trust) == errSecSuccess, let trust else {
            return false
        }
        _ = SecTrustSetNetworkFetchAllowed(trust, true)
        return SecTrustEvaluateWithError(trust, nil)
    }

    private static func host(of url: String) -> String? {
        let scheme = "turns:"
        guard url.hasPrefix(scheme) else { return nil }
        return URL(string: "turns://" + url.dropFirst(scheme.count))?.host
    }
}

/// Reads as much of a certificate as is needed, because iOS has no function that says whether it is an authority's.
private enum DER {
    private typealias Element = (tag: UInt8, content: Data)

    private static let extensionsTag: UInt8 = 0xA3
    private static let booleanTag: UInt8 = 0x01
    private static let basicConstraints = Data([0x55, 0x1D, 0x13])

    static func isAuthority(_ certificate: Data) -> Bool {
        let signed = elements(in: certificate).first
        let body = elements(in: signed?.content).first
        let wrapper = elements(in: body?.content).first { $0.tag == extensionsTag }
        let list = elements(in: wrapper?.content).first
        let extensions = elements(in: list?.content).map { elements(in: $0.content) }
        let value = extensions.first { $0.first?.content == basicConstraints }?.last
        let constraints = elements(in: value?.content).first
        guard let flag = elements(in: constraints?.content).first else { return false }
        return flag.tag == booleanTag && flag.content == Data([0xFF])
    }

    /// Returns nothing if the data is malformed.
    private static func elements(in data: Data?) -> [Element] {
        var rest = data ?? Data()
        var found: [Element] = []
        while let tag = rest.popFirst() {
            guard let length = takeLength(from: &rest), length <= rest.count else { return [] }
            found.append((tag, rest.prefix(length)))
            rest = rest.dropFirst(length)
        }
        return found
    }

    private static func takeLength(from data: inout Data) -> Int? {
        guard let first = data.popFirst() else { return nil }
        if first < 0x80 { return Int(first) }
        let size = Int(first - 0x80)
        guard size <= 3 else { return nil }
        defer { data = data.dropFirst(size) }
        return data.prefix(size).reduce(0) { $0 * 256 + Int($1) }
    }
}
