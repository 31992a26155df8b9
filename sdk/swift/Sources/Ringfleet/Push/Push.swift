import Foundation

/// The payload of a push of the nodes (docs/operators/push.md). The event `callee_offline` has the same fields.
///
/// Make it only from what the system's push service delivers, because the client requests the links in it.
public struct Push: Sendable, Hashable {
    public enum Kind: String, Sendable {
        /// A user calls. Pass it to ``Client/expect(_:)``.
        case ring
        /// A call is over. Remove its notification, and show a missed call if ``Push/isMissed`` is set.
        case close
        case test
    }

    private let fields: [String: String]

    /// Takes `PKPushPayload.dictionaryPayload`, or the `userInfo` of a notification. It accepts any dictionary, so
    /// check the kind of the result.
    public init(_ payload: [AnyHashable: Any]) {
        var fields: [String: String] = [:]
        for (key, value) in payload {
            if let key = key as? String, let value = value as? String { fields[key] = value.nonEmpty }
        }
        self.fields = fields
    }

    /// Nil for a kind of a newer version.
    public var kind: Kind? { Kind(rawValue: fields["kind"] ?? "ring") }
    public var invitationID: String? { fields["invitation"] }
    /// The ``Call/id`` of the call.
    public var callUUID: UUID? { invitationID.flatMap(UUID.init(invitationID:)) }
    public var caller: String? { fields["caller"] }
    /// The caller's name, as plain text.
    public var callerName: String? { appearance.name }
    public var callerPicture: URL? { appearance.picture }
    public var isVideo: Bool { appearance.isVideo }
    public var callee: String? { fields["callee"] }
    public var channelID: String? { fields["channel_id"] }
    /// How many users a group call has besides its caller and this callee. It is 0 in a call of two.
    public var others: Int { appearance.others ?? 0 }
    /// In the ring of a transfer: the user who waits.
    public var transferred: String? { fields["transferred"] }
    public var transferredName: String? { fields["transferred_name"] }
    /// Only if the nodes are set to send it, and it fits into the push.
    public var content: String? { fields["content"] }
    /// In a close: why the call is over.
    public var reason: Reason? { fields["reason"].map(Reason.init) }
    /// In a close: none of the user's devices has accepted or refused.
    public var isMissed: Bool { fields["missed"] == "true" }

    public var expiresAt: Date? {
        guard let text = fields["expires_at"] else { return nil }
        let formatter = ISO8601DateFormatter()
        if text.contains(".") { formatter.formatOptions.insert(.withFractionalSeconds) }
        return formatter.date(from: text)
    }

    /// Refuses the call over HTTP, without a client. This suits the action of a notification.
    ///
    /// - Returns: Whether a node has answered.
    @discardableResult
    public func decline(response: String = "", using transport: any Transport = SystemTransport()) async -> Bool {
        guard let request = declineRequest(response: Check.repaired(response)) else { return false }
        let answer = Promise<Bool>()
        transport.perform(request) { answer.resolve(Validity($0) != nil) }
        return await answer.value
    }

    var appearance: Appearance {
        var appearance = Appearance(
            name: fields["caller_name"], link: fields["caller_picture"], video: fields["video"] == "true")
        appearance.others = fields["others"].flatMap { UInt16($0) }.map(Int.init)
        appearance.waiting = transferredName?.nonEmpty ?? transferred?.nonEmpty
        return appearance
    }

    var isSeparate: Bool { fields["separate"] == "true" }
    var interrupts: Bool { fields["interrupts"] == "true" }

    func declineRequest(response: String, asBusy: Bool = false) -> HTTPRequest? {
        guard var link = fields["decline_url"] else { return nil }
        if asBusy { link += link.contains("?") ? "&busy=true" : "?busy=true" }
        return request("POST", link, body: response)
    }

    /// Tells the caller that it rings, if the push has that link. The answer says whether the call is still valid.
    var ringingRequest: HTTPRequest? { request("POST", fields["ringing_url"]) ?? request("GET", fields["valid_url"]) }

    var unregisterRequest: HTTPRequest? { request("POST", fields["unregister_url"]) }

    private func request(_ method: String, _ link: String?, body: String = "") -> HTTPRequest? {
        guard let url = link.flatMap(URL.init(string:)), url.scheme == "https" || url.scheme == "http" else {
            return nil
        }
        return HTTPRequest(method: method, url: url, body: Data(body.utf8), timeout: .seconds(4))
    }
}

/// The answer of a push's link.
struct Validity: Decodable {
    var valid: Bool?
    var remainingMs: UInt32?
    var reason: String?
    /// A new login would log another device of the user out.
    var loginDisplaces: Bool?

    private enum CodingKeys: String, CodingKey {
        case valid, reason
        case remainingMs = "remaining_ms"
        case loginDisplaces = "login_displaces"
    }

    /// Nil if the request has failed.
    init?(_ response: HTTPResponse?) {
        guard let response, (200..<300).contains(response.status),
            let validity = try? JSONDecoder().decode(Validity.self, from: response.body)
        else { return nil }
        self = validity
    }
}
