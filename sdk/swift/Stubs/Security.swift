// A fake of Apple's Security. A server is trusted if its authority is an anchor. No signature is checked.

import Foundation
import FoundationNetworking

public typealias CFData = Data
public typealias CFString = String
public typealias CFArray = [Any]
public let errSecSuccess: Int32 = 0

public struct SecCertificate {
    let data: Data
}

public final class SecTrust {
    let authority: Data?
    var anchors: [Data] = []
    var trustsSystem = true

    /// Nil stands for an authority of the system.
    public init(authority: Data?) { self.authority = authority }
}

public struct SecPolicy {
    let host: String?
}

/// Only in the fake: the certificates that lead to an authority of the system, with the host of each that has one.
nonisolated(unsafe) public var systemCertificates: [Data: String?] = [:]

// swift-format-ignore: AlwaysUseLowerCamelCase
public func SecPolicyCreateBasicX509() -> SecPolicy { SecPolicy(host: nil) }

// swift-format-ignore: AlwaysUseLowerCamelCase
public func SecPolicyCreateSSL(_ server: Bool, _ hostname: CFString?) -> SecPolicy { SecPolicy(host: hostname) }

// swift-format-ignore: AlwaysUseLowerCamelCase
public func SecTrustCreateWithCertificates(
    _ certificate: SecCertificate, _ policy: SecPolicy?, _ trust: UnsafeMutablePointer<SecTrust?>
) -> Int32 {
    let host = systemCertificates[certificate.data]
    let isValid = policy?.host == nil ? host != nil : host == policy?.host
    trust.pointee = SecTrust(authority: isValid ? nil : certificate.data)
    return errSecSuccess
}

// swift-format-ignore: AlwaysUseLowerCamelCase
public func SecCertificateCreateWithData(_ allocator: AnyObject?, _ data: CFData) -> SecCertificate? {
    data.first == 0x30 ? SecCertificate(data: data) : nil
}

// swift-format-ignore: AlwaysUseLowerCamelCase
/// It also turns the system's authorities off.
public func SecTrustSetAnchorCertificates(_ trust: SecTrust, _ anchors: CFArray?) -> Int32 {
    trust.anchors = (anchors ?? []).compactMap { ($0 as? SecCertificate)?.data }
    return SecTrustSetAnchorCertificatesOnly(trust, true)
}

// swift-format-ignore: AlwaysUseLowerCamelCase
public func SecTrustSetAnchorCertificatesOnly(_ trust: SecTrust, _ only: Bool) -> Int32 {
    trust.trustsSystem = !only
    return errSecSuccess
}

// swift-format-ignore: AlwaysUseLowerCamelCase
public func SecTrustSetNetworkFetchAllowed(_ trust: SecTrust, _ allowFetch: Bool) -> Int32 { errSecSuccess }

// swift-format-ignore: AlwaysUseLowerCamelCase
public func SecTrustEvaluateWithError(_ trust: SecTrust, _ error: UnsafeMutablePointer<(any Error)?>?) -> Bool {
    trust.authority.map(trust.anchors.contains) ?? trust.trustsSystem
}

extension URLProtectionSpace {
    public var serverTrust: SecTrust? { nil }
}

extension URLCredential {
    public convenience init(trust: SecTrust) { self.init(user: "", password: "", persistence: .none) }
}
