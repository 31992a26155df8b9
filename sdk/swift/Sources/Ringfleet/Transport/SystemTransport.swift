import Foundation

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

/// The network of the system, through `URLSession`.
///
/// On Linux, `URLSession` splits long WebSocket messages and loses close codes. There this transport has a WebSocket of
/// its own, which is meant for tests and has no TLS.
public struct SystemTransport: Transport {
    public init() {}

    public func connect(
        to url: URL, subprotocol: String, events: @escaping @Sendable (SocketEvent) -> Void
    ) -> any Socket {
        #if canImport(Glibc)
            return PlainSocket(url: url, subprotocol: subprotocol, events: events)
        #else
            return URLSessionSocket(url: url, subprotocol: subprotocol, events: events)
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
        let task = URLSession.shared.dataTask(with: urlRequest) { body, response, error in
            guard error == nil, let response = response as? HTTPURLResponse else { return completion(nil) }
            completion(HTTPResponse(status: response.statusCode, body: body ?? Data()))
        }
        task.resume()
    }
}
