import Foundation

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

/// The network of the system, through `URLSession`.
///
/// On Linux, `URLSession` splits long WebSocket messages and loses close codes. There this transport has a WebSocket of
/// its own, which is meant for tests and has no TLS.
public struct SystemTransport: Transport {
    private let authorities: [Data]

    public init() {
        authorities = []
    }

    #if canImport(Security)
    /// Trusts these certificate authorities in addition to the system's, for the nodes and for the links of pushes.
    ///
    /// - Throws: ``RingfleetError`` if one of them is not a certificate in the format DER.
    public init(authorities: [Data]) throws {
        guard TrustDelegate(authorities: authorities).anchors.count == authorities.count else {
            throw RingfleetError(.invalidArgument, "an authority must be DER: use openssl x509 -outform der")
        }
        self.authorities = authorities
    }
    #endif

    public func connect(
        to url: URL, subprotocol: String, events: @escaping @Sendable (SocketEvent) -> Void
    ) -> any Socket {
        #if canImport(Glibc)
        return PlainSocket(url: url, subprotocol: subprotocol, events: events)
        #else
        return URLSessionSocket(url: url, subprotocol: subprotocol, authorities: authorities, events: events)
        #endif
    }

    public func perform(_ request: HTTPRequest, completion: @escaping @Sendable (HTTPResponse?) -> Void) {
        var urlRequest = URLRequest(url: request.url)
        urlRequest.httpMethod = request.method
        urlRequest.cachePolicy = .reloadIgnoringLocalCacheData
        urlRequest.timeoutInterval = request.timeout / Duration.seconds(1)
        if !request.body.isEmpty {
            urlRequest.httpBody = request.body
            urlRequest.setValue("text/plain; charset=utf-8", forHTTPHeaderField: "Content-Type")
        }
        let delegate = authorities.isEmpty ? nil : TrustDelegate(authorities: authorities)
        let ownSession = delegate.map { URLSession(configuration: .ephemeral, delegate: $0, delegateQueue: nil) }
        let task = (ownSession ?? .shared).dataTask(with: urlRequest) { body, response, error in
            guard error == nil, let response = response as? HTTPURLResponse else { return completion(nil) }
            completion(HTTPResponse(status: response.statusCode, body: body ?? Data()))
        }
        task.resume()
        ownSession?.finishTasksAndInvalidate()
    }
}
