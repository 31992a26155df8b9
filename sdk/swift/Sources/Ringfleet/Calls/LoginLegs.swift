/// The legs in the last Login. A device that returns with a call puts its leg there, so the node has the call a round
/// trip earlier (docs/clients/protocol-calls.md, "Legs in the Login").
struct LoginLegs {
    private static let maxLegs = 4

    private var sent: [Leg] = []

    /// Whether one of the legs has changed since. A node at which the Login still waits must learn that, because it
    /// would count the wait as talk time of a user who may have hung up.
    var isOutdated: Bool { sent.contains(where: \.needsReport) }

    /// Adds the legs to a Login that is about to be sent. It adds none if the frame would exceed `maxBytes`.
    mutating func add(_ legs: [Leg], to login: inout Login, maxBytes: Int, at now: Duration) {
        sent = []
        let chosen = legs.filter(\.goesOn).prefix(Self.maxLegs)
        guard login.resume == true, !chosen.isEmpty else { return }
        var extended = login
        extended.legs = chosen.map { $0.frame(end: nil, at: now) }
        guard FrameKind.login.encode(extended).utf8.count <= maxBytes else { return }
        login = extended
        sent = Array(chosen)
        for leg in sent { leg.needsReport = false }
    }

    /// A leg is sent again after a Welcome, unless the node has taken it from the Login and it has not changed since.
    mutating func welcome(_ legs: [Leg], by node: Welcome) {
        for leg in legs {
            let isTaken = node.tookLegs == true && sent.contains { $0 === leg }
            if isTaken { leg.noteSent(to: node) } else { leg.needsReport = true }
        }
        sent = []
    }
}
