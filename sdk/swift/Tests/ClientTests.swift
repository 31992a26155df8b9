import Foundation
import Testing

@testable import Ringfleet

/// These tests cover only what is special to Swift: tasks, streams, threads and memory. The conformance suite tests the
/// protocol.
@MainActor
@Suite(.timeLimit(.minutes(3)))
struct ClientTests {
    private let node = FakeNode()

    private func loggedIn() async throws -> Client {
        let client = try Client(node.configuration)
        async let login: Void = client.login()
        try await node.welcome()
        try await login
        return client
    }

    private func realClient(_ name: String, transport: any Transport = SystemTransport()) async throws -> Client {
        var configuration = Client.Configuration(urls: [try await TestNode.url()])
        configuration.user = TestNode.newUser(name)
        configuration.transport = transport
        let client = try Client(configuration)
        try await client.login()
        return client
    }

    @Test func aLateReaderGetsWhatStillRings() async throws {
        let client = try await loggedIn()
        node.view("remote", "INVITATION_RECEIVED")
        #expect(node.sent.isEmpty, "nothing rings before the first reader")
        let first = try await client.incomingCalls.first()
        #expect(try await client.incomingCalls.first() == first)
        #expect(first.id.uuidString == FakeNode.uuid)
    }

    @Test func aReaderThatDoesNotReadDelaysNoReport() async throws {
        let client = try await loggedIn()
        let unread = client.incomingCalls
        node.view("remote", "INVITATION_RECEIVED")
        #expect(try await node.take("word")["seen"] != nil)
        #expect(try await unread.first().peer == "alice")
    }

    @Test func aCanceledReaderNoLongerListens() async throws {
        let client = try await loggedIn()
        let reader = Task { for await _ in client.incomingCalls {} }
        reader.cancel()
        await reader.value
        node.view("remote", "INVITATION_RECEIVED")
        #expect(node.sent.isEmpty)
    }

    @Test func cancelingATaskDoesNotCancelItsCall() async throws {
        let client = try await loggedIn()
        let call = try client.call("alice")
        let waiter = Task { await call.answered }
        waiter.cancel()
        let request = try await node.take("send")["requestId"] as? String ?? ""
        node.write(#"{"answer":{"requestId":"\#(request)","invitationId":"\#(FakeNode.id)"}}"#)
        node.view("local", "REFUSED_BY_REMOTE", #","response":"later""#)
        #expect(await waiter.value == .refused(response: "later", reason: nil))
        #expect(!node.sent.contains { $0.contains("cancel") })
    }

    @Test func cancelingATaskEndsItsWaitForARequest() async throws {
        let client = try Client(node.configuration)
        let login = Task { try await client.login() }
        login.cancel()
        await #expect(throws: CancellationError.self) { try await login.value }
        try await node.welcome()
        #expect(client.connection == .connected)
    }

    @Test func messagesThatAreNotReadAreNotAcknowledgedBeyondTheLimit() async throws {
        let client = try await loggedIn()
        let messages = client.messages
        func send(_ number: Int) {
            node.write(#"{"peerMessage":{"peer":"alice","stream":1,"seq":\#(number),"text":"\#(number)"}}"#)
        }
        for number in 1...513 { send(number) }
        #expect(node.sent.count == 512)
        #expect(try await messages.first().text == "1")
        send(513)
        #expect(node.sent.count == 513)
    }

    @Test func aClientLivesUntilItsLogoutAndNoLonger() async throws {
        var client: Client? = try await loggedIn()
        weak var core = client?.core
        let calls = try #require(client).incomingCalls
        _ = try client?.call(["alice", "carol"])
        client = nil
        #expect(core != nil)
        node.write(#"{"ending":{"code":4501}}"#)
        try await until("the release") { core == nil }
        for await _ in calls { Issue.record("the stream must finish without a call") }
    }

    @Test func aLatePushDoesNotReviveACallThatTheAppHasReleased() async throws {
        let client = try await loggedIn()
        try client.expect(FakeNode.push).accept()
        try await node.respond(to: "/ringing", with: #"{"valid":true}"#)
        node.view("remote", "INVITATION_RECEIVED")
        node.view("remote", "ACCEPTED", #","settled":true"#)
        let leg = try await node.take("leg")["legId"] as? NSNumber ?? 0
        let end = #""settled":true,"end":{"reason":"CALL_END_REASON_HUNG_UP"}"#
        node.write(#"{"leg":{"invitationId":"\#(FakeNode.id)","legId":\#(leg),\#(end)}}"#)
        #expect(try client.expect(FakeNode.push).end?.reason == .hungUp)
    }

    @Test func lengthsAreInBytes() async throws {
        let client = try await loggedIn()
        _ = try client.invite("alice", channelID: String(repeating: "é", count: 32))
        #expect(throws: RingfleetError.self) {
            try client.invite("alice", channelID: String(repeating: "é", count: 33))
        }
        #expect(Check.repaired("a\0😀", maxBytes: 7) == "a\u{FFFD}")
    }

    @Test func extremeTimesCrashNothing() async throws {
        let client = try await loggedIn()
        try client.setBusy(for: .seconds(Int64.max))
        try client.setBusy(for: .seconds(Int64.min))
        let calls = client.incomingCalls
        node.view("remote", "INVITATION_RECEIVED", #","remainingMs":4294967295"#)
        node.view("remote", "INVITATION_RECEIVED", #","remainingMs":-1e99"#)
        node.write(#"{"ending":{"code":4294967295,"retryAfterMs":4294967295}}"#)
        #expect(try await calls.first().state == .ringing)
        #expect(client.connection == .reconnecting)
    }

    @Test func aPushIsDeclinedWithoutAClient() async throws {
        async let isDeclined = FakeNode.push.decline(response: "driving", using: node)
        #expect(try await node.respond(to: "/decline", with: #"{"valid":false}"#) == "driving")
        #expect(await isDeclined)
    }

    @Test(arguments: ["2027-01-15T08:00:20Z", "2027-01-15T08:00:20.000000001Z", "2027-01-15T09:00:20.0+01:00"])
    func theExpiryOfAPushIsRead(_ text: String) throws {
        let expiry = try #require(Push(["expires_at": text]).expiresAt)
        #expect(abs(expiry.timeIntervalSince(node.date) - 20) < 0.01)
    }

    @Test func aTokenOfAPNsIsWrittenInHexadecimal() {
        #expect(PushRegistration(app: "ios", token: Data([0x00, 0x0A, 0xFF])).token == "000aff")
    }

    @Test func theModelFollowsTheClient() async throws {
        let model = ClientModel(try await loggedIn())
        #expect(model.connection == .connected)
        node.view("remote", "INVITATION_RECEIVED")
        let ringing = try await eventually("the call") { model.calls.first }
        model[ringing.id]?.accept()
        try await until("the accept") { model.calls.map(\.state) == [.accepting] }
        node.write(#"{"ending":{"code":4500}}"#)
        try await until("the end") { model.calls.isEmpty && model.error?.code == .remoteLogin }
        #expect(model.connection == .disconnected)
    }

    @Test func manyThreadsShareOneCall() async throws {
        let (alice, bob) = (try await realClient("alice"), try await realClient("bob"))
        let outgoing = try alice.call(try #require(bob.user))
        let incoming = try await bob.incomingCalls.first()
        incoming.accept()
        #expect(await outgoing.answered.isAccepted)

        let (senders, count) = (4, 25)
        let tasks = (0..<senders).map { sender in
            Task.detached {
                for number in 0..<count {
                    try outgoing.send("\(sender) \(number)")
                    _ = (alice.calls, incoming.status, outgoing.talkTime)
                    await Task.yield()
                }
            }
        }
        var received: [String] = []
        for await message in incoming.messages.prefix(senders * count) { received.append(message.text) }
        for (sender, task) in tasks.enumerated() {
            try await task.value
            #expect(received.filter { $0.hasPrefix("\(sender) ") } == (0..<count).map { "\(sender) \($0)" })
        }
        outgoing.hangUp(text: "bye")
        #expect(await incoming.ended.text == "bye")
        await alice.logout()
        await bob.logout()
    }

    /// On Linux, `URLSession` fails only with long messages and bursts, so a single call works there, too.
    @Test func theSocketOfApplesSystemsCarriesACall() async throws {
        struct URLSessionTransport: Transport {
            func connect(to url: URL, subprotocol: String, events: @escaping @Sendable (SocketEvent) -> Void)
                -> any Socket
            {
                URLSessionSocket(url: url, subprotocol: subprotocol, events: events)
            }

            func perform(_ request: HTTPRequest, completion: @escaping @Sendable (HTTPResponse?) -> Void) {
                completion(nil)
            }
        }
        let (alice, bob) = (
            try await realClient("alice", transport: URLSessionTransport()), try await realClient("bob")
        )
        let outgoing = try alice.call(try #require(bob.user))
        let incoming = try await bob.incomingCalls.first()
        try incoming.accept(response: "yes")
        #expect(await outgoing.answered == .accepted(response: "yes"))
        await alice.logout()
        #expect(await incoming.ended.reason == .loggedOut)
        await bob.logout()
    }

    @Test func aRefusedUpgradeNamesItsStatus() async throws {
        let client = try Client(url: try await TestNode.url().appendingPathComponent("wrong"), user: "alice")
        let changes = client.connectionChanges
        client.beginLogin()
        let error = await changes.first { @Sendable in $0.error != nil }?.error
        #expect(error?.message.contains("HTTP status 404") == true)
        await client.logout()
    }
}
