/// A value that arrives once, and that any number of tasks may wait for.
package final class Promise<Value: Sendable>: Sendable {
    private enum State {
        case waiting([@Sendable (Value) -> Void])
        case resolved(Value)
    }

    private let state = Locked(State.waiting([]))

    package init() {}

    package init(_ value: Value) {
        resolve(value)
    }

    /// Waits for the value, also in a task that is canceled.
    package var value: Value {
        get async {
            await withCheckedContinuation { continuation in
                observe { continuation.resume(returning: $0) }
            }
        }
    }

    /// Calls `observer` with the value, on the thread that resolves it, or at once if it is there.
    package func observe(_ observer: @escaping @Sendable (Value) -> Void) {
        let resolved = state.withLock { state -> Value? in
            switch state {
            case .resolved(let value):
                return .some(value)
            case .waiting(let observers):
                state = .waiting(observers + [observer])
                return .none
            }
        }
        if let resolved { observer(resolved) }
    }

    /// Only the first value counts.
    package func resolve(_ value: Value) {
        let observers = state.withLock { state -> [@Sendable (Value) -> Void] in
            guard case .waiting(let observers) = state else { return [] }
            state = .resolved(value)
            return observers
        }
        for observer in observers { observer(value) }
    }

    func resolve(_ value: Value, on scheduler: Scheduler) {
        scheduler.afterUnlock { self.resolve(value) }
    }

    /// Waits for a result. Canceling the task ends the wait, but not the work.
    package func get<Success: Sendable>() async throws -> Success where Value == Result<Success, RingfleetError> {
        let wait = Promise<Result<Success, any Error>>()
        observe { wait.resolve($0.mapError { $0 }) }
        return try await withTaskCancellationHandler {
            try await wait.value.get()
        } onCancel: {
            wait.resolve(.failure(CancellationError()))
        }
    }
}

/// The result of a request that may fail.
package typealias Attempt<Success: Sendable> = Promise<Result<Success, RingfleetError>>
