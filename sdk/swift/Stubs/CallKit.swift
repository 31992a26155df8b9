// A fake of Apple's CallKit, for the main thread. Completions arrive on another thread, and a request completes before
// its action is performed. The audio session is activated only if it had its category before CallKit had the call.

import AVFoundation
import Foundation

open class CXHandle: NSObject {
    public enum HandleType: Int, Sendable {
        case generic = 1
        case phoneNumber, emailAddress
    }

    public let value: String

    public init(type: HandleType, value: String) { self.value = value }
}

open class CXProviderConfiguration: NSObject {
    public var supportedHandleTypes: Set<CXHandle.HandleType> = []
    public var maximumCallsPerCallGroup = 5
    public var supportsVideo = false
    public var includesCallsInRecents = true
    public var ringtoneSound: String?
    public var iconTemplateImageData: Data?
}

open class CXCallUpdate: NSObject {
    public var remoteHandle: CXHandle?
    public var localizedCallerName: String?
    public var hasVideo = false
    public var supportsHolding = true
    public var supportsDTMF = true
    public var supportsGrouping = true
    public var supportsUngrouping = true
}

public enum CXCallEndedReason: Int, Sendable {
    case failed = 1
    case remoteEnded, unanswered, answeredElsewhere, declinedElsewhere
}

open class CXAction: NSObject {
    public let uuid = UUID()
    public private(set) var isComplete = false
    fileprivate var effect: (() -> Void)?

    public func fulfill() {
        isComplete = true
        effect?()
    }

    public func fail() { isComplete = true }
}

open class CXCallAction: CXAction {
    public let callUUID: UUID

    public init(call callUUID: UUID) { self.callUUID = callUUID }
}

open class CXStartCallAction: CXCallAction {
    public var handle: CXHandle
    public var isVideo = false

    public init(call callUUID: UUID, handle: CXHandle) {
        self.handle = handle
        super.init(call: callUUID)
    }
}

open class CXAnswerCallAction: CXCallAction {}

open class CXEndCallAction: CXCallAction {}

open class CXSetHeldCallAction: CXCallAction {
    public var isOnHold: Bool

    public init(call callUUID: UUID, onHold: Bool) {
        isOnHold = onHold
        super.init(call: callUUID)
    }
}

open class CXSetMutedCallAction: CXCallAction {
    public var isMuted: Bool

    public init(call callUUID: UUID, muted: Bool) {
        isMuted = muted
        super.init(call: callUUID)
    }
}

open class CXTransaction: NSObject {
    let action: CXAction

    public init(action: CXAction) { self.action = action }
}

private let refusal = NSError(domain: "com.apple.CallKit.error", code: 0)
private let completions = DispatchQueue(label: "CallKit")

open class CXCallController: NSObject {
    public func request(_ transaction: CXTransaction, completion: @escaping ((any Error)?) -> Void) {
        guard let provider = CXProvider.latest, let action = transaction.action as? CXCallAction,
            action is CXStartCallAction ? !provider.refusesCalls : provider.calls[action.callUUID] != nil
        else { return completions.async { completion(refusal) } }
        completions.async {
            completion(nil)
            DispatchQueue.main.async { provider.perform(action) }
        }
    }
}

open class CXCall: NSObject {
    public let uuid: UUID
    public let hasEnded: Bool

    init(uuid: UUID, hasEnded: Bool) {
        self.uuid = uuid
        self.hasEnded = hasEnded
    }
}

public protocol CXCallObserverDelegate: NSObjectProtocol {
    func callObserver(_ callObserver: CXCallObserver, callChanged call: CXCall)
}

open class CXCallObserver: NSObject {
    public var calls: [CXCall] {
        let own = CXProvider.latest.map { Array($0.calls.keys) } ?? []
        return (own + cellularCalls).map { CXCall(uuid: $0, hasEnded: false) }
    }

    public override init() {
        super.init()
        Self.latest = self
    }

    public func setDelegate(_ delegate: (any CXCallObserverDelegate)?, queue: DispatchQueue?) {
        self.delegate = delegate
    }

    // MARK: Only in the fake

    nonisolated(unsafe) public private(set) static var latest: CXCallObserver?
    private var cellularCalls: [UUID] = []
    private weak var delegate: (any CXCallObserverDelegate)?

    public func beginCellularCall() {
        let call = CXCall(uuid: UUID(), hasEnded: false)
        cellularCalls.append(call.uuid)
        delegate?.callObserver(self, callChanged: call)
    }

    /// The other side hangs up. iOS then sends no action to resume a call that it has held.
    public func endCellularCall() {
        let call = CXCall(uuid: cellularCalls.removeLast(), hasEnded: true)
        delegate?.callObserver(self, callChanged: call)
    }
}

/// All methods but the first are optional in CallKit. Here they are required, so that a wrong name is an error.
public protocol CXProviderDelegate: NSObjectProtocol {
    func providerDidReset(_ provider: CXProvider)
    func provider(_ provider: CXProvider, perform action: CXStartCallAction)
    func provider(_ provider: CXProvider, perform action: CXAnswerCallAction)
    func provider(_ provider: CXProvider, perform action: CXEndCallAction)
    func provider(_ provider: CXProvider, perform action: CXSetHeldCallAction)
    func provider(_ provider: CXProvider, perform action: CXSetMutedCallAction)
    func provider(_ provider: CXProvider, timedOutPerforming action: CXAction)
    func provider(_ provider: CXProvider, didActivate audioSession: AVAudioSession)
    func provider(_ provider: CXProvider, didDeactivate audioSession: AVAudioSession)
}

open class CXProvider: NSObject {
    public var configuration: CXProviderConfiguration { didSet { knowsAudioSession = true } }

    public init(configuration: CXProviderConfiguration) {
        self.configuration = configuration
        super.init()
        Self.latest = self
    }

    public func setDelegate(_ delegate: (any CXProviderDelegate)?, queue: DispatchQueue?) { self.delegate = delegate }

    public func reportNewIncomingCall(with id: UUID, update: CXCallUpdate, completion: @escaping ((any Error)?) -> Void)
    {
        incomingReports += 1
        let isShown = !refusesCalls && calls[id] == nil
        if isShown { calls[id] = ShownCall(state: .ringing, update: update) }
        completions.async { completion(isShown ? nil : refusal) }
    }

    public func reportCall(with id: UUID, updated update: CXCallUpdate) { calls[id]?.update = update }

    public func reportCall(with id: UUID, endedAt dateEnded: Date?, reason endedReason: CXCallEndedReason) {
        if calls.removeValue(forKey: id) != nil { endReasons.append(endedReason) }
    }

    public func reportOutgoingCall(with id: UUID, startedConnectingAt dateStartedConnecting: Date?) {}
    public func reportOutgoingCall(with id: UUID, connectedAt dateConnected: Date?) { calls[id]?.state = .connected }

    // MARK: Only in the fake

    public struct ShownCall {
        public enum State { case ringing, dialing, connected }

        public var state: State
        public var update = CXCallUpdate()
        public var isHeld = false
        public var isMuted = false
        let getsAudio = AVAudioSession.shared.category == .playAndRecord
    }

    nonisolated(unsafe) public private(set) static var latest: CXProvider?
    public var refusesCalls = false
    /// Apple's developer forums report that CallKit can lose the id of the audio session ("SessionID 0x0").
    public var knowsAudioSession = true
    public var delaysAudio = false { didSet { updateAudio() } }
    public private(set) var incomingReports = 0
    public private(set) var endReasons: [CXCallEndedReason] = []
    public private(set) var calls: [UUID: ShownCall] = [:] {
        didSet { DispatchQueue.main.async { self.updateAudio() } }
    }
    private weak var delegate: (any CXProviderDelegate)?
    private let session = AVAudioSession.shared

    /// Passes an action of the user or of the app to the delegate. It takes effect when it is fulfilled.
    public func perform(_ action: CXCallAction) {
        let id = action.callUUID
        switch action {
        case let action as CXStartCallAction:
            action.effect = { [call = ShownCall(state: .dialing)] in self.calls[id] = call }
            delegate?.provider(self, perform: action)
        case let action as CXAnswerCallAction:
            action.effect = { self.calls[id]?.state = .connected }
            delegate?.provider(self, perform: action)
        case let action as CXEndCallAction:
            action.effect = { self.calls[id] = nil }
            delegate?.provider(self, perform: action)
        case let action as CXSetHeldCallAction:
            action.effect = { [isHeld = action.isOnHold] in self.calls[id]?.isHeld = isHeld }
            delegate?.provider(self, perform: action)
        case let action as CXSetMutedCallAction:
            action.effect = { [isMuted = action.isMuted] in self.calls[id]?.isMuted = isMuted }
            delegate?.provider(self, perform: action)
        default:
            action.fail()
        }
    }

    public func timeOut(_ action: CXAction) {
        action.effect = nil
        delegate?.provider(self, timedOutPerforming: action)
    }

    public func reset() {
        (calls, session.isActive) = ([:], false)
        delegate?.providerDidReset(self)
    }

    private func updateAudio() {
        let isActive = calls.values.contains { $0.state != .ringing && !$0.isHeld && $0.getsAudio }
        guard isActive != session.isActive, knowsAudioSession || !isActive else { return }
        if isActive && delaysAudio { return }
        session.isActive = isActive
        if isActive { delegate?.provider(self, didActivate: session) }
        if !isActive { delegate?.provider(self, didDeactivate: session) }
    }
}
