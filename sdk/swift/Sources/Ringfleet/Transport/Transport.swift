import Foundation

/// How a client reaches the network. Replace it to use another WebSocket library, or to test an app without a node.
///
/// All methods must return at once. Their callbacks may come on any thread.
public protocol Transport: Sendable {
    /// Begins to open a WebSocket. `events` gets the socket's events one after the other.
    func connect(to url: URL, subprotocol: String, events: @escaping @Sendable (SocketEvent) -> Void) -> any Socket

    /// Requests the link of a push. `completion` is called once, with nil if there is no response in time.
    func perform(_ request: HTTPRequest, completion: @escaping @Sendable (HTTPResponse?) -> Void)
}

/// A WebSocket of a ``Transport``.
public protocol Socket: Sendable {
    /// Sends a text message. Messages keep their order.
    func send(_ text: String)

    /// Closes the socket, or stops opening it. The client ignores later events.
    func close()
}

public enum SocketEvent: Sendable {
    case opened
    case received(String)
    /// The socket has closed, has broken, or could not be opened. The code is 0 if there was no close frame.
    case closed(code: Int, reason: String)
    /// The server has answered the upgrade with another HTTP status than 101.
    case refused(status: Int, retryAfter: Duration?)

    /// `retryAfter` is the header: seconds, or a date from a proxy.
    static func refused(status: Int, header retryAfter: String?) -> SocketEvent {
        let formatter = DateFormatter()
        formatter.locale = Locale(identifier: "en_US_POSIX")
        formatter.dateFormat = "EEE, dd MMM yyyy HH:mm:ss zzz"
        let seconds = retryAfter.flatMap {
            UInt32($0).map { Double($0) } ?? formatter.date(from: $0)?.timeIntervalSinceNow
        }
        return .refused(status: status, retryAfter: seconds.map { .seconds(max($0, 0)) })
    }
}

public struct HTTPRequest: Sendable {
    public let method: String
    public let url: URL
    /// Plain text in UTF-8. It may be empty.
    public let body: Data
    public let timeout: Duration
}

public struct HTTPResponse: Sendable {
    public let status: Int
    public let body: Data

    public init(status: Int, body: Data) {
        self.status = status
        self.body = body
    }
}
