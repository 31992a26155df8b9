import Foundation

/// A frame from the node. At most one field is set. No field is set if the frame is of a newer version, or is
/// malformed.
struct ServerFrame: Decodable {
    var welcome: Welcome?
    var queued: Empty?
    var ending: Ending?
    var token: TokenState?
    var pong: Pong?
    var answer: Answer?
    var local: View?
    var remote: View?
    var retell: Retell?
    var presence: QueryAnswer?
    var missed: QueryAnswer?
    var history: QueryAnswer?
    var doNotDisturb: QueryAnswer?
    var pushAnswer: QueryAnswer?
    var ongoingCalls: QueryAnswer?
    var ice: QueryAnswer?
    var addState: QueryAnswer?
    var leg: LegView?
    var callMessage: CallMessage?
    var peerMessage: PeerMessage?
    var peerReceipt: PeerMessage?
    var messageError: MessageError?

    var queryAnswer: QueryAnswer? {
        [presence, missed, history, doNotDisturb, pushAnswer, ongoingCalls, ice, addState].compactMap { $0 }.first
    }

    static func decode(_ text: String) -> ServerFrame {
        (try? JSONDecoder().decode(ServerFrame.self, from: Data(text.utf8))) ?? ServerFrame()
    }
}

/// A value of an enumeration or a 64-bit number. The JSON mapping allows both as a string and as a number.
struct Scalar: Codable, Hashable {
    let text: String

    init(_ text: String) {
        self.text = text
    }

    init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        text = try (try? value.decode(String.self)) ?? String(value.decode(UInt64.self))
    }

    func encode(to encoder: any Encoder) throws {
        var value = encoder.singleValueContainer()
        if let number = Int32(text) { try value.encode(number) } else { try value.encode(text) }
    }

    /// The name without the prefix of its enumeration; nil for the value that means "none".
    var name: String? {
        let prefix = ["STATE_", "ERROR_", "REASON_"].compactMap { text.range(of: $0)?.upperBound }.min()
        let name = String(text[(prefix ?? text.startIndex)...])
        return ["", "0", "OK", "UNSPECIFIED"].contains(name) ? nil : name
    }
}

struct Welcome: Decodable {
    var user: String?
    var stamp: Scalar?
    var timers: Timers?
    var maxFrameBytes: UInt32?
    var pingIntervalMs: UInt32?
    var heartbeat: Bool?
    var tokenRemainingMs: Scalar?
    var maxPresenceUsers: UInt32?
    var maxMissedCalls: UInt32?
    var missedSeen: Bool?
    var deletesCalls: Bool?
    var history: Bool?
    var ice: Bool?
    var iceWithRings: Bool?
    var takesBundles: Bool?
    var tookLegs: Bool?
    var callGraceMs: UInt32?
    var maxAbsenceMs: UInt32?
    var maxMessageBytes: UInt32?
    var maxMembers: UInt32?
    var pushApps: [App]?

    struct App: Decodable {
        var name: String?
        var provider: String?
    }

    /// How long a call waits for a device that is not connected.
    var callGrace: Duration { Duration(wire: callGraceMs) ?? .seconds(60) }
    /// How long a call with media outlasts the connection.
    var maxAbsence: Duration { Duration(wire: maxAbsenceMs) ?? .seconds(1800) }
}

struct Ending: Decodable {
    var code: UInt32?
    var retryAfterMs: UInt32?
    var message: String?
    var cause: String?
}

struct TokenState: Decodable {
    var refused: String?
    var retryAfterMs: UInt32?
    var cause: String?
}

struct Pong: Decodable {
    var number: Scalar?
}

/// A LocalView or a RemoteView.
struct View: Decodable {
    var invitationId: String?
    var state: Scalar?
    var code: Scalar?
    var reason: Scalar?
    var caller: String?
    var content: String?
    var channelId: String?
    var response: String?
    var confirmDevice: String?
    var verdict: Bool?
    var settled: Bool?
    var remainingMs: UInt32?
    var calleeOffline: Bool?
    var callerName: String?
    var callerPicture: String?
    var calleeName: String?
    var calleePicture: String?
    var video: Bool?
    var separate: Bool?
    var interrupts: Bool?
    var roster: RosterView?
    var relayOnly: Bool?

    /// A view has only the other user's name and picture.
    var appearance: Appearance {
        var appearance = Appearance(name: callerName ?? calleeName, link: callerPicture ?? calleePicture, video: video)
        appearance.others = roster?.members?.filter { $0.user != caller && $0.member.state != .left }.count
        appearance.returned = roster?.returned
        return appearance
    }
}

struct Answer: Decodable {
    var requestId: Scalar?
    var invitationId: String?
    var error: Scalar?
    var retryAfterMs: UInt32?
    var cause: String?
    var message: String?
    var local: View?
    var remote: View?
    var address: Address?
}

/// The team that rings for the callee of a Send (docs/clients/protocol.md, "Addresses").
struct Address: Decodable {
    struct Callee: Decodable {
        var user: String?
        var key: String?
    }

    var callees: [Callee]?
    var group: String?
    var grant: String?

    var users: [String] { callees?.compactMap(\.user) ?? [] }

    func key(of user: String) -> String? { callees?.first { $0.user == user }?.key }
}

struct Retell: Decodable {
    var invitationId: String?
    var side: Scalar?
}

/// The answer to a `QueryFrame`. Which fields it has depends on the kind of the request.
struct QueryAnswer: Decodable {
    struct Entry: Decodable, InputFields {
        var invitationId: String?
        var caller: String?
        var peer: String?
        var side: Scalar?
        var channelId: String?
        var group: String?
        var relayOnly: Bool?
        var accepted: Bool?
        var missed: Bool?
        var reason: Scalar?
        var endedTimeMs: Scalar?
        var talkMs: UInt32?
        var callerName: String?
        var callerPicture: String?
        var peerName: String?
        var peerPicture: String?
        var video: Bool?
        var seen: Bool?
        var legId: UInt32?
        var device: String?
        var connected: Bool?
        var roster: RosterView?
        var members: [RosterView.Entry]?
        var hold: Bool?
        var muted: Bool?
        var cameraOff: Bool?
        var microphone: Scalar?
        var microphoneSilence: Scalar?

        var pastMembers: [Call.Member] { members?.map(\.member) ?? [] }
        var endMs: UInt64 { endedTimeMs.flatMap { UInt64($0.text) } ?? 0 }
        var endDate: Date { Date(timeIntervalSince1970: Double(endMs) / 1000) }
    }

    struct Activity: Decodable {
        var user: String?
        var inCall: Bool?
        var doNotDisturb: Bool?
    }

    struct Server: Decodable {
        var urls: [String]?
        var username: String?
        var credential: String?
    }

    var requestId: Scalar?
    var error: Scalar?
    var retryAfterMs: UInt32?
    var message: String?
    var cause: String?
    var local: View?
    var online: [String]?
    var offline: [String]?
    var unknown: [String]?
    var activities: [Activity]?
    var calls: [Entry]?
    var servers: [Server]?
    var ttlMs: UInt32?
    var relayOnly: Bool?
    var nextPageToken: String?
    var remainingMs: UInt32?
    var response: String?
}

/// The message CallEnd. Without `by` the back end has hung up.
struct LegEnd: Codable {
    var reason: Scalar?
    var by: Scalar?
    var text: String?
    var talkMs: UInt32?
    var moved: Bool?
    var timeLimit: Bool?
    var nobodyCame: Bool?
    var noMedia: Bool?
}

struct RosterView: Decodable, Hashable {
    struct Entry: Decodable, Hashable, InputFields {
        var user: String?
        var name: String?
        var picture: String?
        var state: Scalar?
        var legId: UInt32?
        var hold: Bool?
        var muted: Bool?
        var cameraOff: Bool?
        var microphone: Scalar?
        var microphoneSilence: Scalar?
        var leads: Bool?
        var cancelable: Bool?

        /// A state of a newer version means that the user is not in the call.
        var member: Call.Member {
            Call.Member(
                user: user ?? "", state: Call.Member.State(rawValue: state?.name?.lowercased() ?? "") ?? .left,
                isCancelable: cancelable ?? false, inputs: inputs,
                appearance: Appearance(name: name, link: picture, video: nil))
        }
    }

    var callId: String?
    var open: Bool?
    var members: [Entry]?
    var returnedFrom: String?
    var returnReason: String?

    var returned: Call.Returned? { returnedFrom?.nonEmpty.map { Call.Returned(from: $0, reason: returnReason ?? "") } }
}

struct LegView: Decodable {
    struct Room: Decodable {
        var url: String?
        var token: String?
    }

    struct Peer: Decodable, InputFields {
        var legId: UInt32?
        var device: String?
        var connected: Bool?
        var hold: Bool?
        var muted: Bool?
        var cameraOff: Bool?
        var microphone: Scalar?
        var microphoneSilence: Scalar?
        var joined: Bool?
    }

    var invitationId: String?
    var legId: UInt32?
    var peers: [Peer]?
    var unsupported: Bool?
    var end: LegEnd?
    var settled: Bool?
    var ticket: String?
    var maxTalkMs: UInt32?
    var joinable: Bool?
    var joined: QueryAnswer.Entry?
    var joinError: String?
    var roster: RosterView?
    var canAdd: Bool?
    var room: Room?
    var samePaths: Bool?
}

struct CallMessage: Codable {
    var invitationId: String?
    var peerLegId: UInt32?
    var seq: UInt32?
    var ack: UInt32?
    var text: String?
    var moreTexts: [String]?
    var peer: String?
    var ackMayWait: Bool?
    var earlyOffer: String?
}

/// A PeerMessage or its PeerReceipt.
struct PeerMessage: Codable {
    var peer: String?
    var stream: UInt32?
    var seq: UInt32?
    var text: String?
    var offline: Bool?
}

struct MessageError: Decodable {
    var invitationId: String?
    var stream: UInt32?
    var seq: UInt32?
    var error: Scalar?
    var retryAfterMs: UInt32?
    var cause: String?
    var message: String?
}
