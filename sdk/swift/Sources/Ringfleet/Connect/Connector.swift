/// Keeps one negotiation for each link of a call, until the call is ending.
@MainActor
final class Connector {
    var onError: (@MainActor (String, any Error) -> Void)?

    private let call: Call
    private let microphone: MicrophoneWatcher
    private let usesNodeServers: Bool
    private let isPairOnly: Bool
    private let makeConnection: @MainActor (String) throws -> any PeerConnection
    /// A link has no negotiation if its connection could not be made.
    private var entries: [(link: Link, negotiation: Negotiation?)] = []
    private var hasRejectedGroup = false

    init(
        _ call: Call, nodeServers: Bool, isPairOnly: Bool,
        makeConnection: @escaping @MainActor (String) throws -> any PeerConnection
    ) {
        self.call = call
        microphone = MicrophoneWatcher(call)
        usesNodeServers = nodeServers
        self.isPairOnly = isPairOnly
        self.makeConnection = makeConnection
    }

    private var isOver: Bool { [.ending, .ended].contains(call.state) }
    private var isGroup: Bool { call.core.read { call.record.main.roster != nil } }

    func start() {
        guard !isOver else { return }
        guard call.core.run({ call.record.divertSignals() }) else {
            return fail(call.peer, RingfleetError(.invalidArgument, "connect was already called for this call"))
        }
        call.reportMedia(isConnected: false)
        update()
        // This saves a round trip after the accept.
        if usesNodeServers { Task { _ = try? await call.iceConfiguration() } }
        Task {
            for await _ in call.updates {
                if isOver { break }
                update()
            }
            keep([])
        }
    }

    private func update() {
        let record = call.record
        let links = call.core.read {
            if isPairOnly { return record.links.filter { $0 === record.pair } }
            // While a team or an address rings, the user of its link is not known.
            let knowsUser = record.main.roster == nil && record.legs.count == 1 && record.address == nil
            let mayBegin = record.status.state == .active || knowsUser
            return mayBegin ? record.links.filter { $0 === record.pair || $0.stream != nil } : []
        }
        keep(links)
        for entry in entries { entry.negotiation?.followHold() }
        microphone.followCall()
        guard isPairOnly, isGroup, !hasRejectedGroup else { return }
        hasRejectedGroup = true
        let message = "connect makes one connection, but this call is a group: use connectMembers"
        fail(call.peer, RingfleetError(.forbidden, message, cause: "GROUPS_UNSUPPORTED"))
    }

    private func keep(_ links: [Link]) {
        for entry in entries where entry.negotiation?.isCrossed == true { entry.negotiation?.close() }
        entries.removeAll { $0.negotiation?.isClosed == true }
        for entry in entries where !links.contains(where: { $0 === entry.link }) { entry.negotiation?.close() }
        entries = links.map { link in entries.first { $0.link === link } ?? (link, negotiate(over: link)) }
    }

    private func negotiate(over link: Link) -> Negotiation? {
        let user = call.core.read { link.user ?? call.record.status.peer }
        do {
            let connection = try makeConnection(user)
            return Negotiation(call, connection, link: link, microphone: microphone, nodeServers: usesNodeServers) {
                self.fail(user, $0)
            }
        } catch {
            fail(user, error)
            return nil
        }
    }

    private func fail(_ user: String, _ error: any Error) {
        if let onError { return onError(user, error) }
        print("ringfleet: the WebRTC negotiation has failed: \(error)")
        if !isGroup { call.hangUp() }
    }
}
