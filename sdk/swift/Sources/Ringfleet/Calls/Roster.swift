/// The other users of a group call (docs/clients/protocol-groups.md).
final class Roster {
    /// What the device keeps about one user.
    final class Seat {
        var member: Call.Member
        /// Nil unless the member is in the call.
        var link: Link? {
            didSet {
                oldValue?.close()
                link?.user = member.user
            }
        }
        /// The member has the caller's part toward this device.
        var leads = false
        /// The app has reported the member's media as connected.
        var isHeard = false

        init(_ member: Call.Member) {
            self.member = member
        }
    }

    /// Nil until the node has sent a roster.
    private(set) var id: String?
    private(set) var isOpen: Bool
    var seats: [Seat] = []
    /// The `group` of the Sends, if this device begins an open call.
    private let name: String?
    /// The new legs of all members. They share one counter, so that a member's number grows even if a roster has
    /// omitted the member in between.
    private var joins = 0

    init(name: String? = nil) {
        self.name = name
        isOpen = name != nil
    }

    subscript(user: String?) -> Seat? { seats.first { $0.member.user == user } }

    var links: [Link] { seats.compactMap(\.link) }
    var heardUsers: [String] { seats.filter(\.isHeard).map(\.member.user) }
    var hearsAnybody: Bool { seats.contains(where: \.isHeard) }
    var isHeldByAll: Bool { !present.isEmpty && present.allSatisfy(\.isHeld) }
    private var present: [Call.Member] { seats.map(\.member).filter(\.isInCall) }

    /// Nil while nobody else is in the call.
    var peerState: Call.PeerState? {
        if present.contains(where: { $0.state == .connected }) { return .connected }
        return present.isEmpty ? nil : .reconnecting
    }

    var frame: LegFrame.Group {
        guard let id else { return .init(name: name, hears: heardUsers) }
        return .init(callId: id, users: present.map(\.user), hears: heardUsers)
    }

    func apply(_ view: RosterView, samePaths: Bool, on scheduler: Scheduler) {
        (id, isOpen) = (view.callId, view.open ?? false)
        let earlier = seats
        seats = []
        for entry in view.members ?? [] where self[entry.user] == nil {
            let seat = earlier.first { $0.member.user == entry.user } ?? Seat(entry.member)
            update(seat, by: entry, samePaths: samePaths, on: scheduler)
            seats.append(seat)
        }
        for seat in earlier where self[seat.member.user] !== seat { seat.link = nil }
    }

    private func update(_ seat: Seat, by entry: RosterView.Entry, samePaths: Bool, on scheduler: Scheduler) {
        let next = entry.member
        seat.member.state = next.state
        seat.member.isCancelable = next.isCancelable
        seat.member.appearance.merge(next.appearance)
        guard next.isInCall else {
            (seat.link, seat.isHeard, seat.member.inputs) = (nil, false, Inputs())
            return
        }
        let (legID, knownID) = (entry.legId ?? 0, seat.link?.stream?.legID)
        if seat.link == nil || (legID != 0 && legID != knownID ?? legID) { seat.link = Link(on: scheduler) }
        guard let link = seat.link else { return }
        if legID != 0 { (seat.leads, seat.member.inputs) = (entry.leads ?? false, next.inputs) }
        if legID != 0 && link.stream == nil {
            link.stream = MessageStream(legID: legID)
            joins += 1
            seat.member.joins = joins
        }
        link.stream?.setConnected(legID != 0 && next.state == .connected, samePaths: samePaths)
    }
}
