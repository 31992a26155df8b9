import AgoraRtmKit
import Foundation
import Ringfleet
import Testing

/// The parts of the old API that its guide to invitations does not describe.
@MainActor
@Suite(.timeLimit(.minutes(3)))
struct AgoraRtmKitTests {
    private let node = FakeNode()

    private func appWithToken() async throws -> OldApp {
        let app = try OldApp(user: "bob", configuration: node.configuration, tapped: false)
        app.kit.login(byToken: "first", user: "bob", completion: nil)
        #expect(try await node.welcome(#","tokenRemainingMs":70000"#)["token"] as? String == "first")
        return app
    }

    @Test func anAppIdOfAgoraGivesNoKit() {
        #expect(AgoraRtmKit(appId: "0123456789abcdef0123456789abcdef", delegate: nil) == nil)
        #expect(AgoraRtmKit(appId: "wss://ring.example.com", delegate: nil) != nil)
    }

    @Test func theNamesThatSwiftImportsFromTheOldSDKExist() {
        #expect(AgoraRtmPeerSubscriptionStatusErrorCode(rawValue: 0) == .AgoraRtmPeerSubscriptionStatusErrorOk)
        #expect(AgoraRtmPeerSubscriptionStatusErrorCode(rawValue: 6) == .PEER_SUBSCRIPTION_STATUS_ERR_OVERFLOW)
        #expect(AgoraRtmKit(configuration: node.configuration, delegate: nil)?.setLogFilters(.mask) == 0)
    }

    @Test func aLoginAndALogoutAreReported() async throws {
        let app = try await OldApp.loggedIn("alice")
        #expect(await app.kit.login(byToken: nil, user: app.user) == .alreadyLogin)
        #expect(await app.kit.logout() == .ok)
        #expect(await app.kit.logout() == .notLoggedIn)
        #expect(await app.kit.login(byToken: nil, user: "") == .invalidArgument)
        #expect(app.kitEvents == ["connecting(login)", "connected(loginSuccess)", "disconnected(logout)"])
        #expect(await app.kit.login(byToken: nil, user: app.user + "-other") == .ok)
        #expect(app.kit.client.user == app.user + "-other")
    }

    @Test func aLoginElsewhereAbortsTheSession() async throws {
        let url = try await TestNode.url("--device-policy=single")
        let first = try await OldApp.loggedIn("alice", at: url)
        let second = try #require(AgoraRtmKit(appId: url.absoluteString, delegate: nil))
        #expect(await second.login(byToken: nil, user: first.user) == .ok)
        try await first.hears("aborted(remoteLogin)")
        #expect(await second.logout() == .ok)
    }

    @Test func aKitThatIsReleasedLogsOut() async throws {
        var app: OldApp? = try await appWithToken()
        try await app?.hears("connected(loginSuccess)")
        app = nil
        try await node.take("logout")
    }

    @Test func anInvitationWithoutALoginFails() async throws {
        let app = try OldApp(user: "bob", configuration: node.configuration, tapped: false)
        #expect(await app.calls.send(AgoraRtmLocalInvitation(calleeId: "alice")) == .ok)
        try await app.sees("failure(notLoggedIn)")
    }

    @Test func anInvitationThatTheNodeRefusesMayBeSentAgain() async throws {
        let call = try await OldApp.loggedIn("alice", at: TestNode.url("--max-outgoing=1"))
        let (first, second) = (AgoraRtmLocalInvitation(calleeId: "bob"), AgoraRtmLocalInvitation(calleeId: "carol"))
        #expect(await call.calls.send(first) == .ok)
        #expect(await call.calls.send(second) == .limitExceeded)
        await call.calls.cancel(first)
        try await call.sees("canceled")
        #expect(await call.calls.send(second) == .ok)
    }

    @Test func aTokenIsRenewedBeforeItExpires() async throws {
        let app = try await appWithToken()
        node.write(#"{"token":{"remainingMs":60000}}"#)
        try await app.hears("tokenWillExpire")
        let answers = [
            (#""refused":"no","cause":"TOKEN_SIGNATURE""#, AgoraRtmRenewTokenErrorCode.invalidToken),
            (#""remainingMs":3600000"#, .ok),
        ]
        for (answer, code) in answers {
            async let result = app.kit.renewToken("second")
            #expect(try await node.take("renew")["token"] as? String == "second")
            node.write(#"{"token":{\#(answer)}}"#)
            #expect(await result.1 == code)
        }
    }

    @Test func aReconnectWaitsForANewTokenAfterTheOldOneHasExpired() async throws {
        let app = try await appWithToken()
        node.write(#"{"ending":{"code":4007}}"#)
        try await app.hears("tokenDidExpire")
        node.advance(by: .seconds(1))
        #expect(await app.kit.renewToken("second").1 == .ok)
        #expect(try await node.welcome()["token"] as? String == "second")
    }

    @Test func theAppIsAskedForANewTokenAfterItsKeyWasWithdrawn() async throws {
        let app = try await appWithToken()
        node.write(#"{"ending":{"code":4502,"cause":"TOKEN_KEY"}}"#)
        try #require(app.kit.client.connection == .reconnecting)
        try await app.hears("tokenDidExpire")
        #expect(await app.kit.renewToken("second").1 == .ok)
        #expect(try await node.welcome()["token"] as? String == "second")
    }

    @Test func theOnlineStatusIsQueried() async throws {
        let (alice, bob) = (try await OldApp.loggedIn("alice"), try await OldApp.loggedIn("bob"))
        let (statuses, code) = await alice.kit.queryPeersOnlineStatus([bob.user])
        #expect(code == .ok && statuses?.map(\.state) == [.online] && statuses?.first?.peerId == bob.user)
        await alice.kit.logout()
        #expect(await alice.kit.queryPeersOnlineStatus([bob.user]).1 == .notLoggedIn)
    }

    @Test func theOnlineStatusSaysDoNotDisturb() async throws {
        let url = try await TestNode.url("--presence-activity")
        let (alice, user) = (try await OldApp.loggedIn("alice", at: url), TestNode.newUser("bob"))
        var configuration = Client.Configuration(urls: [url])
        configuration.user = user
        let bob = try Client(configuration)
        try await bob.login()
        try await bob.setDoNotDisturb(for: .seconds(3600))
        let status = await alice.kit.queryPeersOnlineStatus([user]).0?.first
        #expect(status?.hasDoNotDisturb == true && status?.isInCall == false)
    }

    @Test func aSubscriptionReportsChanges() async throws {
        let (alice, bob) = (try await OldApp.loggedIn("alice"), try await OldApp.loggedIn("bob"))
        #expect(await alice.kit.subscribePeersOnlineStatus([bob.user]) == .AgoraRtmPeerSubscriptionStatusErrorOk)
        try await alice.hears("online(\(bob.user))")
        await bob.kit.logout()
        try await alice.hears("offline(\(bob.user))")
        #expect(await alice.kit.queryPeersOnlineStatus([bob.user]).0?.first?.isOnline == false)
    }

    @Test func peerMessagesArriveInOrder() async throws {
        let (alice, bob) = (try await OldApp.loggedIn("alice"), try await OldApp.loggedIn("bob"))
        let messages = [
            AgoraRtmMessage(text: "hello"), AgoraRtmMessage(text: "\u{1}\0"),
            AgoraRtmRawMessage(rawData: Data([0, 255]), description: "bytes"),
        ]
        for message in messages { alice.kit.send(message, toPeer: bob.user, completion: nil) }
        try await until("the messages") { bob.messages.count == 3 }
        #expect(bob.messages.map(\.text) == messages.map(\.text))
        #expect((bob.messages.last as? AgoraRtmRawMessage)?.rawData == Data([0, 255]))
        #expect(await alice.kit.send(AgoraRtmMessage(text: "hello"), toPeer: "") == .invalidUserId)
    }
}
