import Foundation
import Ringfleet

/// A node that the test plays, and a clock that moves only when the test moves it.
final class FakeNode: Transport, Socket, SessionClock {
    private struct State {
        var events: (@Sendable (SocketEvent) -> Void)?
        var sent: [String] = []
        var requests: [(request: HTTPRequest, completion: @Sendable (HTTPResponse?) -> Void)] = []
        var now = Duration.zero
        var timers: [UUID: (time: Duration, action: @Sendable () -> Void)] = [:]
    }

    /// The example of docs/clients/protocol.md, and its `call_uuid`.
    static let id = "13qbliacib1dfh7kl2vt8av5p0"
    static let uuid = "08F4BAC9-4C92-42D7-84F4-A8BFD42BE5C8"

    static var push: Push { Push(payload) }

    static var payload: [AnyHashable: Any] {
        [
            "kind": "ring", "invitation": id, "caller": "alice", "callee": "bob", "aps": ["alert": 1],
            "caller_name": "Dr. Zoë Müller", "caller_picture": "https://node.test/zoe.png", "video": "true",
            "ringing_url": "https://node.test/ringing", "decline_url": "https://node.test/decline",
            "unregister_url": "https://node.test/unregister",
        ]
    }

    private let state = Locked(State())

    var configuration: Client.Configuration {
        var configuration = Client.Configuration(urls: [URL(string: "wss://node.test")].compactMap { $0 })
        configuration.user = "bob"
        configuration.transport = self
        configuration.clock = self
        return configuration
    }

    // MARK: What the test does

    /// Opens the socket that the client asks for, and answers its Login. Returns the Login.
    @MainActor
    @discardableResult
    func welcome(_ fields: String = "") async throws -> [String: Any] {
        try await open()
        let login = try await take("login")
        write(#"{"welcome":{"user":"bob","stamp":"1","callGraceMs":60000\#(fields)}}"#)
        return login
    }

    @MainActor
    func open() async throws {
        try await eventually("a socket") { state.withLock { $0.events } }(.opened)
    }

    func write(_ frame: String) {
        state.withLock { $0.events }?(.received(frame))
    }

    func view(_ side: String, _ name: String, id: String = FakeNode.id, _ fields: String = "") {
        let state = "\(side.uppercased())_INVITATION_STATE_\(name)"
        write(#"{"\#(side)":{"invitationId":"\#(id)","state":"\#(state)","caller":"alice"\#(fields)}}"#)
    }

    /// Removes the client's oldest frame of a kind, and returns its fields.
    @MainActor
    @discardableResult
    func take(_ kind: String) async throws -> [String: Any] {
        let text = try await eventually("the frame \(kind)") {
            state.withLock { state in
                state.sent.firstIndex { $0.hasPrefix(#"{"\#(kind)""#) }.map { state.sent.remove(at: $0) }
            }
        }
        let frame = try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
        return frame?[kind] as? [String: Any] ?? [:]
    }

    var hasSocket: Bool { state.withLock { $0.events != nil } }
    var sent: [String] { state.withLock { $0.sent } }

    /// Answers the oldest request for a link, and returns its body.
    @MainActor
    @discardableResult
    func respond(to link: String, with body: String) async throws -> String {
        let (request, completion) = try await eventually("a request for \(link)") {
            state.withLock { state in
                state.requests.firstIndex { $0.request.url.path == link }.map { state.requests.remove(at: $0) }
            }
        }
        completion(HTTPResponse(status: 200, body: Data(body.utf8)))
        return String(decoding: request.body, as: UTF8.self)
    }

    /// Waits until a task has set a timer for this delay, and lets that time pass.
    @MainActor
    func fireTimer(after delay: Duration) async throws {
        try await until("a timer of \(delay)") {
            state.withLock { state in state.timers.values.contains { $0.time == state.now + delay } }
        }
        advance(by: delay)
    }

    func advance(by time: Duration) {
        let end = now + time
        while true {
            let action = state.withLock { state -> (@Sendable () -> Void)? in
                let next = state.timers.filter { $0.value.time <= end }.min { $0.value.time < $1.value.time }
                state.now = max(state.now, next?.value.time ?? end)
                return next.flatMap { state.timers.removeValue(forKey: $0.key)?.action }
            }
            guard let action else { return }
            action()
        }
    }

    // MARK: What the client uses

    func connect(to url: URL, subprotocol: String, events: @escaping @Sendable (SocketEvent) -> Void) -> any Socket {
        state.withLock { $0.events = events }
        return self
    }

    func perform(_ request: HTTPRequest, completion: @escaping @Sendable (HTTPResponse?) -> Void) {
        state.withLock { $0.requests.append((request, completion)) }
    }

    func send(_ text: String) {
        state.withLock { $0.sent.append(text) }
    }

    func close() {
        _ = state.withLock { $0.events.takeValue() }
    }

    var now: Duration { state.withLock { $0.now } }

    var date: Date { Date(timeIntervalSince1970: 1_800_000_000) }

    func schedule(at time: Duration, _ action: @escaping @Sendable () -> Void) -> @Sendable () -> Void {
        let id = UUID()
        state.withLock { $0.timers[id] = (time, action) }
        return { [state] in _ = state.withLock { $0.timers.removeValue(forKey: id) } }
    }
}
