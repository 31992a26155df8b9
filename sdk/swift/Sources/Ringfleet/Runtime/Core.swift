/// The parts of one client. They are used only under the scheduler's lock, and every public handle keeps them alive.
final class Core: @unchecked Sendable {
    let scheduler: Scheduler
    let session: Session
    let invitations: Invitations
    let pushes: PushedInvitations
    let queries: Queries
    let busy: Busy
    let renewal: TokenRenewal
    let limits: MessageLimits
    let peerMessages: PeerMessages
    /// Whether the nodes have the app's push registration, if there is one, under this client's device id.
    var ownsPushRegistration: Bool
    private(set) lazy var phone = Phone(core: self)
    private(set) lazy var joins = Joins(core: self)
    private(set) lazy var arrivals = Arrivals(core: self)

    init(_ configuration: Client.Configuration, tokens: TokenSource) throws {
        scheduler = Scheduler(clock: configuration.clock)
        session = try Session(configuration, tokens: tokens, scheduler: scheduler)
        invitations = Invitations(session: session)
        pushes = PushedInvitations(session: session, invitations: invitations)
        queries = Queries(session: session)
        busy = Busy(session: session)
        renewal = TokenRenewal(session: session)
        limits = MessageLimits(session: session)
        peerMessages = PeerMessages(session: session, limits: limits)
        ownsPushRegistration = !configuration.hasRandomDevice

        scheduler.owner = self
        phone.allowsCallWaiting = configuration.callWaiting
        phone.wantsJoins = configuration.joinable
        phone.wantsGroups = configuration.groups
        invitations.hasListener = { [unowned self] in arrivals.hasListener }
        invitations.holdsSends = { [unowned self] in phone.isHangingUp }
        // Invitations come before calls, because a leg ends only after its invitation.
        session.parts = [renewal, busy, queries, pushes, invitations, arrivals, joins, phone, peerMessages]
    }

    func run<Result>(_ step: () throws -> Result) rethrows -> Result {
        try scheduler.run(step)
    }

    func read<Result>(_ value: () -> Result) -> Result {
        scheduler.read(value)
    }
}
