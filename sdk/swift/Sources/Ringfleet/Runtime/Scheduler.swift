import Foundation

/// The lock and the timer of one client.
///
/// Every change of the client's state is a call of `run`. It ends with ticks, in which each part does what is due and
/// names its next deadline, so a part needs no timers of its own. Nothing outside the SDK is called while the lock is
/// held, apart from the clock: frames, results and events are effects, which run in order after the lock is released.
///
/// Only `run` and `read` may be called without the lock.
final class Scheduler: @unchecked Sendable {
    private struct Timer {
        let time: Duration
        let cancel: @Sendable () -> Void
    }

    /// A timer that is this late means that the device has slept, or that the program was suspended.
    private static let pause = Duration.seconds(2)
    /// Bounds the ticks of one step. Most steps need two or three, and a full queue that times out needs one for each
    /// of its entries.
    private static let maxTicks = 2000

    let clock: any SessionClock
    weak var owner: Core?
    /// The time at which the current step began.
    private(set) var now: Duration

    private let lock = NSLock()
    private var timer: Timer?
    private var nextDeadline: Duration?
    private var needsTick = false
    private var effects: [@Sendable () -> Void] = []
    private var isFlushing = false

    init(clock: any SessionClock) {
        self.clock = clock
        now = clock.now
    }

    func run<Result>(_ step: () throws -> Result) rethrows -> Result {
        lock.lock()
        defer {
            settle()
            unlockAndFlush()
        }
        now = clock.now
        if let timer, now > timer.time + Self.pause {
            stopTimer()
            owner?.session.wokeUp()
            settle()
        }
        return try step()
    }

    func read<Result>(_ value: () -> Result) -> Result {
        lock.lock()
        defer { lock.unlock() }
        return value()
    }

    /// Returns a function that runs `step` under the lock from any thread. It keeps the client alive.
    func callback<Value>(_ step: @escaping (Value) -> Void) -> @Sendable (Value) -> Void {
        let step = Unchecked(step)
        return { [self, owner] value in
            withExtendedLifetime(owner) { run { step.value(value) } }
        }
    }

    func afterUnlock(_ effect: @escaping @Sendable () -> Void) {
        effects.append(effect)
    }

    /// Whether a deadline has come. If so, the caller must clear or move it. If not, a tick follows at that time.
    func isDue(_ deadline: Duration?) -> Bool {
        guard let deadline else { return false }
        wake(at: deadline)
        return deadline <= now
    }

    /// Asks for a tick. The request lasts until the next tick, which must repeat it.
    func wake(at time: Duration) {
        if time <= now {
            needsTick = true
        } else {
            nextDeadline = min(nextDeadline ?? time, time)
        }
    }

    /// Asks for another tick in this step, because something has changed that other parts depend on.
    func tickAgain() {
        needsTick = true
    }

    private func settle() {
        for _ in 0..<Self.maxTicks {
            needsTick = false
            nextDeadline = nil
            owner?.session.tick()
            if !needsTick { break }
        }
        guard let time = nextDeadline else { return stopTimer() }
        if let timer, timer.time <= time { return }
        stopTimer()
        let fired = callback { [unowned self] (time: Duration) in
            if timer?.time == time { timer = nil }
        }
        timer = Timer(time: time, cancel: clock.schedule(at: time) { fired(time) })
    }

    private func stopTimer() {
        timer?.cancel()
        timer = nil
    }

    /// One thread at a time runs the effects, so they keep their order, and an effect may call `run`.
    private func unlockAndFlush() {
        defer { lock.unlock() }
        if isFlushing { return }
        isFlushing = true
        while !effects.isEmpty {
            var batch = effects
            effects = []
            lock.unlock()
            for effect in batch { effect() }
            batch.removeAll()
            lock.lock()
        }
        isFlushing = false
    }
}
