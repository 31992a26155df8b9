import Foundation

/// Carries the connections of one client in a socket that belongs to your platform. Your server passes the messages to
/// a `TunnelServer`. Set it as ``Client/Configuration/transport``.
///
/// The socket may lose, repeat, delay and reorder messages. A missing message makes the client reconnect, and its calls
/// go on. docs/clients/protocol-tunnels.md has the rules.
public final class TunnelClient: Transport, @unchecked Sendable {
    /// One connection of the client.
    private final class Tunnel: @unchecked Sendable {
        let request = String(UInt64.random(in: 0...UInt64.max), radix: 36)
        let events: @Sendable (SocketEvent) -> Void
        /// It is nil until the node has answered.
        var id: String?
        var sent = 0
        var received = 0
        var confirmed = 0
        var cancelTimer: (@Sendable () -> Void)?
        /// The number of frames that the node has sent.
        var announced = 0
        var isClosing = false
        /// The frames that wait for an earlier frame, by their number.
        var early: [Int: String] = [:]
        var earlyBytes = 0
        var cancelGap: (@Sendable () -> Void)?

        init(events: @escaping @Sendable (SocketEvent) -> Void) {
            self.events = events
        }
    }

    private struct TunnelSocket: Socket {
        let client: TunnelClient
        let tunnel: Tunnel

        func send(_ text: String) {
            client.queue.async { client.send(text, in: tunnel) }
        }

        func close() {
            client.queue.async { client.end(tunnel, reason: nil) }
        }
    }

    /// The time after which a tunnel asks again for an answer that is missing.
    private static let repeatAfter = Duration.seconds(1)
    /// How long a tunnel waits for a frame that another message has overtaken.
    private static let gapTime = Duration.seconds(1)
    /// These limit the frames that wait for an earlier frame. A further one counts as lost.
    private static let maxEarly = 1024
    private static let maxEarlyBytes = 1 << 20

    private let sendMessage: @Sendable (String) throws -> Void
    private let links: any Transport
    private let clock: any SessionClock
    /// Only this queue uses `tunnels` and their variables.
    private let queue = DispatchQueue(label: "ringfleet tunnels", qos: .userInitiated)
    private var tunnels: [Tunnel] = []

    /// - Parameters:
    ///   - links: Requests the links of pushes, which do not pass through your socket.
    ///   - clock: The same clock as in the client's configuration.
    ///   - send: Sends a text to your server. It is called on a serial queue, and must not block. While the socket is
    ///     down, it should drop the text or throw.
    public init(
        links: any Transport = SystemTransport(), clock: any SessionClock = SystemClock(),
        send: @escaping @Sendable (String) throws -> Void
    ) {
        self.links = links
        self.clock = clock
        sendMessage = send
    }

    /// Handles a text of the `TunnelServer`, and ignores any other text.
    public func receive(_ message: String) {
        let fields = message.utf8.split(separator: UInt8(ascii: " "), maxSplits: 4, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        guard fields.count >= 4, let sent = Int(fields[2]), let received = Int(fields[3]) else { return }
        let (kind, id) = (fields[0], fields[1])
        let text = fields.count > 4 ? fields[4] : ""
        queue.async { [self] in
            if kind == "opened" { return open(request: id, as: text) }
            guard ["frame", "check", "ack", "close"].contains(kind) else { return }
            guard let tunnel = tunnels.first(where: { $0.id == id }) else {
                try? sendMessage("close \(id) 0 0 ")
                return
            }
            tunnel.confirmed = max(tunnel.confirmed, received)
            handle(kind, sent: sent, text: text, in: tunnel)
        }
    }

    /// Reports that your socket has ended. The client then opens a new tunnel.
    public func disconnected() {
        queue.async { [self] in
            for tunnel in tunnels {
                forget(tunnel)
                tunnel.events(.closed(code: 0, reason: "the platform's socket has ended"))
            }
        }
    }

    public func connect(
        to url: URL, subprotocol: String, events: @escaping @Sendable (SocketEvent) -> Void
    ) -> any Socket {
        let tunnel = Tunnel(events: events)
        queue.async { [self] in
            tunnels.append(tunnel)
            ask(tunnel)
        }
        return TunnelSocket(client: self, tunnel: tunnel)
    }

    public func perform(_ request: HTTPRequest, completion: @escaping @Sendable (HTTPResponse?) -> Void) {
        links.perform(request, completion: completion)
    }

    private func open(request: String, as id: String) {
        guard let tunnel = tunnels.first(where: { $0.request == request }), tunnel.id == nil else { return }
        tunnel.id = id
        tunnel.events(.opened)
    }

    private func handle(_ kind: String, sent: Int, text: String, in tunnel: Tunnel) {
        tunnel.announced = max(tunnel.announced, sent)
        switch kind {
        case "close": tunnel.isClosing = true
        case "check": try? post("ack", in: tunnel)
        case "frame" where sent == tunnel.received + 1: pass(text, in: tunnel)
        case "frame" where sent > tunnel.received: hold(text, number: sent, in: tunnel)
        default: break
        }
        if tunnel.received < tunnel.announced {
            awaitMissing(tunnel)
        } else if tunnel.isClosing {
            end(tunnel, reason: "the node has closed the tunnel")
        }
    }

    /// Passes on the next frame, and those that have waited for it.
    private func pass(_ next: String, in tunnel: Tunnel) {
        tunnel.cancelGap.takeValue()?()
        var due: String? = next
        while let frame = due {
            tunnel.received += 1
            tunnel.events(.received(frame))
            due = tunnel.early.removeValue(forKey: tunnel.received + 1)
            tunnel.earlyBytes -= due?.utf8.count ?? 0
        }
    }

    private func hold(_ frame: String, number: Int, in tunnel: Tunnel) {
        let bytes = tunnel.earlyBytes + frame.utf8.count
        guard tunnel.early.count < Self.maxEarly, bytes <= Self.maxEarlyBytes else { return }
        guard tunnel.early[number] == nil else { return }
        tunnel.early[number] = frame
        tunnel.earlyBytes = bytes
    }

    private func awaitMissing(_ tunnel: Tunnel) {
        guard tunnel.cancelGap == nil else { return }
        let missing = tunnel.received + 1
        tunnel.cancelGap = clock.schedule(at: clock.now + Self.gapTime) { [self] in
            queue.async { [self] in
                if tunnel.received < missing { end(tunnel, reason: "a message of the tunnel was lost") }
            }
        }
    }

    private func send(_ frame: String, in tunnel: Tunnel) {
        guard isLive(tunnel) else { return }
        tunnel.sent += 1
        awaitAnswer(tunnel)
        do {
            try post("frame", frame, in: tunnel)
        } catch {
            end(tunnel, reason: "the platform's socket has refused a message: \(error)")
        }
    }

    private func post(_ kind: String, _ text: String = "", in tunnel: Tunnel) throws {
        try sendMessage("\(kind) \(tunnel.id ?? tunnel.request) \(tunnel.sent) \(tunnel.received) \(text)")
    }

    /// Asks the node for what is missing: the answer to the request, or the confirmation of the frames.
    private func ask(_ tunnel: Tunnel) {
        let isAnswered = tunnel.id != nil && tunnel.confirmed >= tunnel.sent
        guard isLive(tunnel), !isAnswered else { return }
        awaitAnswer(tunnel)
        try? post(tunnel.id == nil ? "open" : "check", in: tunnel)
    }

    private func awaitAnswer(_ tunnel: Tunnel) {
        guard tunnel.cancelTimer == nil else { return }
        tunnel.cancelTimer = clock.schedule(at: clock.now + Self.repeatAfter) { [self] in
            queue.async { [self] in
                tunnel.cancelTimer = nil
                ask(tunnel)
            }
        }
    }

    /// Ends a tunnel, and tells the node. `reason` is nil if the client itself has closed the tunnel.
    private func end(_ tunnel: Tunnel, reason: String?) {
        guard isLive(tunnel) else { return }
        forget(tunnel)
        if tunnel.id != nil { try? post("close", in: tunnel) }
        if let reason { tunnel.events(.closed(code: 0, reason: reason)) }
    }

    private func isLive(_ tunnel: Tunnel) -> Bool {
        tunnels.contains { $0 === tunnel }
    }

    private func forget(_ tunnel: Tunnel) {
        tunnels.removeAll { $0 === tunnel }
        tunnel.cancelTimer.takeValue()?()
        tunnel.cancelGap.takeValue()?()
    }
}
