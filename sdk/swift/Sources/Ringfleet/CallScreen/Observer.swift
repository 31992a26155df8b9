import Foundation

/// Observes a notification on the main actor until it is released. Only the modules of this SDK use it.
@_spi(Modules)
public final class Observer {
    private let token: any NSObjectProtocol

    /// `read` runs at once on the thread of the notification, and `handler` gets its result later.
    public init<Value: Sendable>(
        _ name: Notification.Name, read: @escaping @Sendable (Notification) -> Value,
        handler: @escaping @MainActor @Sendable (Value) -> Void
    ) {
        token = NotificationCenter.default.addObserver(forName: name, object: nil, queue: nil) { notification in
            let value = read(notification)
            DispatchQueue.main.async { handler(value) }
        }
    }

    public convenience init(_ name: Notification.Name, handler: @escaping @MainActor @Sendable () -> Void) {
        self.init(name, read: { _ in }, handler: { _ in handler() })
    }

    deinit {
        NotificationCenter.default.removeObserver(token)
    }
}
