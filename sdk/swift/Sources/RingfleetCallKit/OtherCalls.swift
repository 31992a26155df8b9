#if os(iOS) || RINGFLEET_STUBS
import CallKit
import Foundation

/// Resumes a call that iOS has held for a cellular call or the call of another app, when that call has ended. iOS does
/// this itself only if the user has ended the other call.
@MainActor
final class OtherCalls: NSObject, @preconcurrency CXCallObserverDelegate {
    weak var phone: CallKitPhone?

    private let observer = CXCallObserver()
    private var interruptedCall: UUID?

    override init() {
        super.init()
        observer.setDelegate(self, queue: nil)
    }

    /// The system or the user has held or resumed a call on the system's screen.
    func noteHold(of id: UUID, isHeld: Bool) {
        let hasForeignCall = others(than: id).contains { phone?[$0.uuid] == nil }
        if isHeld && hasForeignCall { interruptedCall = id } else { forget(id) }
    }

    /// The app has held or resumed the call, and its choice stays.
    func forget(_ id: UUID) {
        if interruptedCall == id { interruptedCall = nil }
    }

    func callObserver(_ callObserver: CXCallObserver, callChanged call: CXCall) {
        guard call.hasEnded, let id = interruptedCall, others(than: id).isEmpty else { return }
        interruptedCall = nil
        phone?[id]?.hold(false)
    }

    private func others(than id: UUID) -> [CXCall] {
        observer.calls.filter { $0.uuid != id && !$0.hasEnded }
    }
}
#endif
