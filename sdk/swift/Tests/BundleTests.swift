import Foundation
import Ringfleet
import Testing

/// Bob talks to alice. The test plays the node.
@MainActor
@Suite(.timeLimit(.minutes(3)))
struct BundleTests {
    private let node = FakeNode()
    private let client: Client
    private let call: Call
    private let earlierFrames: Int

    init() async throws {
        let client = try Client(node.configuration)
        self.client = client
        let incoming = client.incomingCalls
        async let login: Void = client.login()
        try await node.welcome(#","takesBundles":true"#)
        try await login
        node.view("remote", "INVITATION_RECEIVED")
        call = try await incoming.first()
        let legID = try await node.take("leg")["legId"] as? Int ?? 0
        call.accept()
        node.view("remote", "ACCEPTED", #","settled":true"#)
        let peer = #"{"legId":7,"device":"tab","connected":true}"#
        node.write(#"{"leg":{"invitationId":"\#(FakeNode.id)","legId":\#(legID),"peers":[\#(peer)]}}"#)
        try call.send("hello")
        try await node.take("callMessage")  // Frames keep their order, so the node has all earlier frames now.
        node.write(#"{"callMessage":{"invitationId":"\#(FakeNode.id)","peerLegId":7,"ack":1}}"#)
        earlierFrames = node.sent.count
    }

    /// Each new frame as its texts, or as its kind if it is no CallMessage.
    private var sent: [String] {
        node.sent.dropFirst(earlierFrames).compactMap { text in
            let frame = try? JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: [String: Any]]
            guard let message = frame?["callMessage"] else { return frame?.keys.first }
            let texts = [message["text"] as? String ?? ""] + (message["moreTexts"] as? [String] ?? [])
            return texts.joined(separator: " ")
        }
    }

    @Test func onlyTheTextsBehindAFullWindowGoOutTogether() async throws {
        let texts = (1...35).map { String($0) }
        for text in texts { try call.send(text) }
        node.write(#"{"callMessage":{"invitationId":"\#(FakeNode.id)","peerLegId":7,"ack":33}}"#)
        try await until("33 frames") { sent.count >= 33 }
        #expect(sent == Array(texts.prefix(32)) + ["33 34 35"])
    }

    @Test func aTextGoesOutBeforeAHangUp() async throws {
        try call.send("bye")
        call.hangUp()
        try await until("the end") { sent.contains("leg") }
        #expect(sent == ["bye", "leg"])
    }

    @Test func aTextGoesOutBeforeALogout() async throws {
        try call.send("bye")
        let logout = Task { [client] in await client.logout() }
        try await until("the Logout") { sent.contains("logout") }
        #expect(sent.first == "bye")
        node.write(#"{"ending":{"code":4501}}"#)
        await logout.value
    }
}
