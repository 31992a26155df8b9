import AgoraRtmKit
import Foundation
import Testing

/// One test for each statement about behaviour in the guide to call invitations of Agora's RTM SDK 1.x for iOS, in the
/// guide's order, against real nodes. Where the guide and docs/spec.md differ, the test says so and follows the spec.
@MainActor
@Suite(.timeLimit(.minutes(3)))
struct OldGuideTests {
    /// Alice's invitation rings at Bob.
    @MainActor
    private struct Ringing {
        let alice: OldApp
        let bob: OldApp
        let local: AgoraRtmLocalInvitation
        let remote: AgoraRtmRemoteInvitation

        init(at url: URL? = nil, prepare: (AgoraRtmLocalInvitation) -> Void = { _ in }) async throws {
            (alice, bob) = (try await OldApp.loggedIn("alice", at: url), try await OldApp.loggedIn("bob", at: url))
            local = AgoraRtmLocalInvitation(calleeId: bob.user)
            prepare(local)
            try #require(await alice.calls.send(local) == .ok)
            remote = try await bob.takeInvitation()
            try await until("the caller's first callback") { [alice] in !alice.events.isEmpty }
        }

        /// Ends the invitation, and waits until both sides know it.
        func end(_ ending: Ending) async throws {
            switch ending {
            case .canceled: #expect(await alice.calls.cancel(local) == .ok)
            case .accepted: #expect(await bob.calls.accept(remote) == .ok)
            case .refused: #expect(await bob.calls.refuse(remote) == .ok)
            case .failure: break
            }
            try await until("both ends") { alice.events.count == 2 && bob.events.count == 2 }
        }
    }

    enum Ending: CaseIterable {
        case canceled, accepted, refused, failure
    }

    private func ended(_ ending: Ending) async throws -> Ringing {
        let call = try await Ringing(at: ending == .failure ? TestNode.url("--expire=1s") : nil)
        try await call.end(ending)
        return call
    }

    /// A text with the given number of bytes, most of them in characters of three bytes.
    private func text(bytes: Int) -> String {
        String(repeating: "呼", count: bytes / 3) + String(repeating: "a", count: bytes % 3)
    }

    // MARK: Overview

    @Test func theCallerSendsAnInvitation() async throws {
        let call = try await Ringing()
        try await call.alice.sees("receivedByPeer")
        try await call.bob.sees("received")
    }

    @Test func theCallerCancelsAnInvitation() async throws {
        let call = try await ended(.canceled)
        try await call.alice.sees("receivedByPeer", "canceled")
        try await call.bob.sees("received", "canceled")
    }

    @Test func theCalleeAcceptsAnInvitation() async throws {
        let call = try await ended(.accepted)
        try await call.alice.sees("receivedByPeer", "accepted()")
        try await call.bob.sees("received", "accepted")
    }

    @Test func theCalleeRefusesAnInvitation() async throws {
        let call = try await ended(.refused)
        try await call.alice.sees("receivedByPeer", "refused()")
        try await call.bob.sees("received", "refused")
    }

    @Test func theCallerMayAddAChannelAndContent() async throws {
        let call = try await Ringing { ($0.channelId, $0.content) = ("room-7", "lunch?") }
        #expect(call.remote.channelId == "room-7")
        #expect(call.remote.content == "lunch?")
    }

    @Test(arguments: [Ending.accepted, .refused])
    func theCalleeMayAddAResponse(_ ending: Ending) async throws {
        let call = try await Ringing()
        call.remote.response = "at noon"
        try await call.end(ending)
        try await call.alice.sees("receivedByPeer", "\(ending)(at noon)")
        #expect(call.local.response == "at noon")
    }

    @Test func aCallerMaySendSeveralInvitationsToOneOrSeveralCallees() async throws {
        let call = try await Ringing()
        let carol = try await OldApp.loggedIn("carol")
        let others = [call.bob, carol].map { AgoraRtmLocalInvitation(calleeId: $0.user) }
        for other in others { #expect(await call.alice.calls.send(other) == .ok) }
        await call.bob.calls.accept(try await call.bob.takeInvitation())
        await carol.calls.refuse(try await carol.takeInvitation())
        try await until("both answers") { others.map(\.state) == [.acceptedByRemote, .refusedByRemote] }
        #expect(call.local.state == .receivedByRemote)
    }

    @Test func theSDKDoesNothingAfterTheAccept() async throws {
        let call = try await ended(.accepted)
        await call.alice.calls.send(AgoraRtmLocalInvitation(calleeId: call.bob.user))
        try await call.bob.sees("received", "accepted", "received")
        #expect(!call.alice.tap.hasSent(#"{"leg""#) && !call.bob.tap.hasSent(#"{"leg""#))
    }

    // MARK: The beginning of the lifecycle

    @Test func theCallerCreatesTheLocalInvitation() {
        let local = AgoraRtmLocalInvitation(calleeId: "bob")
        local.content = "lunch?"
        #expect(local.calleeId == "bob" && local.content == "lunch?" && local.state == .idle)
    }

    @Test func theSDKCreatesTheRemoteInvitation() async throws {
        let call = try await Ringing()
        call.remote.response = "yes"
        #expect(call.remote.callerId == call.alice.user)
        #expect(call.remote.response == "yes" && call.remote.state == .invitationReceived)
    }

    // MARK: The end of the lifecycle

    @Test(arguments: Ending.allCases)
    func theSDKReleasesTheLocalInvitationAfterItsLastCallback(_ ending: Ending) async throws {
        var call: Ringing? = try await ended(ending)
        let alice = try #require(call?.alice)
        weak var local = call?.local
        call = nil
        try await until("the release") { local == nil }
        #expect(alice.events.last?.hasPrefix("\(ending)") == true)
    }

    @Test func itFailsAsRemoteOfflineIfTheCalleeIsOffline() async throws {
        let alice = try await OldApp.loggedIn("alice", at: TestNode.url("--no-response=5s"))
        #expect(await alice.calls.send(AgoraRtmLocalInvitation(calleeId: "nobody")) == .ok)
        try await alice.sees("failure(remoteOffline)")
    }

    @Test func itFailsAsRemoteNoResponseIfTheCalleeDoesNotAcknowledge() async throws {
        let url = try await TestNode.url("--no-response=5s")
        let (alice, bob) = (try await OldApp.loggedIn("alice", at: url), try await OldApp.loggedIn("bob", at: url))
        bob.tap.hold("seen")
        await alice.calls.send(AgoraRtmLocalInvitation(calleeId: bob.user))
        try await alice.sees("failure(remoteNoResponse)")
    }

    @Test func itExpiresForTheCallerIfNobodyActs() async throws {
        try await ended(.failure).alice.sees("receivedByPeer", "failure(expire)")
    }

    /// The tests above shorten these times by the node's settings.
    @Test func theCalleeHas30SecondsToAcknowledgeAnd60ToAnswer() async throws {
        let call = try await Ringing()
        #expect(call.alice.tap.hasReceived(#""noResponseMs":30000"#))
        #expect(call.alice.tap.hasReceived(#""expireMs":60000"#))
        #expect(!call.alice.tap.hasSent("timers"))
    }

    @Test(arguments: Ending.allCases)
    func theSDKReleasesTheRemoteInvitationAfterItsLastCallback(_ ending: Ending) async throws {
        var call: Ringing? = try await ended(ending)
        let bob = try #require(call?.bob)
        weak var remote = call?.remote
        call = nil
        try await until("the release") { remote == nil }
        #expect(bob.events.last?.hasPrefix("\(ending)") == true)
    }

    @Test func itFailsAsLocalOfflineIfTheCallerIsOfflineAtTheAccept() async throws {
        let call = try await Ringing(at: TestNode.url("--accept-window=1s"))
        call.alice.tap.cut()
        call.bob.kit.subscribePeersOnlineStatus([call.alice.user], completion: nil)
        try await call.bob.hears("offline(\(call.alice.user))")
        await call.bob.calls.accept(call.remote)
        try await call.bob.sees("received", "failure(localOffline)")
    }

    @Test func itFailsAsAcceptFailureIfTheCallerDoesNotConfirm() async throws {
        let call = try await Ringing(at: TestNode.url("--accept-window=1s"))
        call.alice.tap.hold("confirmed")
        await call.bob.calls.accept(call.remote)
        try await call.bob.sees("received", "failure(acceptFailure)")
    }

    @Test func itExpiresForTheCalleeIfNobodyActs() async throws {
        try await ended(.failure).bob.sees("received", "failure(expire)")
    }

    // MARK: The handshake

    @Test func firstTheCalleeGetsWhatTheCallerSends() async throws {
        let call = try await Ringing()
        #expect(call.alice.tap.hasSent(#"{"send""#) && call.bob.tap.hasReceived("INVITATION_RECEIVED"))
        try await call.bob.sees("received")
    }

    @Test func secondTheCallerLearnsOfTheAccept() async throws {
        let call = try await Ringing()
        #expect(!call.alice.tap.hasReceived("confirmDevice"))
        await call.bob.calls.accept(call.remote)
        try await until("the accept at the caller") { call.alice.tap.hasReceived("confirmDevice") }
    }

    @Test func thirdItSucceedsWhenTheCalleeKnowsThatTheCallerHasTheAccept() async throws {
        let call = try await Ringing()
        call.alice.tap.hold("confirmed")
        await call.bob.calls.accept(call.remote)
        try await until("the confirmation") { call.alice.tap.hasSent("confirmed") }
        #expect(call.bob.events == ["received"])
        call.alice.tap.release()
        try await call.bob.sees("received", "accepted")
        try await call.alice.sees("receivedByPeer", "accepted()")
    }

    // MARK: Calls that break a rule

    /// The guide names the failure callbacks here. By the spec the method returns the error, and nothing changes.
    @Test func aCallThatBreaksARuleGetsItsErrorAndChangesNothing() async throws {
        let call = try await Ringing()
        #expect(await call.alice.calls.send(call.local) != .ok)
        try await call.end(.accepted)
        try await call.alice.sees("receivedByPeer", "accepted()")
    }

    @Test func aCancelBeforeTheSendIsNotStarted() async throws {
        let alice = try await OldApp.loggedIn("alice")
        #expect(await alice.calls.cancel(AgoraRtmLocalInvitation(calleeId: "bob")) == .notStarted)
    }

    @Test(arguments: Ending.allCases)
    func everyCallAfterTheEndIsAlreadyEnd(_ ending: Ending) async throws {
        let call = try await ended(ending)
        #expect(await call.alice.calls.send(call.local) == .alreadyEnd)
        #expect(await call.alice.calls.cancel(call.local) == .alreadyEnd)
        #expect(await call.bob.calls.accept(call.remote) == .alreadyEnd)
        #expect(await call.bob.calls.refuse(call.remote) == .alreadyEnd)
    }

    @Test func aSecondAcceptIsAlreadyAccept() async throws {
        let call = try await Ringing()
        call.alice.tap.hold("confirmed")
        #expect(await call.bob.calls.accept(call.remote) == .ok)
        #expect(await call.bob.calls.accept(call.remote) == .alreadyAccept)
    }

    @Test func aSecondSendIsAlreadySent() async throws {
        let call = try await Ringing()
        #expect(await call.alice.calls.send(call.local) == .alreadySent)
    }

    // MARK: States

    @Test(arguments: zip(Ending.allCases, [5, 3, 4, 6]))
    func theCallerCanReadTheState(_ ending: Ending, _ number: Int) async throws {
        #expect(try await ended(ending).local.state.rawValue == number)
    }

    @Test(arguments: zip(Ending.allCases, [5, 4, 3, 6]))
    func theCalleeCanReadTheState(_ ending: Ending, _ number: Int) async throws {
        #expect(try await ended(ending).remote.state.rawValue == number)
    }

    @Test func theLocalInvitationPassesItsStatesInOrder() async throws {
        let (alice, bob) = (try await OldApp.loggedIn("alice"), try await OldApp.loggedIn("bob"))
        let local = AgoraRtmLocalInvitation(calleeId: bob.user)
        #expect(local.state == .idle)
        alice.calls.send(local, completion: nil)
        #expect(local.state == .sentToRemote)
        try await alice.sees("receivedByPeer")
        #expect(local.state == .receivedByRemote)
    }

    @Test func theRemoteInvitationPassesItsStatesInOrder() async throws {
        let call = try await Ringing()
        #expect(call.remote.state == .invitationReceived)
        call.bob.calls.accept(call.remote, completion: nil)
        #expect(call.remote.state == .acceptSentToLocal)
        try await call.bob.sees("received", "accepted")
        #expect(call.remote.state == .accepted)
    }

    // MARK: Limits

    @Test func contentHasUpTo8KBOfUTF8() async throws {
        let call = try await Ringing { $0.content = text(bytes: 8192) }
        #expect(call.remote.content == text(bytes: 8192))
        let tooLong = AgoraRtmLocalInvitation(calleeId: call.bob.user)
        tooLong.content = text(bytes: 8193)
        #expect(await call.alice.calls.send(tooLong) == .invalidAugment)
    }

    @Test func aResponseHasUpTo8KBOfUTF8() async throws {
        let call = try await Ringing()
        call.remote.response = text(bytes: 8193)
        #expect(await call.bob.calls.accept(call.remote) == .invalidAugment)
        call.remote.response = text(bytes: 8192)
        try await call.end(.accepted)
        #expect(call.local.response == text(bytes: 8192))
    }

    /// The guide needs the channel only for an older SDK of Agora. By the spec the channel is passed on, and never
    /// interpreted.
    @Test func aChannelIsOptional() async throws {
        #expect(try await Ringing().remote.channelId == "")
    }

    @Test func aChannelHasUpTo64BytesOfUTF8() async throws {
        let call = try await Ringing { $0.channelId = text(bytes: 64) }
        #expect(call.remote.channelId == text(bytes: 64))
        let tooLong = AgoraRtmLocalInvitation(calleeId: call.bob.user)
        tooLong.channelId = text(bytes: 65)
        #expect(await call.alice.calls.send(tooLong) == .invalidAugment)
    }
}
