// A fake of Apple's PushKit, for the main thread.

import Foundation

public struct PKPushType: Hashable, Sendable {
    public static let voIP = PKPushType()
}

open class PKPushCredentials: NSObject {}

open class PKPushPayload: NSObject {
    public fileprivate(set) var dictionaryPayload: [AnyHashable: Any] = [:]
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

    public init(queue: DispatchQueue?) {
        super.init()
        Self.latest = self
    }

    public func pushToken(for type: PKPushType) -> Data? { token }

    // MARK: Only in the fake

    nonisolated(unsafe) public private(set) static var latest: PKPushRegistry?
    private var token: Data?

    public func issue(_ token: Data) {
        guard desiredPushTypes == [.voIP] else { return }
        self.token = token
        delegate?.pushRegistry(self, didUpdate: PKPushCredentials(), for: .voIP)
    }

    public func deliver(_ fields: [AnyHashable: Any], completion: @escaping () -> Void) {
        let payload = PKPushPayload()
        payload.dictionaryPayload = fields
        delegate?.pushRegistry(self, didReceiveIncomingPushWith: payload, for: .voIP, completion: completion)
    }
}
