import Foundation
import Ringfleet
import Testing

@MainActor
@Suite(.timeLimit(.minutes(3)))
struct AddTests {
    private let node = FakeNode()
    private let client: Client

    init() throws {
        var configuration = node.configuration
        configuration.groups = true
        client = try Client(configuration)
    }

    private func talk() async throws -> Call {
        let incoming = client.incomingCalls
        async let login: Void = client.login()
        try await node.welcome(#","maxMembers":16"#)
        try await login
        node.view("remote", "INVITATION_RECEIVED")
        let call = try await incoming.first()
        call.accept()
        node.view("remote", "ACCEPTED", #","settled":true"#)
        return call
    }

    private func answer(_ add: [String: Any], with state: String) {
        let local = #"{"invitationId":"other","state":"LOCAL_INVITATION_STATE_\#(state)"}"#
        node.write(#"{"addState":{"requestId":"\#(add["requestId"] ?? "")","local":\#(local)}}"#)
    }

    @Test func cancelingTheTaskEndsOnlyTheWait() async throws {
        let call = try await talk()
        let task = Task { try await call.add("carol") }
        try await node.take("add")
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
        _ = call.status  // This waits for the client's step.
        #expect(!node.sent.contains { $0.contains(#""cancel""#) })
    }

    @Test func theAnswerToACancelIsTheOutcome() async throws {
        let call = try await talk()
        let task = Task { try await call.add("carol") }
        try await node.take("add")
        call.cancelAdd("carol")
        answer(try await node.take("add"), with: "ACCEPTED_BY_REMOTE")
        #expect(try await task.value.isAccepted)
    }

    @Test func aCanceledTransferStaysInTheCall() async throws {
        let call = try await talk()
        let task = Task { try await call.transfer("carol") }
        let first = try await node.take("add")
        task.cancel()
        let cancel = try await node.take("add")
        answer(first, with: "SENT_TO_REMOTE")
        answer(cancel, with: "CANCELED")
        #expect(call.status.state == .active)
    }

    @Test func anAddWithoutAnAnswerFailsAndIsCanceled() async throws {
        let call = try await talk()
        let task = Task { try await call.add("carol", noResponse: .seconds(1)) }
        try await node.take("add")
        _ = call.status  // This waits for the client's step, which sets the timer.
        node.advance(by: .seconds(1))
        guard case .failed(let error, _) = try await task.value else { throw TestFailure(description: "no failure") }
        #expect(error.code == .unavailable)
        #expect(try await node.take("add")["cancel"] as? Bool == true)
    }
}
