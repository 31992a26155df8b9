// The declarations of Apple's UIKit that the SDK uses.

@_exported import Foundation

public struct UIBackgroundTaskIdentifier: Hashable, Sendable {
    public static let invalid = Self()

    private let id = UUID()
}

@MainActor
open class UIApplication {
    public enum State { case active, inactive, background }

    public static let shared = UIApplication()
    /// Only the fake has a setter.
    public var applicationState = State.background
    public var isIdleTimerDisabled = false
    /// Only in the fake.
    public private(set) var backgroundTasks: Set<UIBackgroundTaskIdentifier> = []

    public func beginBackgroundTask(expirationHandler: (@MainActor @Sendable () -> Void)?) -> UIBackgroundTaskIdentifier
    {
        backgroundTasks.insert(UIBackgroundTaskIdentifier()).memberAfterInsert
    }

    public func endBackgroundTask(_ identifier: UIBackgroundTaskIdentifier) { backgroundTasks.remove(identifier) }

    public static let didBecomeActiveNotification = Notification.Name("didBecomeActive")
    public static let didEnterBackgroundNotification = Notification.Name("didEnterBackground")
}

@MainActor
open class UIView {
    public enum ContentMode { case scaleAspectFit, scaleAspectFill }

    public init(frame: CGRect) {}
}
