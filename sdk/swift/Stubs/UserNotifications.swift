// The declarations of Apple's UserNotifications that examples/ios uses, for type-checking on Linux.

import Foundation

public struct UNAuthorizationOptions: OptionSet, Sendable {
    public static let alert = UNAuthorizationOptions(rawValue: 4)

    public let rawValue: UInt

    public init(rawValue: UInt) { self.rawValue = rawValue }
}

open class UNNotificationContent: NSObject {}

open class UNMutableNotificationContent: UNNotificationContent {
    public var title = ""
    public var body = ""
}

open class UNNotificationTrigger: NSObject {}

open class UNNotificationRequest: NSObject {
    public init(identifier: String, content: UNNotificationContent, trigger: UNNotificationTrigger?) {}
}

open class UNUserNotificationCenter: NSObject {
    public class func current() -> UNUserNotificationCenter { UNUserNotificationCenter() }

    public func requestAuthorization(
        options: UNAuthorizationOptions, completionHandler: @escaping (Bool, (any Error)?) -> Void
    ) {}
    public func add(_ request: UNNotificationRequest, withCompletionHandler: (((any Error)?) -> Void)? = nil) {}
}
