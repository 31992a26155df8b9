import Foundation
import Ringfleet

public typealias AgoraRtmLocalInvitationSendBlock = (AgoraRtmInvitationApiCallErrorCode) -> Void
public typealias AgoraRtmLocalInvitationCancelBlock = (AgoraRtmInvitationApiCallErrorCode) -> Void
public typealias AgoraRtmRemoteInvitationAcceptBlock = (AgoraRtmInvitationApiCallErrorCode) -> Void
public typealias AgoraRtmRemoteInvitationRefuseBlock = (AgoraRtmInvitationApiCallErrorCode) -> Void

/// Sends and answers invitations. Completion handlers and the delegate are called on the main queue.
public final class AgoraRtmCallKit: NSObject, @unchecked Sendable {
    let weakDelegate = Weak()
    private let client: Client
    private let weakKit: Weak
    private let isListening = Locked(false)

    init(client: Client, kit: Weak) {
        self.client = client
        weakKit = kit
        super.init()
    }

    /// The kit that this object belongs to. It is held weakly.
    public var rtmKit: AgoraRtmKit? { weakKit.object as? AgoraRtmKit }

    /// The delegate is held weakly. An invitation that arrives before the first delegate is set waits for that
    /// delegate.
    public var callDelegate: (any AgoraRtmCallDelegate)? {
        get { weakDelegate.object as? any AgoraRtmCallDelegate }
        set {
            weakDelegate.object = newValue
            if newValue != nil { listen() }
        }
    }

    // MARK: The caller

    /// The completion comes when the node has taken or refused the invitation, and before the delegate hears of it.
    /// After an error the invitation is idle again, and the delegate is not called.
    public func send(_ localInvitation: AgoraRtmLocalInvitation, completion: AgoraRtmLocalInvitationSendBlock? = nil) {
        let completion = Completion(completion)
        let invitation: Invitation
        do {
            invitation = try beginSending(localInvitation)
        } catch {
            return completion(AgoraRtmInvitationApiCallErrorCode((error as? RingfleetError)?.code ?? .invalidArgument))
        }
        let pending = Locked(Optional(completion))
        invitation.observe { status in
            if status.phase == .idle { return }
            let refusal = status.refusal
            if refusal != nil { localInvitation.fields.withLock { ($0.sent, $0.state) = (nil, .idle) } }
            pending.withLock { $0.takeValue() }?(refusal ?? .ok)
            if refusal == nil { onMain { self.follow(localInvitation, status) } }
        }
    }

    public func cancel(
        _ localInvitation: AgoraRtmLocalInvitation, completion: AgoraRtmLocalInvitationCancelBlock? = nil
    ) {
        guard let invitation = localInvitation.fields.withLock({ $0.sent }) else {
            return Completion(completion)(.notStarted)
        }
        complete(completion) { invitation.tryCancel() }
    }

    private func beginSending(_ local: AgoraRtmLocalInvitation) throws -> Invitation {
        let fields = try local.fields.withLock { fields in
            guard fields.state == .idle else {
                let isLive = fields.state == .sentToRemote || fields.state == .receivedByRemote
                throw RingfleetError(isLive ? .alreadySent : .alreadyEnd, "it was sent before")
            }
            fields.state = .sentToRemote
            return fields
        }
        do {
            let invitation = try client.invite(
                fields.calleeId, content: fields.content ?? "", channelID: fields.channelId ?? "")
            local.fields.withLock { $0.sent = invitation }
            return invitation
        } catch {
            local.fields.withLock { $0.state = .idle }
            throw error
        }
    }

    private func follow(_ local: AgoraRtmLocalInvitation, _ status: Invitation.Status) {
        let response = status.outcome?.response
        func enter(_ state: AgoraRtmLocalInvitationState) {
            local.fields.withLock { ($0.state, $0.response) = (state, response) }
        }
        // The callee's answer may arrive before the report that the call rings, but apps expect both events.
        if local.state == .sentToRemote && (status.phase == .ringing || response != nil) {
            enter(.receivedByRemote)
            callDelegate?.rtmCallKit(self, localInvitationReceivedByPeer: local)
        }
        switch status.outcome {
        case .accepted?:
            enter(.acceptedByRemote)
            callDelegate?.rtmCallKit(self, localInvitationAccepted: local, withResponse: response)
        case .refused?:
            enter(.refusedByRemote)
            callDelegate?.rtmCallKit(self, localInvitationRefused: local, withResponse: response)
        case .canceled?:
            enter(.canceled)
            callDelegate?.rtmCallKit(self, localInvitationCanceled: local)
        case .failed(let error, _)?:
            let codes: [RingfleetError.Code: AgoraRtmLocalInvitationErrorCode] = [
                .remoteOffline: .remoteOffline, .remoteNoResponse: .remoteNoResponse, .notLoggedIn: .notLoggedIn,
            ]
            enter(.failure)
            callDelegate?.rtmCallKit(self, localInvitationFailure: local, errorCode: codes[error.code] ?? .expire)
        case nil:
            break
        }
    }

    // MARK: The callee

    /// Begin the call on `remoteInvitationAccepted`, and not on the completion: the caller may have canceled meanwhile.
    public func accept(
        _ remoteInvitation: AgoraRtmRemoteInvitation, completion: AgoraRtmRemoteInvitationAcceptBlock? = nil
    ) {
        complete(completion) {
            let error = remoteInvitation.invitation.reply(accept: true, response: remoteInvitation.response ?? "")
            remoteInvitation.fields.withLock {
                if error == nil && $0.state == .invitationReceived { $0.state = .acceptSentToLocal }
            }
            return error
        }
    }

    /// A response that is too long is cut, so that the refusal is not lost.
    public func refuse(
        _ remoteInvitation: AgoraRtmRemoteInvitation, completion: AgoraRtmRemoteInvitationRefuseBlock? = nil
    ) {
        complete(completion) {
            remoteInvitation.invitation.reply(accept: false, response: remoteInvitation.response ?? "")
        }
    }

    private func listen() {
        let wasListening = isListening.withLock { isListening in
            defer { isListening = true }
            return isListening
        }
        if wasListening { return }
        client.observeInvitations { [weak self] invitation in
            guard let self else { return }
            let remote = AgoraRtmRemoteInvitation(invitation)
            onMain { self.callDelegate?.rtmCallKit(self, remoteInvitationReceived: remote) }
            invitation.observe { status in
                if let outcome = status.outcome { onMain { self.end(remote, outcome) } }
            }
        }
    }

    private func end(_ remote: AgoraRtmRemoteInvitation, _ outcome: Outcome) {
        func enter(_ state: AgoraRtmRemoteInvitationState) {
            remote.fields.withLock { $0.state = state }
        }
        switch outcome {
        case .accepted:
            enter(.accepted)
            callDelegate?.rtmCallKit(self, remoteInvitationAccepted: remote)
        case .refused:
            enter(.refused)
            callDelegate?.rtmCallKit(self, remoteInvitationRefused: remote)
        case .canceled:
            enter(.canceled)
            callDelegate?.rtmCallKit(self, remoteInvitationCanceled: remote)
        case .failed(let error, _):
            let codes: [RingfleetError.Code: AgoraRtmRemoteInvitationErrorCode] = [
                .localOffline: .localOffline, .acceptFailure: .acceptFailure,
            ]
            enter(.failure)
            callDelegate?.rtmCallKit(self, remoteInvitationFailure: remote, errorCode: codes[error.code] ?? .expire)
        }
    }

    /// Reserves a place for the completion on the main queue before the request is made, so that the completion runs
    /// before the events that the request causes. The main queue waits only if the request is made on another thread
    /// and is not done yet.
    private func complete(
        _ completion: ((AgoraRtmInvitationApiCallErrorCode) -> Void)?, after request: () -> RingfleetError.Code?
    ) {
        let result = Locked(AgoraRtmInvitationApiCallErrorCode.ok)
        result.withLock { code in
            if let completion { onMain { completion(result.withLock { $0 }) } }
            code = AgoraRtmInvitationApiCallErrorCode(request())
        }
    }
}

extension AgoraRtmInvitationApiCallErrorCode {
    fileprivate init(_ code: RingfleetError.Code?) {
        let codes: [RingfleetError.Code: Self] = [
            .invalidArgument: .invalidAugment, .notStarted: .notStarted, .alreadyEnd: .alreadyEnd,
            .alreadyAccept: .alreadyAccept, .alreadySent: .alreadySent, .limitExceeded: .limitExceeded,
            .notFound: .notFound, .forbidden: .forbidden,
        ]
        self = code.map { codes[$0] ?? .unavailable } ?? .ok
    }
}

extension Invitation.Status {
    /// The reason why no node has accepted the send. The old SDK reports a missing login to the delegate instead.
    fileprivate var refusal: AgoraRtmInvitationApiCallErrorCode? {
        guard invitationID == nil, case .failed(let error, nil)? = outcome, error.code != .notLoggedIn else {
            return nil
        }
        return AgoraRtmInvitationApiCallErrorCode(error.code)
    }
}
