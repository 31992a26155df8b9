import Foundation

/// Keeps the system's call screen and a client's calls in step, by the rules of iOS.
///
/// - Every VoIP push is reported as a call at once, also a stale, repeated or broken push. Otherwise iOS ends the app,
///   and in time stops delivering pushes. A call that is over is then ended.
/// - The user may answer before there is a connection. The answer is fulfilled when both sides have the call.
/// - Outgoing calls are reported, because the caller's app must run to confirm an accept.
/// - An incoming call that the system refuses, for example during a Focus, stays silent. It is not declined, because
///   the user's other devices may show it.
///
/// The app goes on using ``Client`` and ``Call`` as usual: the coordinator sees every call by itself.
@MainActor
public final class CallCoordinator {
    public typealias Completion = @MainActor @Sendable () -> Void

    @MainActor
    private final class Entry {
        let call: Call
        /// The direction that the system knows. It does not change when two calls cross.
        var direction: Direction
        /// The system shows the call, or is about to.
        var isShown = true
        /// The system has refused the call while it rang.
        var isSilent = false
        /// The system knows that the call is answered.
        var isAnswered = false
        /// The system shows the call as held.
        var isHeld = false
        /// The system shows the call as muted.
        var isMuted = false
        /// This device has accepted or refused the call.
        var isHandled = false
        /// The description that the system has.
        var reported: SystemCall

        init(_ call: Call) {
            self.call = call
            direction = call.status.isJoined ? .outgoing : call.direction
            reported = direction == .incoming ? SystemCall(call.status) : SystemCall(id: call.id, peer: call.peer)
        }
    }

    /// How long a hang-up may keep the system waiting. A decline over HTTP takes at most that long.
    private static let endWait = Duration.seconds(4)
    private static let maxOver = 512

    private let client: Client
    private let system: any SystemCalls
    private var entries: [UUID: Entry] = [:]
    /// The latest calls that are over, so that a late push does not report a missed call again.
    private var over: [UUID] = []
    private let tasks = TaskBag()

    /// Create it when the app starts, before PushKit can deliver a push, and keep it.
    public init(client: Client, system: any SystemCalls) {
        self.client = client
        self.system = system
        let changes = client.callChanges
        let incomingCalls = client.incomingCalls
        tasks.add { [weak self] in
            for await _ in changes { self?.showNewCalls() }
        }
        tasks.add {
            for await _ in incomingCalls {}  // Calls ring only while this stream has a reader.
        }
        tasks.add { [weak self, turnedAway = client.turnedAway] in
            for await call in turnedAway {
                guard let id = UUID(invitationID: call.id) else { continue }
                self?.markOver(SystemCall(id: id, peer: call.peer, appearance: call.appearance), isMissed: true)
            }
        }
    }

    /// Handles a VoIP push. Call it from PushKit's delegate method, and not from a task that this method starts.
    public func receive(_ push: Push, completion: @escaping Completion) {
        guard let call = try? client.expect(push) else {
            return Self.showAndEnd(push, on: system, completion: completion)
        }
        guard let entry = entries[call.id] else { return show(call, completion: completion) }
        // The system refuses a call that it already has, but the attempt still counts as a report.
        system.reportIncoming(entry.reported) { [system] isNew in
            if isNew && !entry.isShown { system.reportEnded(call.id, reason: SystemEndReason(call.status)) }
            completion()
        }
    }

    /// Handles a VoIP push while no user is signed in. It also asks the nodes to send no more pushes to this device.
    public static func reject(
        _ push: Push, on system: any SystemCalls, using transport: any Transport = SystemTransport(),
        completion: @escaping Completion
    ) {
        if let request = push.unregisterRequest { transport.perform(request) { _ in } }
        showAndEnd(push, on: system, completion: completion)
    }

    /// The user has answered on the system's screen. `completion` gets whether the call has begun.
    public func answer(_ id: UUID, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        guard let entry = entries[id] else { return completion(false) }
        entry.isAnswered = true
        entry.isHandled = true
        entry.call.accept()
        Task { completion(await entry.call.answered.isAccepted) }
    }

    /// The user has declined or hung up on the system's screen. `completion` comes when the node knows it, or after
    /// 4 seconds. The system keeps the app running until then.
    public func end(_ id: UUID, completion: @escaping Completion) {
        guard let entry = entries[id] else { return completion() }
        entry.isShown = false
        entry.isHandled = true
        entry.call.hangUp()
        let clock = client.core.scheduler.clock
        let done = Promise<Void>()
        let cancelTimer = clock.schedule(at: clock.now + Self.endWait) { done.resolve(()) }
        entry.call.record.ended.observe { _ in done.resolve(()) }
        Task {
            await done.value
            cancelTimer()
            completion()
        }
    }

    /// The user or the system has held or resumed the call on the system's screen.
    public func hold(_ id: UUID, isHeld: Bool) {
        entries[id]?.isHeld = isHeld
        entries[id]?.call.hold(isHeld)
    }

    /// The user has muted or unmuted the call on the system's screen.
    public func mute(_ id: UUID, isMuted: Bool) {
        entries[id]?.isMuted = isMuted
        entries[id]?.call.mute(isMuted)
    }

    /// The system has dropped all calls.
    public func reset() {
        for (id, entry) in entries where entry.isShown { end(id) {} }
    }

    private func showNewCalls() {
        for call in client.calls where entries[call.id] == nil { show(call) {} }
    }

    private func show(_ call: Call, completion: @escaping Completion) {
        let entry = Entry(call)
        entries[call.id] = entry
        // The system must have accepted the report of a call before it can be told anything else about that call.
        let reported: @MainActor @Sendable (Bool) -> Void = { [self] isShown in
            if !isShown {
                entry.isShown = false
                entry.isSilent = entry.direction == .incoming
                if entry.direction == .outgoing { call.hangUp() }  // The system would give it no audio.
            }
            follow(entry, with: call.status)
            completion()
            Task {
                for await status in call.updates {
                    if entry.isSilent && status.state == .active { await showSilent(entry) }
                    follow(entry, with: status)
                }
                entries[call.id] = nil
            }
        }
        switch entry.direction {
        case .incoming: system.reportIncoming(entry.reported, completion: reported)
        case .outgoing: system.reportOutgoing(call.id, to: call.peer, completion: reported)
        }
    }

    /// The user has accepted a silent call in the app. It gets audio only as a call of the system, and a Focus does
    /// not refuse outgoing calls.
    private func showSilent(_ entry: Entry) async {
        let call = entry.call
        entry.isSilent = false
        entry.isShown = true
        entry.direction = .outgoing
        entry.reported = SystemCall(id: call.id, peer: call.peer)
        let isAllowed = Promise<Bool>()
        system.reportOutgoing(call.id, to: call.peer) { isAllowed.resolve($0) }
        if await isAllowed.value { return }
        entry.isShown = false
        call.hangUp()
    }

    private func follow(_ entry: Entry, with status: Call.Status) {
        if status.state == .accepting || status.state == .ending { entry.isHandled = true }
        if entry.isShown { updateScreen(entry, with: status) }
        guard status.state == .ended, entry.direction == .incoming else { return }
        let mayBeMissed = !entry.isHandled || status.isRefusedAsBusy
        markOver(SystemCall(status), isMissed: mayBeMissed && SystemEndReason(status) == .unanswered)
    }

    private func markOver(_ call: SystemCall, isMissed: Bool) {
        if over.contains(call.id) { return }
        over = over.suffix(Self.maxOver - 1) + [call.id]
        if isMissed { system.reportMissed(call) }
    }

    private func updateScreen(_ entry: Entry, with status: Call.Status) {
        if entry.reported != SystemCall(status) {
            entry.reported = SystemCall(status)
            system.reportUpdated(entry.reported)
        }
        if status.state == .ended {
            entry.isShown = false
            system.reportEnded(status.id, reason: SystemEndReason(status))
        } else if status.state == .active && !entry.isAnswered {
            entry.isAnswered = true
            if entry.direction == .outgoing {
                system.reportConnected(status.id)
            } else {
                system.reportAnswered(status.id)
            }
        }
        // The status may be older than the system's own last change.
        if entry.isShown && status.state == .active && entry.isHeld != entry.call.isHeld {
            entry.isHeld.toggle()
            system.reportHeld(status.id, isHeld: entry.isHeld)
        }
        if entry.isShown && entry.isMuted != entry.call.isMuted {
            entry.isMuted.toggle()
            system.reportMuted(status.id, isMuted: entry.isMuted)
        }
    }

    private static func showAndEnd(_ push: Push, on system: any SystemCalls, completion: @escaping Completion) {
        let id = UUID()
        system.reportIncoming(id, from: push.caller ?? "") { isShown in
            if isShown { system.reportEnded(id, reason: .failed) }
            completion()
        }
    }
}
