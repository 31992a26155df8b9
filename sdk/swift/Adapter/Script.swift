import Foundation
import Ringfleet

/// The fake clock and the fake network of scripted clients. The runner plays the node.
final class Script: SessionClock {
    private struct State {
        var now = Duration.zero
        var lastNumber = 0
        var timers: [Int: (time: Duration, action: @Sendable () -> Void)] = [:]
        var lastSocket = 0
        var sockets: [Int: @Sendable (SocketEvent) -> Void] = [:]
        var lastRequest = 0
        var requests: [Int: @Sendable (HTTPResponse?) -> Void] = [:]
    }

    private let state = Locked(State())

    var now: Duration { state.withLock { $0.now } }

    var date: Date { Date(timeIntervalSince1970: 1_800_000_000 + now / .seconds(1)) }

    func schedule(at time: Duration, _ action: @escaping @Sendable () -> Void) -> @Sendable () -> Void {
        let number = state.withLock { state in
            state.lastNumber += 1
            state.timers[state.lastNumber] = (time, action)
            return state.lastNumber
        }
        return { [state] in _ = state.withLock { $0.timers.removeValue(forKey: number) } }
    }

    /// Silences the clients of this script, because nothing fires their timers or sockets any more.
    func stop() {
        _ = state.withLock { state in
            defer { state = State() }
            return state
        }
    }

    /// Returns false if the command is not about time or the network.
    func handle(_ command: Command) -> Bool {
        let socket = state.withLock { $0.sockets[command.number("socket")] }
        switch command["do"] {
        case "advance":
            advance(by: .milliseconds(command.number("ms")))
        case "sleep":
            state.withLock { $0.now += .milliseconds(command.number("ms")) }
            advance(by: .zero)
        case "opened":
            socket?(.opened)
        case "received":
            socket?(.received(command["text"]))
        case "closed" where command.number("status") != 0:
            socket?(.refused(status: command.number("status"), retryAfter: command.time("retryAfterMs")))
        case "closed":
            socket?(.closed(code: command.number("code"), reason: ""))
        case "responded":
            let response = HTTPResponse(status: command.number("status"), body: Data(command["body"].utf8))
            let completion = state.withLock { $0.requests.removeValue(forKey: command.number("request")) }
            completion?(response.status == 0 ? nil : response)
        default:
            return false
        }
        return true
    }

    private func advance(by time: Duration) {
        let end = now + time
        while let action = takeTimer(dueBy: end) {
            action()
            Loop.drain()
        }
        state.withLock { $0.now = end }
    }

    private func takeTimer(dueBy end: Duration) -> (@Sendable () -> Void)? {
        state.withLock { state in
            guard let (number, timer) = state.timers.min(by: { ($0.value.time, $0.key) < ($1.value.time, $1.key) }),
                timer.time <= end
            else { return nil }
            state.timers[number] = nil
            state.now = max(state.now, timer.time)
            return timer.action
        }
    }

    /// The network of one client.
    struct Network: Transport {
        let script: Script
        let client: String

        func connect(to url: URL, subprotocol: String, events: @escaping @Sendable (SocketEvent) -> Void) -> any Socket
        {
            let number = script.state.withLock { state in
                state.lastSocket += 1
                state.sockets[state.lastSocket] = events
                return state.lastSocket
            }
            tell("connect", ["socket": number, "url": url.absoluteString])
            return FakeSocket(network: self, number: number)
        }

        func perform(_ request: HTTPRequest, completion: @escaping @Sendable (HTTPResponse?) -> Void) {
            let number = script.state.withLock { state in
                state.lastRequest += 1
                state.requests[state.lastRequest] = completion
                return state.lastRequest
            }
            let body = String(decoding: request.body, as: UTF8.self)
            tell(
                "request",
                ["request": number, "method": request.method, "url": request.url.absoluteString, "body": body])
        }

        fileprivate func tell(_ event: String, _ fields: Fields) {
            emit(event, fields + ["client": client, "at": script.now.milliseconds])
        }
    }

    private struct FakeSocket: Socket {
        let network: Network
        let number: Int

        func send(_ text: String) {
            network.tell("sent", ["socket": number, "text": text])
        }

        func close() {
            network.tell("close", ["socket": number])
        }
    }
}
