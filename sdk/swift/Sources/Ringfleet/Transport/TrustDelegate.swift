import Foundation

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif
#if canImport(Security)
import Security
#endif

/// Lets a `URLSession` trust the certificate authorities that the app bundles.
class TrustDelegate: NSObject, URLSessionDelegate, @unchecked Sendable {
    private let authorities: [Data]

    init(authorities: [Data]) {
        self.authorities = authorities
    }

    #if canImport(Security)
    var anchors: [SecCertificate] { authorities.compactMap { SecCertificateCreateWithData(nil, $0 as CFData) } }

    /// The system still checks the host name and the dates, because the policy of `trust` stays unchanged.
    func accepts(_ trust: SecTrust) -> Bool {
        !authorities.isEmpty && SecTrustSetAnchorCertificates(trust, anchors as CFArray) == errSecSuccess
            && SecTrustSetAnchorCertificatesOnly(trust, false) == errSecSuccess
            && SecTrustEvaluateWithError(trust, nil)
    }

    func urlSession(
        _ session: URLSession, didReceive challenge: URLAuthenticationChallenge,
        completionHandler: @escaping @Sendable (URLSession.AuthChallengeDisposition, URLCredential?) -> Void
    ) {
        guard let trust = challenge.protectionSpace.serverTrust, accepts(trust) else {
            return completionHandler(.performDefaultHandling, nil)
        }
        completionHandler(.useCredential, URLCredential(trust: trust))
    }
    #endif
}
