// ../check appends this to the program of docs/apps/swift.md, with the page's block about pushes in place of the
// marker.

@MainActor
final class Screen: SystemCalls {
    var ringing: UUID?

    func reportIncoming(_ id: UUID, from caller: String, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        print("the screen shows \(caller)")
        ringing = id
        completion(true)
    }

    func reportOutgoing(_ id: UUID, to callee: String, completion: @escaping @MainActor @Sendable (Bool) -> Void) {}
    func reportConnected(_ id: UUID) {}
    func reportAnswered(_ id: UUID) {}
    func reportEnded(_ id: UUID, reason: SystemEndReason) {}
}

struct Payload {
    let dictionaryPayload: [AnyHashable: Any]
}

// dave calls carol, who is not logged in. A push wakes her client, and she answers on the call screen.
do {
    let dave = try Client(url: url, user: "dave")
    try await dave.login()
    let outgoing = try dave.call("carol")
    for await status in outgoing.updates where status.invitationID != nil { break }

    let client = try Client(url: url, user: "carol")
    let screen = Screen()
    let payload = Payload(dictionaryPayload: [
        "kind": "ring", "invitation": outgoing.invitationID ?? "", "caller": "dave", "callee": "carol",
    ])
    let completion: @MainActor @Sendable () -> Void = { print("the push is completed") }

    // BLOCK

    if let id = screen.ringing { coordinator.answer(id) { _ in } }
    if await outgoing.answered.isAccepted { print("carol has answered") }
    withExtendedLifetime(coordinator) {}
}
