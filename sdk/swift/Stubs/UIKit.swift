// The declarations of Apple's UIKit that the SDK uses.

@_exported import Foundation

@MainActor
open class UIApplication {
    public enum State { case active, inactive, background }

    public static let shared = UIApplication()
    /// Only the fake has a setter.
    public var applicationState = State.background
    public var isIdleTimerDisabled = false

    public static let didBecomeActiveNotification = Notification.Name("didBecomeActive")
    public static let didEnterBackgroundNotification = Notification.Name("didEnterBackground")
}

@MainActor
open class UIView {
    public enum ContentMode { case scaleAspectFit, scaleAspectFill }

    public init(frame: CGRect) {}
}
