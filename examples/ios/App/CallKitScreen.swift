import CallKit
import Foundation
import Ringfleet
import UserNotifications

/// Forwards between CallKit and a `CallCoordinator`. It decides nothing.
///
/// CallKit calls the delegate on the main queue, because `setDelegate` is given no other queue.
@MainActor
final class CallKitScreen: NSObject, SystemCalls, @preconcurrency CXProviderDelegate {
    weak var coordinator: CallCoordinator?

    private let provider: CXProvider
    private let controller = CXCallController()

    override init() {
        let configuration = CXProviderConfiguration()
        configuration.supportedHandleTypes = [.generic]
        configuration.maximumCallsPerCallGroup = 1
        configuration.supportsVideo = true
        provider = CXProvider(configuration: configuration)
        super.init()
        provider.setDelegate(self, queue: nil)
    }

    // MARK: From the coordinator to CallKit

    func reportIncoming(_ id: UUID, from caller: String, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        reportIncoming(SystemCall(id: id, peer: caller), completion: completion)
    }

    func reportIncoming(_ call: SystemCall, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        provider.reportNewIncomingCall(with: call.id, update: update(for: call)) { @Sendable error in
            let isShown = error == nil
            Task { @MainActor in completion(isShown) }
        }
    }

    func reportOutgoing(_ id: UUID, to callee: String, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        request(CXStartCallAction(call: id, handle: CXHandle(type: .generic, value: callee)), completion: completion)
    }

    func reportConnected(_ id: UUID) {
        provider.reportOutgoingCall(with: id, connectedAt: nil)
    }

    func reportAnswered(_ id: UUID) {
        request(CXAnswerCallAction(call: id)) { _ in }
    }

    func reportEnded(_ id: UUID, reason: SystemEndReason) {
        let reason: CXCallEndedReason =
            switch reason {
            case .failed: .failed
            case .remoteEnded: .remoteEnded
            case .unanswered: .unanswered
            case .answeredElsewhere: .answeredElsewhere
            case .declinedElsewhere: .declinedElsewhere
            }
        provider.reportCall(with: id, endedAt: nil, reason: reason)
    }

    func reportHeld(_ id: UUID, isHeld: Bool) {
        request(CXSetHeldCallAction(call: id, onHold: isHeld)) { _ in }
    }

    func reportUpdated(_ call: SystemCall) {
        provider.reportCall(with: call.id, updated: update(for: call))
    }

    /// Remove this method if the app also registers for `apns-alert`, because the nodes then push missed calls.
    func reportMissed(_ call: SystemCall) {
        let content = UNMutableNotificationContent()
        content.title = call.peerName ?? call.peer
        content.body = call.isVideo ? "Missed video call" : "Missed call"
        let notification = UNNotificationRequest(identifier: call.id.uuidString, content: content, trigger: nil)
        UNUserNotificationCenter.current().add(notification)
    }

    /// CallKit has no field for a picture.
    private func update(for call: SystemCall) -> CXCallUpdate {
        let update = CXCallUpdate()
        update.remoteHandle = CXHandle(type: .generic, value: call.peer)
        update.localizedCallerName = call.peerName
        update.hasVideo = call.isVideo
        update.supportsHolding = true
        return update
    }

    private func request(_ action: CXAction, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        controller.request(CXTransaction(action: action)) { @Sendable error in
            let isDone = error == nil
            Task { @MainActor in completion(isDone) }
        }
    }

    // MARK: From CallKit to the coordinator

    func provider(_ provider: CXProvider, perform action: CXStartCallAction) {
        provider.reportOutgoingCall(with: action.callUUID, startedConnectingAt: nil)
        action.fulfill()
    }

    func provider(_ provider: CXProvider, perform action: CXAnswerCallAction) {
        guard let coordinator else { return action.fail() }
        coordinator.answer(action.callUUID) { hasBegun in
            if hasBegun { action.fulfill() } else { action.fail() }
        }
    }

    func provider(_ provider: CXProvider, perform action: CXEndCallAction) {
        guard let coordinator else { return action.fulfill() }
        coordinator.end(action.callUUID) { action.fulfill() }
    }

    func provider(_ provider: CXProvider, perform action: CXSetHeldCallAction) {
        coordinator?.hold(action.callUUID, isHeld: action.isOnHold)
        action.fulfill()
    }

    func providerDidReset(_ provider: CXProvider) {
        coordinator?.reset()
    }

    // Start your media in `provider(_:didActivate:)`, and stop it in `provider(_:didDeactivate:)`.
}
