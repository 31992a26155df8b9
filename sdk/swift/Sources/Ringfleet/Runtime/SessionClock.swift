import Foundation

/// The time of a client. Replace it to test an app without waiting.
public protocol SessionClock: Sendable {
    /// The time since any fixed moment. It never goes back, and it goes on while the device sleeps.
    var now: Duration { get }

    /// The wall clock. The client needs it only for the expiry of a push.
    var date: Date { get }

    /// Calls `action` once when `now` has reached `time`, but never before this method has returned.
    ///
    /// - Returns: A function that cancels the call.
    func schedule(at time: Duration, _ action: @escaping @Sendable () -> Void) -> @Sendable () -> Void
}

extension SessionClock {
    /// Throws if the task is canceled. The timer is set before the main actor runs anything else.
    @MainActor
    package func sleep(for time: Duration) async throws {
        let done = Attempt<Void>()
        let cancel = schedule(at: now + time) { done.resolve(.success(())) }
        defer { cancel() }
        try await done.get()
    }
}

/// The system's continuous clock.
public struct SystemClock: SessionClock {
    private let origin = ContinuousClock.now

    public init() {}

    public var now: Duration { ContinuousClock.now - origin }

    public var date: Date { Date() }

    public func schedule(at time: Duration, _ action: @escaping @Sendable () -> Void) -> @Sendable () -> Void {
        let task = Task.detached(priority: .userInitiated) {
            try await ContinuousClock().sleep(until: origin + time, tolerance: .milliseconds(10))
            action()
        }
        return { task.cancel() }
    }
}

extension Duration {
    /// A time of a frame, in which 0 means that there is none.
    init?(wire milliseconds: UInt32?) {
        guard let milliseconds, milliseconds > 0 else { return nil }
        self = .milliseconds(milliseconds)
    }

    /// The milliseconds for a frame: rounded up, and limited to what the field can hold.
    var wire: UInt32 {
        let (seconds, attoseconds) = Swift.min(Swift.max(self, .zero), .milliseconds(UInt32.max)).components
        let millisecond: Int64 = 1_000_000_000_000_000
        return UInt32(seconds * 1000 + (attoseconds + millisecond - 1) / millisecond)
    }

    /// A random part of this time, in whole milliseconds.
    var jittered: Duration {
        .milliseconds(UInt32.random(in: 0...wire))
    }
}
