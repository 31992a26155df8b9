// The declarations of Apple's CallKit that examples/ios uses, for type-checking on Linux.

import Foundation

open class CXHandle: NSObject {
    public enum HandleType: Int, Sendable {
        case generic = 1
        case phoneNumber, emailAddress
    }

    public init(type: HandleType, value: String) {}
}

open class CXProviderConfiguration: NSObject {
    public var supportedHandleTypes: Set<CXHandle.HandleType> = []
    public var maximumCallsPerCallGroup = 5
    public var supportsVideo = false
}

open class CXCallUpdate: NSObject {
    public var remoteHandle: CXHandle?
    public var localizedCallerName: String?
    public var hasVideo = false
    public var supportsHolding = true
}

public enum CXCallEndedReason: Int, Sendable {
    case failed = 1
    case remoteEnded, unanswered, answeredElsewhere, declinedElsewhere
}

open class CXAction: NSObject {
    public func fulfill() {}
    public func fail() {}
}

open class CXCallAction: CXAction {
    public let callUUID: UUID

    public init(call callUUID: UUID) { self.callUUID = callUUID }
}

open class CXStartCallAction: CXCallAction {
    public init(call callUUID: UUID, handle: CXHandle) { super.init(call: callUUID) }
}

open class CXAnswerCallAction: CXCallAction {}

open class CXEndCallAction: CXCallAction {}

open class CXSetHeldCallAction: CXCallAction {
    public var isOnHold = false

    public init(call callUUID: UUID, onHold: Bool) { super.init(call: callUUID) }
}

open class CXTransaction: NSObject {
    public init(action: CXAction) {}
}

open class CXCallController: NSObject {
    public func request(_ transaction: CXTransaction, completion: @escaping ((any Error)?) -> Void) {}
}

/// All methods but the first are optional in CallKit. Here they are required, so that a wrong name is an error.
public protocol CXProviderDelegate: NSObjectProtocol {
    func providerDidReset(_ provider: CXProvider)
    func provider(_ provider: CXProvider, perform action: CXStartCallAction)
    func provider(_ provider: CXProvider, perform action: CXAnswerCallAction)
    func provider(_ provider: CXProvider, perform action: CXEndCallAction)
    func provider(_ provider: CXProvider, perform action: CXSetHeldCallAction)
}

open class CXProvider: NSObject {
    public init(configuration: CXProviderConfiguration) {}

    public func setDelegate(_ delegate: (any CXProviderDelegate)?, queue: DispatchQueue?) {}
    public func reportNewIncomingCall(with id: UUID, update: CXCallUpdate, completion: @escaping ((any Error)?) -> Void)
    {}
    public func reportCall(with id: UUID, updated update: CXCallUpdate) {}
    public func reportCall(with id: UUID, endedAt dateEnded: Date?, reason endedReason: CXCallEndedReason) {}
    public func reportOutgoingCall(with id: UUID, startedConnectingAt dateStartedConnecting: Date?) {}
    public func reportOutgoingCall(with id: UUID, connectedAt dateConnected: Date?) {}
}
