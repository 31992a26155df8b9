/// Negotiates one connection with one leg of the other side, and restarts ICE.
///
/// Only the side that has the turn makes an offer, and the other side asks for the turn first. Offers therefore never
/// collide, and no description is rolled back.
@MainActor
final class Negotiation {
    private typealias Step = @MainActor @Sendable () async throws -> Void

    /// A path that is only disconnected often recovers by itself within this time.
    private static let firstRestart = Duration.seconds(3)
    private static let nextRestart = Duration.seconds(10)
    private static let sendAgain = Duration.milliseconds(250)
    private static let askAgain = Duration.seconds(1)
    private static let statsInterval = Duration.seconds(2)

    private let call: Call
    private let connection: any PeerConnection
    /// It is used only under the client's lock.
    private let link: Link
    private let usesNodeServers: Bool
    /// The steps run one after the other, from the accept on.
    private let steps = AsyncStream.makeStream(of: Step.self)
    private var tasks: [Task<Void, Never>] = []
    private var restarts: Task<Void, any Error>?
    private var measuring: Task<Void, any Error>?
    private var stats = StatsReader()
    private var appliedServers: IceConfiguration?

    private var hasTurn = false
    private var awaitsTurn = false
    private var owesTurn = false
    private var needsOffer = false
    private var awaitsAnswer = false
    /// This side has begun its first offer or answer, which covers all tracks that were added before.
    private var hasBegun = false

    init(
        _ call: Call, _ connection: any PeerConnection, link: Link, nodeServers: Bool,
        onError: @escaping @MainActor (any Error) -> Void
    ) {
        self.call = call
        self.connection = connection
        self.link = link
        usesNodeServers = nodeServers
        report(isConnected: false)
        let watching = Task {
            for await event in connection.events where !Task.isCancelled { handle(event) }
        }
        let negotiating = Task {
            do {
                try await run()
            } catch {
                steps.continuation.finish()
                if !Task.isCancelled && call.core.read({ isCurrent }) { onError(error) }
            }
        }
        tasks = [watching, negotiating]
    }

    func followHold() {
        let isMemberHeld = call.core.read { seat?.member.isHeld }
        connection.setPaused(call.isHeld || isMemberHeld ?? call.isPeerHeld)
    }

    func close() {
        for task in tasks { task.cancel() }
        restarts?.cancel()
        connection.close()
        report(isConnected: false)
    }

    /// False once another leg has replaced the other side, which is a moment before `close`. It needs the client's
    /// lock.
    private var isCurrent: Bool { call.record.links.contains { $0 === link } }

    /// Nil in a call of two. It needs the client's lock.
    private var seat: Roster.Seat? { call.record.main.roster?[link.user] }

    private var clock: any SessionClock { call.core.scheduler.clock }

    private func report(isConnected: Bool) {
        call.core.run { call.record.reportMedia(isConnected: isConnected, from: link.user) }
        measuring.takeValue()?.cancel()
        if isConnected { measuring = Task { try await measure() } }
    }

    private func measure() async throws {
        while true {
            try await clock.sleep(for: Self.statsInterval)
            try Task.checkCancellation()
            let entries = await connection.statsEntries()
            try Task.checkCancellation()
            if !entries.isEmpty { call.reportStats(stats.read(entries), from: call.core.read { link.user }) }
        }
    }

    private func run() async throws {
        guard await call.answered.isAccepted, !Task.isCancelled else { return }
        // Both sides send a first message, because an app that has not called `connect` yet may consume one of them.
        owesTurn = call.core.read { seat?.leads ?? (call.record.status.direction == .incoming) }
        needsOffer = !owesTurn
        let reading = Task { await readSignals() }
        defer { reading.cancel() }
        try await proceed()
        for await step in steps.stream {
            try Task.checkCancellation()
            try await step()
            try Task.checkCancellation()
            try await proceed()
        }
    }

    /// Takes one message at a time, so that the mailbox limits how much the other side can queue here.
    private func readSignals() async {
        for await message in call.core.read({ link.signals }).stream {
            guard let signal = Signal.decode(message.text) else { continue }
            let done = Attempt<Void>()
            steps.continuation.yield { [weak self] in
                try await self?.receive(signal)
                done.resolve(.success(()))
            }
            try? await done.get()
        }
    }

    private func receive(_ signal: Signal) async throws {
        switch signal.webrtc {
        case .ask:
            owesTurn = true
        case .turn:
            (hasTurn, awaitsTurn) = (true, false)
        case .offer:
            try await beginDescription()
            let answer = try await connection.makeAnswer(to: signal.sdp ?? "")
            try await send(Signal(webrtc: .answer, sdp: answer))
            followHold()
        case .answer:
            try await connection.setAnswer(signal.sdp ?? "")
            awaitsAnswer = false
            followHold()
        case .candidate:
            // A candidate may be out of date after an ICE restart, and the other candidates may still work.
            if let candidate = signal.candidate { try? await connection.add(candidate) }
        case .devices:
            call.core.run { link.devices = signal }
        }
    }

    private func proceed() async throws {
        if awaitsAnswer { return }
        if owesTurn {
            (owesTurn, hasTurn) = (false, false)
            try await send(Signal(webrtc: .turn))
        }
        guard needsOffer, !awaitsTurn else { return }
        guard hasTurn else {
            awaitsTurn = true
            return try await send(Signal(webrtc: .ask))
        }
        try await beginDescription()
        awaitsAnswer = true
        try await send(Signal(webrtc: .offer, sdp: try await connection.makeOffer()))
    }

    /// Any offer may restart ICE, which needs a valid credential on both sides.
    private func beginDescription() async throws {
        if usesNodeServers {
            let servers = try await fetchServers()
            try Task.checkCancellation()
            if !servers.servers.isEmpty && servers != appliedServers {
                try connection.setIceConfiguration(servers)
                appliedServers = servers
            }
        }
        hasBegun = true
        needsOffer = false  // The connection asks again if an answer does not cover everything.
    }

    private func fetchServers() async throws -> IceConfiguration {
        while true {
            if let servers = try? await call.iceConfiguration() { return servers }
            try await clock.sleep(for: Self.askAgain)
        }
    }

    private func send(_ signal: Signal) async throws {
        let text = signal.text
        while true {
            try Task.checkCancellation()
            do {
                return try call.core.run {
                    if isCurrent { _ = try call.record.send(text, over: [link]) }
                }
            } catch let error as RingfleetError where error.isTemporary {
                try await clock.sleep(for: Self.sendAgain)
            }
        }
    }

    private func handle(_ event: PeerConnectionEvent) {
        switch event {
        case .negotiationNeeded:
            guard hasBegun else { return }
            needsOffer = true
            steps.continuation.yield {}
        case .candidate(let candidate):
            steps.continuation.yield { [weak self] in
                try await self?.send(Signal(webrtc: .candidate, candidate: candidate))
            }
        case .connected:
            restarts.takeValue()?.cancel()
            report(isConnected: true)
        case .connecting:
            report(isConnected: false)
        case .disconnected:
            losePath(restartingAfter: Self.firstRestart)
        case .failed:
            losePath(restartingAfter: .zero)
        }
    }

    /// Restarts continue until there is a path, because a restart that finds no network causes no further event.
    private func losePath(restartingAfter delay: Duration) {
        report(isConnected: false)
        guard restarts == nil else { return }
        restarts = Task {
            if delay > .zero { try await clock.sleep(for: delay) }
            while !Task.isCancelled {
                connection.restartIce()
                try await clock.sleep(for: Self.nextRestart)
            }
        }
    }
}
