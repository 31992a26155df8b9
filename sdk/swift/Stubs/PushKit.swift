// The declarations of Apple's PushKit that examples/ios uses, for type-checking on Linux.

import Foundation

public struct PKPushType: Hashable, Sendable {
    public static let voIP = PKPushType()
}

open class PKPushCredentials: NSObject {}

open class PKPushPayload: NSObject {
    public var dictionaryPayload: [AnyHashable: Any] { [:] }
}

/// The second method is optional in PushKit. Here it is required, so that a wrong name is an error.
public protocol PKPushRegistryDelegate: NSObjectProtocol {
    func pushRegistry(_ registry: PKPushRegistry, didUpdate pushCredentials: PKPushCredentials, for type: PKPushType)
    func pushRegistry(
        _ registry: PKPushRegistry, didReceiveIncomingPushWith payload: PKPushPayload, for type: PKPushType,
        completion: @escaping () -> Void)
}

open class PKPushRegistry: NSObject {
    public weak var delegate: (any PKPushRegistryDelegate)?
    public var desiredPushTypes: Set<PKPushType>?

    public init(queue: DispatchQueue?) {}

    public func pushToken(for type: PKPushType) -> Data? { nil }
}
