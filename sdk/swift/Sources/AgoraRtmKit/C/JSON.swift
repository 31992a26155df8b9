import Foundation

// Values cross the C functions as JSON, so that a text may be nil or contain U+0000. Bytes are in base64.

/// A method of the Objective-C module with its arguments.
struct Request: Decodable {
    var method: String?
    var address: String?
    var token: String?
    var user: String?
    var users: [String]?
    var text: String?
    var rawData: Data?
    var content: String?
    var channelId: String?
    var response: String?

    init(_ json: UnsafePointer<CChar>) {
        do {
            self = try JSONDecoder().decode(Self.self, from: Data(bytes: json, count: strlen(json)))
        } catch {
            preconditionFailure("the Objective-C module has sent a malformed request: \(error)")
        }
    }
}

/// The arguments of a completion or a delegate's method, or the properties of an invitation.
struct Answer: Encodable {
    var event: String?
    var code: Int?
    var state: Int?
    var inCall: Int?
    var doNotDisturb: Int?
    var user: String?
    var text: String?
    var rawData: Data?
    var time: Int64?
    var content: String?
    var channelId: String?
    var response: String?
    var statuses: [Answer]?

    func withJSON(_ body: (UnsafePointer<CChar>) -> Void) {
        let json = (try? JSONEncoder().encode(self)) ?? Data("{}".utf8)
        String(decoding: json, as: UTF8.self).withCString(body)
    }
}

extension Answer {
    init(_ code: some RawRepresentable<Int>) {
        self.init(code: code.rawValue)
    }

    init(_ local: AgoraRtmLocalInvitation) {
        self.init(state: local.state.rawValue, response: local.response)
    }

    init(_ remote: AgoraRtmRemoteInvitation) {
        self.init(
            state: remote.state.rawValue, user: remote.callerId, content: remote.content, channelId: remote.channelId)
    }

    init(_ status: AgoraRtmPeerOnlineStatus) {
        self.init(state: status.state.rawValue, user: status.peerId)
        inCall = status.isInCall ? 1 : 0
        doNotDisturb = status.hasDoNotDisturb ? 1 : 0
    }
}
