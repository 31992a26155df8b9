/// A time during which calls are refused, and the text that callers get.
struct Countdown {
    private let end: Duration
    private let response: String

    init(_ time: Duration, response: String, now: Duration) throws {
        try Check.text(response, named: "response")
        end = now + .milliseconds(time.wire)
        self.response = response
    }

    func frame(at now: Duration) -> BusyFrame {
        BusyFrame(remainingMs: (end - now).wire, response: end > now ? response.nonEmpty : nil)
    }
}

/// The busy state of a session. It is part of each Login, because nodes forget it when the login ends.
final class Busy: SessionPart {
    private unowned let session: Session
    private var countdown: Countdown?
    /// Whether the setting must still be sent as a Busy frame. A Login is not enough, because only that frame clears
    /// the busy state that an earlier program has set.
    private var needsFrame = false

    init(session: Session) {
        self.session = session
    }

    var needsConnection: Bool { needsFrame && session.lastWelcome != nil }

    func set(_ countdown: Countdown) {
        self.countdown = countdown
        needsFrame = true
    }

    func prepare(_ login: inout Login) {
        login.busy = countdown?.frame(at: session.scheduler.now)
    }

    func welcomed(_ welcome: Welcome) {
        tick()
    }

    func tick() {
        guard needsFrame, let countdown, session.welcome != nil else { return }
        needsFrame = false
        session.send(.busy, countdown.frame(at: session.scheduler.now))
    }

    func ended(_ error: RingfleetError, isLogout: Bool) {
        countdown = nil
        needsFrame = false
    }
}
