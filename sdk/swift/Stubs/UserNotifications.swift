// A fake of Apple's UserNotifications, for the main thread.

import Foundation

public struct UNAuthorizationOptions: OptionSet, Sendable {
    public static let alert = UNAuthorizationOptions(rawValue: 4)

    public let rawValue: UInt

    public init(rawValue: UInt) { self.rawValue = rawValue }
}

open class UNNotificationContent: NSObject {
    public var title = ""
    public var body = ""
}

open class UNMutableNotificationContent: UNNotificationContent {}

open class UNNotificationTrigger: NSObject {}

open class UNNotificationRequest: NSObject {
    public let content: UNNotificationContent

    public init(identifier: String, content: UNNotificationContent, trigger: UNNotificationTrigger?) {
        self.content = content
    }
}

open class UNUserNotificationCenter: NSObject {
    /// Only in the fake.
    nonisolated(unsafe) public static var shown: [String] = []

    public class func current() -> UNUserNotificationCenter { UNUserNotificationCenter() }

    public func requestAuthorization(
        options: UNAuthorizationOptions, completionHandler: @escaping (Bool, (any Error)?) -> Void
    ) {}
    public func add(_ request: UNNotificationRequest, withCompletionHandler: (((any Error)?) -> Void)? = nil) {
        Self.shown.append(request.content.title + ": " + request.content.body)
    }
}
