import Foundation

/// What all invitations of a call have in common.
struct InvitationTerms {
    let isVideo: Bool
    let content: String
    let channelID: String
    let expire: Duration?
    let noResponse: Duration?
    var opensCall = false

    init(isVideo: Bool, content: String, channelID: String, expire: Duration?, noResponse: Duration?) throws {
        try Check.text(content, named: "content")
        try Check.text(channelID, named: "channelID", maxBytes: Check.maxChannelID)
        try Check.timer(expire, named: "expire")
        try Check.timer(noResponse, named: "noResponse")
        self.isVideo = isVideo
        self.content = content
        self.channelID = channelID
        self.expire = expire
        self.noResponse = noResponse
    }

    var timers: Timers? {
        expire == nil && noResponse == nil ? nil : Timers(noResponseMs: noResponse?.wire, expireMs: expire?.wire)
    }
}

/// One call to several users (docs/clients/protocol.md). ``GroupInvitation`` is its public handle.
final class GroupRecord {
    let key = UUID()
    let isOpen: Bool
    /// Set if the members ring for an address.
    let address: Address?
    let ended = Promise<Void>()
    private let terms: InvitationTerms
    private(set) var members: [InvitationRecord] = []
    /// The first invitation that was accepted.
    private(set) var accepted: InvitationRecord?

    init(terms: InvitationTerms, isOpen: Bool, address: Address?) {
        self.terms = terms
        self.address = address
        self.isOpen = isOpen
    }

    var isOver: Bool { !members.isEmpty && members.allSatisfy { $0.outcome != nil } }

    var state: Invitation.State {
        if accepted != nil { return .accepted }
        let states = members.map(\.state)
        let last = members.reversed().max { $0.endedAt ?? .zero < $1.endedAt ?? .zero }
        return [.accepting, .ringing, .sending, .ending].first(where: states.contains) ?? last?.state ?? .sending
    }

    /// Returns nil if the group takes no more callees.
    func add(_ callee: String, to invitations: Invitations) -> InvitationRecord? {
        if let live = members.first(where: { $0.peer == callee && $0.outcome == nil }) { return live }
        let takesMore = isOpen ? !isOver || accepted != nil : !isOver && state != .accepting && state != .accepted
        guard takesMore else { return nil }
        return invite(callee, with: invitations)
    }

    @discardableResult
    func invite(_ callee: String, with invitations: Invitations) -> InvitationRecord {
        let record = invitations.invite(callee, terms, group: self)
        members.removeAll { $0.peer == callee }
        members.append(record)
        return record
    }

    /// Runs after every frame, so the other invitations are canceled before the device could confirm a second accept.
    func tick(_ invitations: Invitations) {
        accepted = accepted ?? members.first { $0.state == .accepted }
        if !isOpen && members.contains(where: { $0.machine.confirmedDevice != nil }) {
            for member in members where member.state == .sending || member.state == .ringing {
                invitations.cancel(member, superseded: true)
            }
        }
        if isOver { ended.resolve((), on: invitations.session.scheduler) }
    }
}
