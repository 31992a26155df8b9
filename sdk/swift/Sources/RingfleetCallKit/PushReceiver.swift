#if os(iOS) || RINGFLEET_STUBS
import Foundation
import PushKit
import Ringfleet

/// Forwards PushKit's tokens and pushes, which arrive on the main queue.
@MainActor
final class PushReceiver: NSObject, @preconcurrency PKPushRegistryDelegate {
    private weak var phone: CallKitPhone?
    private let registry = PKPushRegistry(queue: .main)

    var token: Data? { registry.pushToken(for: .voIP) }

    init(phone: CallKitPhone) {
        self.phone = phone
        super.init()
        registry.delegate = self
        registry.desiredPushTypes = [.voIP]
    }

    func pushRegistry(_ registry: PKPushRegistry, didUpdate pushCredentials: PKPushCredentials, for type: PKPushType) {
        phone?.registerPush()
    }

    func pushRegistry(
        _ registry: PKPushRegistry, didReceiveIncomingPushWith payload: PKPushPayload, for type: PKPushType,
        completion: @escaping () -> Void
    ) {
        phone?.receive(Push(payload.dictionaryPayload)) { completion() }
    }
}
#endif
