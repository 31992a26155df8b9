/// The SDP offer that a caller sends while a call of two rings (docs/clients/protocol-calls.md, "Early offers").
/// This class decides when each part of that work is allowed, and `Negotiation` does the work.
final class EarlyOffer {
    /// What `connect` may do before the call is answered.
    enum Stage {
        case waiting
        /// A device of the callee rings, so the caller may set its offer.
        case mayOffer
        /// The caller has confirmed a device that has answered the offer.
        case maySendCandidates
        /// The callee has an offer, and its user has accepted.
        case mayAnswer
    }

    private struct Receiver: Hashable {
        let invitationID: String
        let legID: UInt32
    }

    private static let maxReceivers = 8

    /// Signals each change of `stage`.
    let changes = Broadcast<Void>()

    private unowned let call: CallRecord
    private unowned let core: Core
    private var published = Stage.waiting
    private var own: Text?
    /// The legs to which the caller has sent its offer, and whether each of them has answered it.
    private var receivers: [Receiver: Bool] = [:]
    private var received: (sdp: String, legID: UInt32?)?

    init(of call: CallRecord, core: Core) {
        self.call = call
        self.core = core
    }

    var stage: Stage {
        if isAnsweredByConfirmedDevice { return .maySendCandidates }
        if !ringingReceivers.isEmpty { return .mayOffer }
        return call.status.state == .accepting && kept != nil ? .mayAnswer : .waiting
    }

    var isAnsweredByConfirmedDevice: Bool {
        guard let leg = call.confirmedLeg, let stream = leg.confirmedStream else { return false }
        return receivers[Receiver(invitationID: leg.invitation.id, legID: stream.legID)] == true
    }

    /// The connected legs of the callees, until the caller confirms an accept.
    private var ringingReceivers: [Receiver] {
        guard call.status.outcome == nil, call.confirmedLeg == nil else { return [] }
        return call.legs.filter(\.maySendEarlyOffer).flatMap { leg in
            leg.streams.values.filter(\.isConnected).map { Receiver(invitationID: leg.invitation.id, legID: $0.legID) }
        }
    }

    /// The offer that a callee has received, unless another leg has replaced its sender or the call is a group.
    private var kept: String? {
        guard let received, let stream = call.main.peerStream, call.main.roster == nil else { return nil }
        return received.legID == stream.legID ? received.sdp : nil
    }

    /// Hands the callee's offer to `connect`, once.
    func take() -> String? {
        defer { received = nil }
        return kept
    }

    /// Sends the caller's offer to each leg that rings, now or later. An offer that is too long is not sent.
    func send(_ sdp: String) {
        own = try? core.limits.check(sdp)
    }

    func receive(_ sdp: String, from legID: UInt32?, on leg: Leg) {
        if leg.invitation.direction == .incoming { received = (sdp, legID) }
    }

    /// Notes whether a signal that waits for `connect` is an answer to the caller's offer.
    func note(signal text: Text, from legID: UInt32, on leg: Leg) {
        let sender = Receiver(invitationID: leg.invitation.id, legID: legID)
        guard receivers[sender] == false else { return }
        receivers[sender] = Signal.decode(text.value)?.webrtc == .answer
    }

    func tick() {
        sendToNewReceivers()
        let stage = stage
        if stage != published { changes.send((), on: core.scheduler) }
        published = stage
    }

    private func sendToNewReceivers() {
        guard let own, core.session.welcome != nil else { return }
        for receiver in ringingReceivers where receivers[receiver] == nil {
            guard receivers.count < Self.maxReceivers, core.limits.mayTransmit(own) else { return }
            receivers[receiver] = false
            let message = CallMessage(
                invitationId: receiver.invitationID, peerLegId: receiver.legID, earlyOffer: own.value)
            core.session.send(.callMessage, message)
        }
    }
}
