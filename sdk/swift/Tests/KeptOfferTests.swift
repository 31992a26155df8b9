import Ringfleet
import Testing

@MainActor
@Suite(.timeLimit(.minutes(3)))
struct KeptOfferTests {
    @Test func aPushTakesTheOfferThatWaitsForAListener() async throws {
        let node = FakeNode()
        let client = try Client(node.configuration)
        async let login: Void = client.login()
        try await node.welcome()
        try await login
        node.view("remote", "INVITATION_RECEIVED")
        try client.expect(FakeNode.push).accept()
        #expect(try await node.take("accept")["invitationId"] as? String == FakeNode.id)
    }
}
