import Foundation
import Ringfleet

/// Runs an app's callback on the main queue. The old SDK's callbacks are not `Sendable`, and apps rely on that.
func onMain(_ callback: @escaping () -> Void) {
    let callback = Unchecked(callback)
    DispatchQueue.main.async { callback.value() }
}

/// An optional completion handler that may be called from any thread, and then runs on the main queue.
struct Completion<Value>: @unchecked Sendable {
    private let handler: ((Value) -> Void)?

    init(_ handler: ((Value) -> Void)?) {
        self.handler = handler
    }

    func callAsFunction(_ value: Value) {
        if let handler { onMain { handler(value) } }
    }
}

/// A weak reference that may be set and read from any thread.
struct Weak: Sendable {
    private struct Box {
        weak var object: AnyObject?
    }

    private let box = Locked(Box())

    var object: AnyObject? {
        get { box.withLock { $0.object } }
        nonmutating set { box.withLock { $0.object = newValue } }
    }
}
