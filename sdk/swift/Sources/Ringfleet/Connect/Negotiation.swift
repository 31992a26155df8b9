/// Negotiates one connection with one leg of the other side, and restarts ICE.
///
/// Only the side that has the turn makes an offer, and the other side asks for the turn first. Offers therefore never
/// collide, and no description is rolled back. The exception is an early offer, which the caller makes without the turn
/// before the call is active (docs/clients/protocol-media.md).
@MainActor
final class Negotiation {
    private typealias Step = @MainActor @Sendable () async throws -> Void

    /// A path that is only disconnected often recovers by itself within this time.
    private static let firstRestart = Duration.seconds(3)
    private static let nextRestart = Duration.seconds(10)
    /// The network may have changed since a caller has gathered its candidates during the ring.
    private static let earlyRestart = Duration.seconds(5)
    private static let firstRelayCheck = Duration.milliseconds(500)
    private static let maxRelayCheck = Duration.seconds(5)
    private static let sendAgain = Duration.milliseconds(250)
    private static let askAgain = Duration.seconds(1)
    private static let statsInterval = Duration.seconds(2)

    private(set) var isClosed = false

    private let call: Call
    private let connection: any PeerConnection
    /// It is used only under the client's lock.
    private let link: Link
    private let microphone: MicrophoneWatcher
    private let usesNodeServers: Bool
    /// The steps run one after the other.
    private let steps = AsyncStream.makeStream(of: Step.self)
    private var tasks: [Task<Void, Never>] = []
    private var reading: Task<Void, Never>?
    private var restarts: Task<Void, any Error>?
    private var measuring: Task<Void, any Error>?
    private var relayChecks: Task<Void, any Error>?
    private var gathering = Gathering()
    private var hasPath = false
    private var stats = StatsReader()
    private var appliedServers: IceConfiguration?

    private var hasTurn = false
    private var awaitsTurn = false
    private var owesTurn = false
    private var needsOffer = false
    private var awaitsAnswer = false
    /// This side has begun its first offer or answer, which covers all tracks that were added before.
    private var hasBegun = false

    /// The call is answered. Until then no signal of the other side is applied.
    private var isActive = false
    /// This side has tried to make an early offer, whatever has become of it.
    private var hasTriedEarlyOffer = false
    /// The caller has set an early offer, and has received neither its answer nor the turn.
    private var hasOpenEarlyOffer = false
    /// The callee has answered an early offer. Until it receives the turn, an `ask` has crossed that answer.
    private var ignoresAsk = false
    /// The callee has answered an early offer, so its senders are paused until the call is active.
    private var isPausedUntilActive = false
    /// An answer that waits for the call to become active, because the senders could not be paused.
    private var keptAnswer: String?
    /// The candidates that the other side must not get yet. Nil once candidates are sent as they are found.
    private var keptCandidates: [IceCandidate]? = []

    init(
        _ call: Call, _ connection: any PeerConnection, link: Link, microphone: MicrophoneWatcher, nodeServers: Bool,
        onError: @escaping @MainActor (any Error) -> Void
    ) {
        self.call = call
        self.connection = connection
        self.link = link
        self.microphone = microphone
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
        if connection.allowsEarlyNegotiation { tasks.append(Task { await followEarlyStages() }) }
        tasks.append(Task { await awaitAnswer() })
    }

    /// A crossing call has made this side the callee, so the connection with its early offer must be replaced.
    var isCrossed: Bool { hasTriedEarlyOffer && call.direction == .incoming }

    private var isHeld: Bool {
        let isMemberHeld = call.core.read { seat?.member.isHeld }
        return call.isHeld || isMemberHeld ?? call.isPeerHeld
    }

    func followHold() {
        connection.setPaused(isHeld || isPausedUntilActive)
    }

    func close() {
        isClosed = true
        for task in tasks { task.cancel() }
        restarts?.cancel()
        relayChecks?.cancel()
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
        hasPath = isConnected
        microphone.note(nil, of: link)
        measuring.takeValue()?.cancel()
        if isConnected { measuring = Task { try await measure() } }
    }

    private func measure() async throws {
        while true {
            try await clock.sleep(for: Self.statsInterval)
            try Task.checkCancellation()
            let entries = await connection.statsEntries()
            try Task.checkCancellation()
            if entries.isEmpty { continue }
            call.reportStats(stats.read(entries), from: call.core.read { link.user })
            microphone.note(isHeld ? nil : stats.levels, of: link)
        }
    }

    private func run() async throws {
        defer { reading?.cancel() }
        for await step in steps.stream {
            try Task.checkCancellation()
            try await step()
            try Task.checkCancellation()
            if isActive { try await proceed() }
        }
    }

    // MARK: Until the call is active

    private func followEarlyStages() async {
        for await _ in call.core.read({ call.record.earlyOffer.changes.stream(startingWith: [()], limit: 1) }) {
            steps.continuation.yield { [weak self] in try await self?.prepare() }
        }
    }

    private func awaitAnswer() async {
        guard await call.answered.isAccepted else { return }
        steps.continuation.yield { [weak self] in try await self?.begin() }
    }

    private var earlyStage: EarlyOffer.Stage {
        call.core.read { link === call.record.pair ? call.record.earlyOffer.stage : .waiting }
    }

    private func prepare() async throws {
        if isActive || isCrossed { return }
        switch earlyStage {
        case .waiting: break
        case .mayOffer: if !hasTriedEarlyOffer { await makeEarlyOffer() }
        case .maySendCandidates: try await sendKeptCandidates()
        case .mayAnswer: try await answerEarlyOffer()
        }
    }

    /// After a failure the caller asks for the turn when the call is active, as it does without an early offer.
    private func makeEarlyOffer() async {
        hasTriedEarlyOffer = true
        do {
            try await beginDescription()
            let offer = try await describe()
            try Task.checkCancellation()
            hasOpenEarlyOffer = true
            call.core.run { call.record.earlyOffer.send(offer) }
        } catch {
            hasBegun = false
        }
    }

    /// After a failure the callee sends `turn` when the call is active, and so gets a new offer.
    private func answerEarlyOffer() async throws {
        guard !ignoresAsk else { return }
        guard let offer = call.core.run({ link === call.record.pair ? call.record.earlyOffer.take() : nil }) else {
            return
        }
        do {
            try await beginDescription()
            keptAnswer = try await describe(answering: offer)
        } catch {
            hasBegun = false
            return
        }
        try Task.checkCancellation()
        ignoresAsk = true
        if isActive { return }
        // With this answer a modified caller could connect and receive media without confirming the accept.
        isPausedUntilActive = true
        followHold()
        if await connection.areSendersPaused() { try await sendKeptAnswer() }
    }

    /// Takes up the part of the caller or of the callee when the call has become active.
    private func begin() async throws {
        if isCrossed { return }
        isActive = true
        let isCallee = call.core.read { seat?.leads ?? (call.record.status.direction == .incoming) }
        if hasOpenEarlyOffer {
            restartIce(after: Self.earlyRestart)
            let isAnswered = call.core.read { call.record.earlyOffer.isAnsweredByConfirmedDevice }
            if !isAnswered { try await send(Signal(webrtc: .ask)) }
        } else {
            if isCallee { try await answerEarlyOffer() }
            try Task.checkCancellation()
            isPausedUntilActive = false
            if ignoresAsk { followHold() }
            try await sendKeptAnswer()
            if ignoresAsk { awaitRelay(after: Self.firstRelayCheck) }
            // Both sides send a first message, because an app that has not called `connect` yet may consume one.
            owesTurn = isCallee && !ignoresAsk
            if !isCallee { needsOffer = true }
        }
        reading = Task { await readSignals() }
    }

    private func sendKeptAnswer() async throws {
        guard let answer = keptAnswer.takeValue() else { return }
        try await send(Signal(webrtc: .answer, sdp: answer))
        try await sendKeptCandidates()
    }

    /// Leaves out the candidates that a description has just brought to the other side.
    private func sendKeptCandidates(exceptIn sdp: String = "") async throws {
        for candidate in keptCandidates.takeValue() ?? [] where !candidate.isListed(in: sdp) {
            try await send(Signal(webrtc: .candidate, candidate: candidate))
        }
    }

    private func sendOrKeep(_ candidate: IceCandidate) async throws {
        guard keptCandidates != nil else { return try await send(Signal(webrtc: .candidate, candidate: candidate)) }
        keptCandidates?.append(candidate)
    }

    // MARK: Signals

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
            if !ignoresAsk { owesTurn = true }
        case .turn:
            (hasTurn, awaitsTurn) = (true, false)
            ignoresAsk = false
            if hasOpenEarlyOffer { needsOffer = true }  // The callee has not used the early offer.
            hasOpenEarlyOffer = false
        case .offer:
            try await beginDescription()
            let answer = try await describe(answering: signal.sdp ?? "")
            try await send(Signal(webrtc: .answer, sdp: answer))
            followHold()
            awaitRelay(after: Self.firstRelayCheck)
            try await sendKeptCandidates(exceptIn: answer)
        case .answer:
            try await connection.setAnswer(signal.sdp ?? "")
            awaitsAnswer = false
            awaitRelay(after: Self.firstRelayCheck)
            followHold()
            if hasOpenEarlyOffer { hasTurn = true }
            hasOpenEarlyOffer = false
            try await sendKeptCandidates()
        case .candidate:
            // A candidate may be out of date after an ICE restart, and the other candidates may still work.
            if let candidate = signal.candidate { try? await connection.add(candidate) }
        case .devices:
            call.core.run { link.screenStreamID = signal.screen }
        }
    }

    private func proceed() async throws {
        if awaitsAnswer || hasOpenEarlyOffer { return }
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
        let offer = try await describe()
        try await send(Signal(webrtc: .offer, sdp: offer))
        try await sendKeptCandidates(exceptIn: offer)
    }

    /// Any offer may restart ICE, which needs a valid credential on both sides.
    private func beginDescription() async throws {
        let servers = try await fetchServers()
        try Task.checkCancellation()
        let saysSomething = !servers.servers.isEmpty || servers.relayOnly
        if saysSomething && servers != appliedServers {
            try connection.setIceConfiguration(servers)
            appliedServers = servers
        }
        hasBegun = true
        needsOffer = false  // The connection asks again if an answer does not cover everything.
    }

    /// Sets and returns the local description, which is an offer unless it answers one.
    private func describe(answering offer: String? = nil) async throws -> String {
        let sdp: String
        if let offer {
            sdp = try await connection.makeAnswer(to: offer)
        } else {
            sdp = try await connection.makeOffer()
        }
        gathering.note(sdp, with: appliedServers)
        return sdp
    }

    private func fetchServers() async throws -> IceConfiguration {
        guard usesNodeServers else { return IceConfiguration(servers: [], relayOnly: try await call.mustUseRelay()) }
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

    // MARK: The connection's events

    private func handle(_ event: PeerConnectionEvent) {
        switch event {
        case .negotiationNeeded:
            guard hasBegun else { return }
            needsOffer = true
            steps.continuation.yield {}
        case .candidate(let candidate):
            steps.continuation.yield { [weak self] in try await self?.sendOrKeep(candidate) }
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

    private func losePath(restartingAfter delay: Duration) {
        report(isConnected: false)
        restartIce(after: delay)
    }

    /// A node whose TURN hook is slow first answers without that relay. The call caches a complete answer, so these
    /// checks usually send nothing. They are no steps, so that no candidate waits for them.
    private func awaitRelay(after pause: Duration) {
        relayChecks?.cancel()
        guard usesNodeServers, gathering.hasBegun, !isClosed else { return }
        relayChecks = Task {
            try await clock.sleep(for: pause)
            if Task.isCancelled || hasPath { return }
            let servers = try? await call.iceConfiguration()
            if Task.isCancelled || hasPath { return }
            guard let servers, gathering.lacksRelay(of: servers) else {
                return awaitRelay(after: min(pause * 1.5, Self.maxRelayCheck))
            }
            restarts.takeValue()?.cancel()
            restartIce(after: .zero)
        }
    }

    /// Restarts continue until there is a path, because a restart that finds no network causes no further event.
    private func restartIce(after delay: Duration) {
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

extension IceCandidate {
    /// Compares the fields up to the port, because a description may lack the optional fields of a candidate.
    fileprivate func isListed(in sdp: String) -> Bool {
        let start = "a=" + candidate.split(separator: " ").prefix(6).joined(separator: " ") + " "
        return sdp.split(whereSeparator: \.isNewline).contains { $0.hasPrefix(start) }
    }
}
