/// Finds out whether a connection still works, by pinging a node that is silent (docs/clients/protocol.md,
/// "Keep-alive").
struct Liveness {
    enum Action {
        case ping(Int)
        case giveUp(wasProbe: Bool)
    }

    private struct Ping {
        let sentAt: Duration
        var deadline: Duration
        /// The number of a probe. Only its own Pong answers a probe, because other frames may have waited in a buffer.
        var probe: Int?
        var isExtended = false
    }

    /// How long an idle client waits for the answer to a ping, and an active client at most.
    private static let maxWait = Duration.seconds(10)
    private static let activeSilence = Duration.seconds(2)
    /// A timer that is this late means that the program was paused, and the answer may be waiting to be read.
    private static let lateTimer = Duration.milliseconds(250)

    private(set) var heardAt = Duration.zero
    private var welcomedAt = Duration.zero
    private var idleSilence = Duration.seconds(30)
    /// The longest recent round trip. It rises at once, and falls by an eighth with each ping.
    private var roundTrip = Duration.zero
    /// How many connections in a row were given up because they were silent.
    private var silences = 0
    private var activeSince: Duration?
    private var ping: Ping?
    private var lastProbe = 1

    var isProbing: Bool { ping?.probe != nil }

    /// The latest time by which a running client has noticed that its connection is lost.
    var noticedBy: Duration { heardAt + idleSilence + Self.maxWait }

    /// The doubling keeps a client on a bad line, or on a busy node, from reconnecting again and again.
    private var wait: Duration {
        activeSince == nil ? Self.maxWait : min((.seconds(3) + roundTrip * 4) * (1 << min(silences, 4)), Self.maxWait)
    }

    mutating func opened(after time: Duration) {
        roundTrip = time / 2  // One round trip for TCP, and one for the upgrade.
    }

    mutating func welcomed(_ welcome: Welcome, at now: Duration) {
        welcomedAt = now
        idleSilence =
            welcome.heartbeat == true ? .milliseconds(welcome.pingIntervalMs ?? 0) + .seconds(5) : .seconds(30)
    }

    mutating func closed() {
        ping = nil
        activeSince = nil
    }

    /// Returns whether the frame answers a probe.
    mutating func heard(_ frame: ServerFrame, at now: Duration) -> Bool {
        if let probe = ping?.probe, frame.pong?.number?.text != String(probe) { return false }
        heardAt = now
        guard let ping = ping.takeValue() else { return false }
        roundTrip = max(now - ping.sentAt, roundTrip * 7 / 8)
        return ping.probe != nil
    }

    /// Checks the connection with a short wait. Returns the number of the ping to send.
    mutating func probe(at now: Duration) -> Int {
        lastProbe += 1
        ping = Ping(sentAt: now, deadline: now + .milliseconds(500) + roundTrip * 2, probe: lastProbe)
        return lastProbe
    }

    mutating func tick(isActive: Bool, on scheduler: Scheduler) -> Action? {
        let now = scheduler.now
        if now >= welcomedAt + .seconds(60) { silences = 0 }
        let becameActive = isActive && activeSince == nil
        activeSince = isActive ? activeSince ?? now : nil
        guard var pending = ping else {
            let silentUntil = activeSince.map { max(heardAt, $0) + Self.activeSilence } ?? heardAt + idleSilence
            guard scheduler.isDue(silentUntil) else { return nil }
            ping = Ping(sentAt: now, deadline: now + wait)
            return .ping(1)
        }
        defer { ping = pending }
        if becameActive { pending.deadline = min(pending.deadline, now + wait) }
        guard scheduler.isDue(pending.deadline) else { return nil }
        if now > pending.deadline + Self.lateTimer && !pending.isExtended {
            pending.isExtended = true
            pending.deadline = now + .seconds(1)
            return nil
        }
        if pending.probe == nil { silences += 1 }
        return .giveUp(wasProbe: pending.probe != nil)
    }
}
