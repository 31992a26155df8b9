import Foundation

/// Forwards between an ``AgoraRtmKit`` and its counterpart in Objective-C.
final class KitBridge: AgoraRtmDelegate {
    let kit: AgoraRtmKit
    private let listener: Listener

    init(_ kit: AgoraRtmKit, listener: @escaping Listener) {
        self.kit = kit
        self.listener = listener
    }

    func perform(_ request: Request, _ complete: @escaping (Answer) -> Void) {
        let user = request.user ?? ""
        let users = request.users ?? []
        switch request.method {
        case "listen":
            kit.agoraRtmDelegate = self
        case "login":
            kit.login(byToken: request.token, user: user) { complete(Answer($0)) }
        case "logout":
            kit.logout { complete(Answer($0)) }
        case "renewToken":
            kit.renewToken(request.token ?? "") { complete(Answer($1)) }
        case "sendMessage":
            kit.send(message(in: request), toPeer: user) { complete(Answer($0)) }
        case "query":
            kit.queryPeersOnlineStatus(users) { complete(Answer(code: $1.rawValue, statuses: $0?.map(Answer.init))) }
        case "subscribe":
            kit.subscribePeersOnlineStatus(users) { complete(Answer($0)) }
        case "unsubscribe":
            kit.unsubscribePeersOnlineStatus(users) { complete(Answer($0)) }
        default:
            preconditionFailure("the kit has no method \(request.method ?? "")")
        }
    }

    func rtmKit(
        _ kit: AgoraRtmKit, connectionStateChanged state: AgoraRtmConnectionState,
        reason: AgoraRtmConnectionChangeReason
    ) {
        tell(Answer(event: "connection", code: reason.rawValue, state: state.rawValue))
    }

    func rtmKit(_ kit: AgoraRtmKit, messageReceived message: AgoraRtmMessage, fromPeer peerId: String) {
        let rawData = (message as? AgoraRtmRawMessage)?.rawData
        tell(
            Answer(event: "message", user: peerId, text: message.text, rawData: rawData, time: message.serverReceivedTs)
        )
    }

    func rtmKit(_ kit: AgoraRtmKit, peersOnlineStatusChanged onlineStatus: [AgoraRtmPeerOnlineStatus]) {
        tell(Answer(event: "statuses", statuses: onlineStatus.map(Answer.init)))
    }

    func rtmKitTokenPrivilegeWillExpire(_ kit: AgoraRtmKit) {
        tell(Answer(event: "tokenWillExpire"))
    }

    func rtmKitTokenDidExpire(_ kit: AgoraRtmKit) {
        tell(Answer(event: "tokenDidExpire"))
    }

    private func message(in request: Request) -> AgoraRtmMessage {
        let text = request.text ?? ""
        guard let rawData = request.rawData else { return AgoraRtmMessage(text: text) }
        return AgoraRtmRawMessage(rawData: rawData, description: text)
    }

    private func tell(_ event: Answer) {
        event.withJSON { listener($0, nil) }
    }
}
