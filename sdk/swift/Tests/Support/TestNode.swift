import Foundation
import Ringfleet

/// Real nodes on loopback, one for each list of flags. Tests share them, so each test has users of its own.
@MainActor
enum TestNode {
    private static var nodes: [[String]: (process: Process, input: Pipe, log: URL)] = [:]

    static func url(_ flags: String...) async throws -> URL {
        let log = try nodes[flags]?.log ?? start(flags)
        let output = { (try? String(contentsOf: log, encoding: .utf8)) ?? "" }
        return try await eventually("a node, whose output is: \(output())") {
            let words = output().split(whereSeparator: \.isWhitespace)
            return words.first { $0.hasPrefix("ws://") }.flatMap { URL(string: String($0)) }
        }
    }

    static func newUser(_ name: String) -> String {
        "\(name)-\(UInt32.random(in: 0 ... .max))"
    }

    /// The node runs under a shell, which stops the node when the shell's input closes. That happens when the test
    /// process exits. It has a working directory of its own, because a node with tokens keeps files there.
    private static func start(_ flags: [String]) throws -> URL {
        guard let binary = ProcessInfo.processInfo.environment["TEST_NODE"] else {
            throw TestFailure(description: "set TEST_NODE to the binary of a node, or run make swift")
        }
        let log = FileManager.default.temporaryDirectory.appendingPathComponent("ringfleet-\(UUID()).log")
        let script = #"mkdir "$0.d"; cd "$0.d"; env -i "$@" >"$0" 2>&1 & read -r _; kill -KILL $!; rm -r "$0" "$0.d""#
        let addresses = [
            "client": "127.0.0.1:0", "peer": "127.0.0.1:0", "admin": "127.0.0.1:0", "api": "off", "gossip": "off",
        ]
        let (process, input) = (Process(), Pipe())
        process.executableURL = URL(fileURLWithPath: "/bin/sh")
        process.arguments = ["-c", script, log.path, binary] + addresses.map { "--\($0)-address=\($1)" } + flags
        process.standardInput = input
        process.standardOutput = FileHandle.nullDevice
        process.standardError = FileHandle.nullDevice
        try process.run()
        nodes[flags] = (process, input, log)
        return log
    }
}

/// The real network, with a record of the frames and with faults.
final class Tap: Transport {
    struct State {
        var sent: [String] = []
        var received: [String] = []
        /// The client's frames that have this text are held back.
        var holding: String?
        var held: [String] = []
        var isCut = false
        var failsNextConnection = false
        var sockets: [any Socket] = []
    }

    private struct TappedSocket: Socket {
        let socket: (any Socket)?
        let tap: Tap

        func send(_ text: String) {
            let isHeld = tap.state.withLock { state in
                state.sent.append(text)
                guard let holding = state.holding, text.contains(holding) else { return false }
                state.held.append(text)
                return true
            }
            if !isHeld { socket?.send(text) }
        }

        func close() {
            socket?.close()
        }
    }

    let state = Locked(State())

    func hasSent(_ text: String) -> Bool {
        state.withLock { $0.sent.contains { $0.contains(text) } }
    }

    func hasReceived(_ text: String) -> Bool {
        state.withLock { $0.received.contains { $0.contains(text) } }
    }

    func hold(_ text: String) {
        state.withLock { $0.holding = text }
    }

    func release() {
        state.withLock { state in
            for text in state.held { state.sockets.last?.send(text) }
            (state.holding, state.held) = (nil, [])
        }
    }

    /// Closes the connection, and lets no new one open.
    func cut() {
        state.withLock { $0.isCut = true }
        for socket in state.withLock({ $0.sockets }) { socket.close() }
    }

    func connect(to url: URL, subprotocol: String, events: @escaping @Sendable (SocketEvent) -> Void) -> any Socket {
        let fails = state.withLock { state in
            defer { state.failsNextConnection = false }
            return state.failsNextConnection
        }
        if fails { DispatchQueue.global().async { events(.closed(code: 0, reason: "no route")) } }
        if fails || state.withLock({ $0.isCut }) { return TappedSocket(socket: nil, tap: self) }
        let socket = SystemTransport().connect(to: url, subprotocol: subprotocol) { [state] event in
            if case .received(let text) = event { state.withLock { $0.received.append(text) } }
            events(event)
        }
        state.withLock { $0.sockets.append(socket) }
        return TappedSocket(socket: socket, tap: self)
    }

    func perform(_ request: HTTPRequest, completion: @escaping @Sendable (HTTPResponse?) -> Void) {
        completion(nil)
    }
}
