#if os(iOS) || RINGFLEET_STUBS
import AVFoundation
import CallKit
import Foundation
import Ringfleet
import UserNotifications

/// Forwards between CallKit and a `CallCoordinator`.
///
/// CallKit calls the delegate on the main queue, because `setDelegate` is given no other queue.
@MainActor
final class CallKitScreen: NSObject, SystemCalls, @preconcurrency CXProviderDelegate {
    weak var phone: CallKitPhone? {
        didSet { otherCalls.phone = phone }
    }

    private let provider: CXProvider
    private let controller = CXCallController()
    private let otherCalls = OtherCalls()
    private let audio: AudioSession
    private let notifiesOfMissedCalls: Bool
    /// The completions of the outgoing calls that CallKit has not started yet.
    private var starting: [UUID: @MainActor @Sendable (Bool) -> Void] = [:]
    /// The actions that wait for the node. An action that has timed out must be neither fulfilled nor failed.
    private var waitingActions: Set<UUID> = []
    /// The mutes and holds that the app has requested. They are already applied, and may be outdated when CallKit
    /// performs them.
    private var ownActions: Set<UUID> = []
    /// The calls that CallKit shows as muted. An action that only repeats CallKit's state is no choice of the user, and
    /// must not undo the mute that a joined call has inherited.
    private var shownAsMuted: Set<UUID> = []

    private var coordinator: CallCoordinator? { phone?.coordinator }

    init(_ options: CallKitPhone.Options, audio: AudioSession) {
        self.audio = audio
        notifiesOfMissedCalls = options.notifiesOfMissedCalls
        let configuration = CXProviderConfiguration()
        configuration.supportedHandleTypes = [.generic]
        configuration.maximumCallsPerCallGroup = 1
        configuration.supportsVideo = true
        configuration.ringtoneSound = options.ringtone
        configuration.iconTemplateImageData = options.icon
        configuration.includesCallsInRecents = options.includesCallsInRecents
        provider = CXProvider(configuration: configuration)
        super.init()
        provider.setDelegate(self, queue: nil)
    }

    // MARK: From the coordinator to CallKit

    func reportIncoming(_ id: UUID, from caller: String, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        reportIncoming(SystemCall(id: id, peer: caller), completion: completion)
    }

    func reportIncoming(_ call: SystemCall, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        prepareAudio()
        provider.reportNewIncomingCall(with: call.id, update: update(for: call)) { @Sendable error in
            let isShown = error == nil
            Task { @MainActor in completion(isShown) }
        }
    }

    /// The completion waits for the action, because CallKit may accept a request before it has the call.
    func reportOutgoing(_ id: UUID, to callee: String, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        let action = CXStartCallAction(call: id, handle: CXHandle(type: .generic, value: callee))
        action.isVideo = phone?[id]?.isVideo ?? false
        starting[id] = completion
        prepareAudio()
        request(action) { self.starting.removeValue(forKey: id)?(false) }
    }

    func reportConnected(_ id: UUID) {
        provider.reportOutgoingCall(with: id, connectedAt: nil)
    }

    func reportAnswered(_ id: UUID) {
        request(CXAnswerCallAction(call: id)) {}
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
        otherCalls.forget(id)
        if !isHeld { prepareAudio() }
        requestOwn(CXSetHeldCallAction(call: id, onHold: isHeld))
    }

    func reportMuted(_ id: UUID, isMuted: Bool) {
        requestOwn(CXSetMutedCallAction(call: id, muted: isMuted))
    }

    func reportUpdated(_ call: SystemCall) {
        provider.reportCall(with: call.id, updated: update(for: call))
    }

    func reportMissed(_ call: SystemCall) {
        guard notifiesOfMissedCalls else { return }
        let content = UNMutableNotificationContent()
        content.title = call.displayName
        let text = call.isVideo ? "Missed video call" : "Missed call"
        content.body = Bundle.main.localizedString(forKey: text, value: text, table: nil)
        let notification = UNNotificationRequest(identifier: call.id.uuidString, content: content, trigger: nil)
        UNUserNotificationCenter.current().add(notification)
    }

    /// CallKit sometimes loses the app's audio session, and then never activates it. Setting the configuration again
    /// gives it the session.
    private func prepareAudio() {
        audio.prepare()
        let configuration = provider.configuration
        provider.configuration = configuration
    }

    /// CallKit has no field for a picture.
    private func update(for call: SystemCall) -> CXCallUpdate {
        let update = CXCallUpdate()
        update.remoteHandle = CXHandle(type: .generic, value: call.peer)
        update.localizedCallerName = call.displayName == call.peer ? call.peerName : call.displayName
        update.hasVideo = call.isVideo
        update.supportsHolding = true
        update.supportsDTMF = false
        update.supportsGrouping = false
        update.supportsUngrouping = false
        return update
    }

    private func requestOwn(_ action: CXAction) {
        ownActions.insert(action.uuid)
        request(action) { self.ownActions.remove(action.uuid) }
    }

    private func request(_ action: CXAction, onRefusal: @escaping @MainActor @Sendable () -> Void) {
        controller.request(CXTransaction(action: action)) { @Sendable error in
            guard let error else { return }
            Task { @MainActor in
                self.phone?.error = error
                onRefusal()
            }
        }
    }

    // MARK: From CallKit to the coordinator

    func provider(_ provider: CXProvider, perform action: CXStartCallAction) {
        let id = action.callUUID
        guard let completion = starting.removeValue(forKey: id) else { return action.fail() }
        audio.beginCall(isVideo: action.isVideo)
        provider.reportOutgoingCall(with: id, startedConnectingAt: nil)
        action.fulfill()
        let update = update(for: SystemCall(id: id, peer: action.handle.value))
        update.hasVideo = action.isVideo
        provider.reportCall(with: id, updated: update)
        completion(true)
    }

    func provider(_ provider: CXProvider, perform action: CXAnswerCallAction) {
        guard let coordinator, let call = phone?[action.callUUID] else { return action.fail() }
        audio.beginCall(isVideo: call.isVideo)
        waitingActions.insert(action.uuid)
        coordinator.answer(call.id) { self.complete(action, isFulfilled: $0) }
    }

    func provider(_ provider: CXProvider, perform action: CXEndCallAction) {
        guard let coordinator else { return action.fulfill() }
        waitingActions.insert(action.uuid)
        BackgroundTime.request()
        coordinator.end(action.callUUID) { self.complete(action, isFulfilled: true) }
    }

    func provider(_ provider: CXProvider, perform action: CXSetHeldCallAction) {
        if ownActions.remove(action.uuid) == nil {
            otherCalls.noteHold(of: action.callUUID, isHeld: action.isOnHold)
            coordinator?.hold(action.callUUID, isHeld: action.isOnHold)
        }
        action.fulfill()
    }

    func provider(_ provider: CXProvider, perform action: CXSetMutedCallAction) {
        let id = action.callUUID
        let isChange = action.isMuted != shownAsMuted.contains(id)
        shownAsMuted = shownAsMuted.filter { $0 != id && phone?[$0] != nil }
        if action.isMuted { shownAsMuted.insert(id) }
        if ownActions.remove(action.uuid) == nil && isChange {
            coordinator?.mute(id, isMuted: action.isMuted)
            phone?.followCalls()
        }
        action.fulfill()
    }

    /// A call whose start or answer has timed out gets no audio, so it ends on both sides.
    func provider(_ provider: CXProvider, timedOutPerforming action: CXAction) {
        waitingActions.remove(action.uuid)
        ownActions.remove(action.uuid)
        guard action is CXStartCallAction || action is CXAnswerCallAction || action is CXEndCallAction,
            let id = (action as? CXCallAction)?.callUUID
        else { return }
        starting.removeValue(forKey: id)?(false)
        coordinator?.end(id) {}
        reportEnded(id, reason: .failed)
    }

    func provider(_ provider: CXProvider, didActivate audioSession: AVAudioSession) {
        audio.setActive(true)
    }

    func provider(_ provider: CXProvider, didDeactivate audioSession: AVAudioSession) {
        audio.setActive(false)
    }

    func providerDidReset(_ provider: CXProvider) {
        (waitingActions, ownActions) = ([], [])
        for id in starting.keys { starting.removeValue(forKey: id)?(false) }
        coordinator?.reset()
        audio.setActive(false)
    }

    private func complete(_ action: CXAction, isFulfilled: Bool) {
        guard waitingActions.remove(action.uuid) != nil else { return }
        if isFulfilled { action.fulfill() } else { action.fail() }
    }
}
#endif
