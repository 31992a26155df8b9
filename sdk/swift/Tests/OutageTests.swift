import Ringfleet
import Testing

@MainActor
@Suite(.timeLimit(.minutes(3)))
struct OutageTests {
    @Test func aCallWithMediaOutlastsATokenFunctionThatHangsUntilTheLimit() async throws {
        let node = FakeNode()
        let freshToken = Promise<String>()
        defer { freshToken.resolve("late") }
        var configuration = node.configuration
        configuration.token = { "token" }
        configuration.freshToken = { await freshToken.value }
        let client = try Client(configuration)
        async let login: Void = client.login()
        try await node.welcome(#","maxAbsenceMs":1800000"#)
        try await login
        let call = try client.expect(FakeNode.push)
        node.view("remote", "INVITATION_RECEIVED")
        call.accept()
        node.view("remote", "ACCEPTED", #","settled":true"#)
        call.reportMedia(isConnected: true)
        client.suspend()

        node.write(#"{"ending":{"code":4007}}"#)
        node.advance(by: .seconds(1799))
        #expect(call.state == .active)
        node.advance(by: .seconds(1))
        #expect(call.end?.reason == .lost)
        #expect(call.talkTime == .seconds(1800))
    }
}
