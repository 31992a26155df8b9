#if os(iOS) || RINGFLEET_STUBS
import Foundation

/// Observes a notification on the main actor until it is released.
final class Observer {
    private let token: any NSObjectProtocol

    /// `read` runs at once on the thread of the notification, and `handler` gets its result later.
    init<Value: Sendable>(
        _ name: Notification.Name, read: @escaping @Sendable (Notification) -> Value,
        handler: @escaping @MainActor @Sendable (Value) -> Void
    ) {
        token = NotificationCenter.default.addObserver(forName: name, object: nil, queue: nil) { notification in
            let value = read(notification)
            DispatchQueue.main.async { handler(value) }
        }
    }

    convenience init(_ name: Notification.Name, handler: @escaping @MainActor @Sendable () -> Void) {
        self.init(name, read: { _ in }, handler: { _ in handler() })
    }

    deinit {
        NotificationCenter.default.removeObserver(token)
    }
}
#endif
