import AgoraRtmKit
import Foundation
import Ringfleet
import Testing

/// An app on the old API that records its callbacks.
@MainActor
final class OldApp: @preconcurrency AgoraRtmDelegate, @preconcurrency AgoraRtmCallDelegate {
    let user: String
    let kit: AgoraRtmKit
    let calls: AgoraRtmCallKit
    let tap = Tap()
    /// The callbacks of invitations, in order.
    private(set) var events: [String] = []
    /// The other callbacks.
    private(set) var kitEvents: [String] = []
    private(set) var messages: [AgoraRtmMessage] = []
    private var received: [AgoraRtmRemoteInvitation] = []

    init(user: String, configuration: Client.Configuration, tapped: Bool) throws {
        var configuration = configuration
        if tapped { configuration.transport = tap }
        self.user = user
        kit = try #require(AgoraRtmKit(configuration: configuration, delegate: nil))
        calls = try #require(kit.getRtmCall())
        kit.agoraRtmDelegate = self
        calls.callDelegate = self
    }

    static func loggedIn(_ name: String, at url: URL? = nil) async throws -> OldApp {
        let url = if let url { url } else { try await TestNode.url() }
        let app = try OldApp(user: TestNode.newUser(name), configuration: .init(urls: [url]), tapped: true)
        try #require(await app.kit.login(byToken: nil, user: app.user) == .ok)
        return app
    }

    func sees(_ expected: String...) async throws {
        try await until("\(expected) instead of \(events)") { events.count >= expected.count }
        #expect(events == expected)
    }

    func hears(_ event: String) async throws {
        try await until("\(event) in \(kitEvents)") { kitEvents.contains(event) }
    }

    /// Hands over the oldest invitation, so that the app no longer holds it.
    func takeInvitation() async throws -> AgoraRtmRemoteInvitation {
        try await eventually("an invitation") { received.isEmpty ? nil : received.removeFirst() }
    }

    func rtmCallKit(_: AgoraRtmCallKit, localInvitationReceivedByPeer: AgoraRtmLocalInvitation) {
        events.append("receivedByPeer")
    }

    func rtmCallKit(_: AgoraRtmCallKit, localInvitationAccepted: AgoraRtmLocalInvitation, withResponse text: String?) {
        events.append("accepted(\(text ?? "nil"))")
    }

    func rtmCallKit(_: AgoraRtmCallKit, localInvitationRefused: AgoraRtmLocalInvitation, withResponse text: String?) {
        events.append("refused(\(text ?? "nil"))")
    }

    func rtmCallKit(_: AgoraRtmCallKit, localInvitationCanceled: AgoraRtmLocalInvitation) {
        events.append("canceled")
    }

    func rtmCallKit(
        _: AgoraRtmCallKit, localInvitationFailure: AgoraRtmLocalInvitation, errorCode: AgoraRtmLocalInvitationErrorCode
    ) {
        events.append("failure(\(errorCode))")
    }

    func rtmCallKit(_: AgoraRtmCallKit, remoteInvitationReceived invitation: AgoraRtmRemoteInvitation) {
        events.append("received")
        received.append(invitation)
    }

    func rtmCallKit(_: AgoraRtmCallKit, remoteInvitationAccepted: AgoraRtmRemoteInvitation) {
        events.append("accepted")
    }

    func rtmCallKit(_: AgoraRtmCallKit, remoteInvitationRefused: AgoraRtmRemoteInvitation) {
        events.append("refused")
    }

    func rtmCallKit(_: AgoraRtmCallKit, remoteInvitationCanceled: AgoraRtmRemoteInvitation) {
        events.append("canceled")
    }

    func rtmCallKit(
        _: AgoraRtmCallKit, remoteInvitationFailure: AgoraRtmRemoteInvitation,
        errorCode: AgoraRtmRemoteInvitationErrorCode
    ) {
        events.append("failure(\(errorCode))")
    }

    func rtmKit(
        _: AgoraRtmKit, connectionStateChanged state: AgoraRtmConnectionState, reason: AgoraRtmConnectionChangeReason
    ) {
        kitEvents.append("\(state)(\(reason))")
    }

    func rtmKit(_: AgoraRtmKit, messageReceived message: AgoraRtmMessage, fromPeer peerId: String) {
        kitEvents.append("message(\(peerId))")
        messages.append(message)
    }

    func rtmKit(_: AgoraRtmKit, peersOnlineStatusChanged onlineStatus: [AgoraRtmPeerOnlineStatus]) {
        kitEvents += onlineStatus.map { "\($0.state)(\($0.peerId))" }
    }

    func rtmKitTokenPrivilegeWillExpire(_: AgoraRtmKit) {
        kitEvents.append("tokenWillExpire")
    }

    func rtmKitTokenDidExpire(_: AgoraRtmKit) {
        kitEvents.append("tokenDidExpire")
    }
}
