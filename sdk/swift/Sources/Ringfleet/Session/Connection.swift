import Foundation

/// The end of a connection, or of an attempt to open one.
struct Loss {
    let error: RingfleetError
    /// The code of the node's Ending, if there was one.
    var ending: Int?

    /// The server in front of the node has answered 401. That counts like the Ending UNAUTHORIZED.
    static func http401(at url: URL) -> Loss {
        let error = RingfleetError(.unauthorized, "\(url) answers with HTTP status 401", cause: "HTTP_401")
        return Loss(error: error, ending: 4502)
    }

    var isHTTP401: Bool { error.cause == "HTTP_401" }
}

/// The addresses of the nodes, which are tried in turn.
final class Addresses {
    private let urls: [URL]
    private var index: Int
    /// The `Retry-After` of each address that has refused an upgrade.
    private var blockedUntil: [URL: Duration] = [:]

    init(_ urls: [URL]) throws {
        guard !urls.isEmpty else { throw Check.invalid("a client needs the address of a node") }
        self.urls = try urls.map(Check.address)
        index = Int.random(in: urls.indices)
    }

    var count: Int { urls.count }

    /// When the first address may be tried again.
    var freeAt: Duration { urls.map { blockedUntil[$0] ?? .zero }.min() ?? .zero }

    func next(at now: Duration) -> URL {
        let order = (1...count).map { (index + $0) % count }
        index = order.first { blockedUntil[urls[$0]] ?? now <= now } ?? order[0]
        return urls[index]
    }

    func block(_ url: URL, until time: Duration) {
        blockedUntil[url] = time
    }

    /// The next attempt begins with the address after this one.
    func opened(_ url: URL) {
        index = urls.firstIndex(of: url) ?? index
    }
}

/// One attempt to connect, and the WebSocket that results from it.
///
/// A machine that has vanished does not answer at all, so the attempt opens further sockets: to the other addresses,
/// and for an active client to the same ones again, because a load balancer may choose another node. The earlier
/// sockets stay, because the line may only be slow. The socket that opens first is used.
final class Connection {
    /// A socket of the transport. It is created and used only in effects, because a transport may call back at once.
    private final class Link: Sendable {
        let url: URL
        let beganAt: Duration
        let socket = Locked<(any Socket)?>(nil)

        init(url: URL, beganAt: Duration) {
            self.url = url
            self.beganAt = beganAt
        }
    }

    private static let openAnother = Duration.seconds(2)

    let beganAt: Duration
    private unowned let session: Session
    private var token: String?
    private var opening: [Link] = []
    private var open: Link?
    private var tried = 0
    private var openAnotherAt: Duration?
    private var isClosed = false

    init(session: Session) {
        self.session = session
        beganAt = session.scheduler.now
    }

    private var scheduler: Scheduler { session.scheduler }

    /// Whether the Login was sent.
    var isOpen: Bool { open != nil }

    func start() {
        guard session.tokens.fetch != nil else { return openLink() }
        session.fetchToken { [self] result in
            if isClosed { return }
            switch result {
            case .success(let token):
                self.token = token
                openLink()
            case .failure(let error):
                session.lost(Loss(error: error))
            }
        }
    }

    func tick() {
        if scheduler.isDue(openAnotherAt) { openLink() }
    }

    func send(_ text: String) {
        guard let open else { return }
        scheduler.afterUnlock { open.socket.withLock { $0 }?.send(text) }
    }

    func close() {
        isClosed = true
        for link in open.map({ [$0] }) ?? opening { close(link) }
        open = nil
        opening = []
    }

    private func close(_ link: Link) {
        scheduler.afterUnlock { link.socket.withLock { $0.takeValue() }?.close() }
    }

    private func openLink() {
        let link = Link(url: session.addresses.next(at: scheduler.now), beganAt: scheduler.now)
        opening.append(link)
        tried += 1
        openAnotherAt = tried < session.addresses.count || session.isUrgent ? scheduler.now + Self.openAnother : nil
        let events = scheduler.callback { [self] (event: SocketEvent) in handle(event, of: link) }
        scheduler.afterUnlock { [transport = session.transport] in
            let socket = transport.connect(to: link.url, subprotocol: "ringfleet.v1.json", events: events)
            link.socket.withLock { $0 = socket }
        }
    }

    private func handle(_ event: SocketEvent, of link: Link) {
        guard link === open || opening.contains(where: { $0 === link }) else { return }
        switch event {
        case .opened:
            if isOpen { return }
            for other in opening where other !== link { close(other) }
            (open, opening, openAnotherAt) = (link, [], nil)
            session.addresses.opened(link.url)
            session.opened(after: scheduler.now - link.beganAt, token: token)
        case .received(let text):
            if link === open { session.receive(.decode(text)) }
        case .closed(let code, let reason) where (4000..<5000).contains(code):
            let error = RingfleetError(.init(ending: code), "the node has ended the connection: \(reason)")
            lose(link, Loss(error: error, ending: code))
        case .closed(_, let reason):
            let what = link === open ? "the connection to \(link.url) was lost" : "no node answers at \(link.url)"
            let error = RingfleetError(.unreachable, reason.isEmpty ? what : "\(what): \(reason)")
            // A first login may not be repeated after a failure, so it tries all addresses before it fails.
            lose(link, Loss(error: error), triesNext: session.state == .connecting)
        case .refused(401, _):
            lose(link, .http401(at: link.url), triesNext: true)
        case .refused(let status, let retryAfter):
            if let retryAfter {
                session.addresses.block(link.url, until: scheduler.now + min(retryAfter, .seconds(600)))
            }
            let error = RingfleetError(
                .unreachable, "\(link.url) answers with HTTP status \(status)", retryAfter: retryAfter)
            lose(link, Loss(error: error), triesNext: true)
        }
    }

    private func lose(_ link: Link, _ loss: Loss, triesNext: Bool = false) {
        // The transport has finished with this socket, so it needs no `close`.
        scheduler.afterUnlock { link.socket.withLock { $0 = nil } }
        if link === open { return session.lost(loss) }
        opening.removeAll { $0 === link }
        if triesNext && tried < session.addresses.count {
            openLink()
        } else if opening.isEmpty {
            session.lost(loss)
        }
    }
}

extension Optional {
    /// Returns the value, and leaves nil.
    package mutating func takeValue() -> Wrapped? {
        defer { self = nil }
        return self
    }
}
