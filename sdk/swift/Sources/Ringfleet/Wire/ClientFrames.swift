import Foundation

// The frames of a device in protobuf's JSON mapping (docs/clients/protocol.md). Properties have the names of the JSON
// fields.

enum FrameKind: String {
    case login, hurry, logout, renew, ping, word, busy
    case send, cancel, accept, refuse, add
    case queryPresence, queryMissed, queryHistory, queryCalls, queryIce, doNotDisturb, registerPush, unregisterPush
    case leg, callMessage, peerMessage, peerReceipt

    func encode(_ body: some Encodable) -> String {
        String(decoding: [rawValue: body].json, as: UTF8.self)
    }
}

extension Encodable {
    /// Frames consist of strings, integers and flags, so encoding them cannot fail.
    var json: Data {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .withoutEscapingSlashes
        return (try? encoder.encode(self)) ?? Data()
    }
}

struct Empty: Codable, Equatable {}

struct Login: Encodable {
    let minVersion = 1
    let maxVersion = 1
    let heartbeat = true
    let obeysRelayOnly = true
    let takesBundles = true
    let takesIce = true
    let waits = true
    var user: String?
    var device: String
    var token: String?
    var name: String?
    var picture: String?
    var resume: Bool?
    var stamp: String?
    var missedWelcomes: Int?
    var words: [Report]?
    var moreWords: Bool?
    var groups: Bool?
    var busy: BusyFrame?
    var inCall: Bool?
    var active: Bool?
    var legs: [LegFrame]?
}

/// The frame `Word`. Exactly one field beside the id is set.
struct Report: Codable, Equatable {
    struct Seen: Codable, Equatable {
        var accepting: Accepting?
        var remainingMs: UInt32?
    }

    struct Accepting: Codable, Equatable {
        var response: String?
    }

    struct Sent: Codable, Equatable {
        var remainingMs: UInt32?
    }

    struct Confirmed: Codable, Equatable {
        var calleeDevice: String
    }

    struct Done: Codable, Equatable {
        var state: String
    }

    var invitationId: String
    var seen: Seen?
    var sent: Sent?
    var confirmed: Confirmed?
    var localDone: Done?
    var remoteDone: Done?
}

/// A Send, Cancel, Accept or Refuse.
struct Request: Encodable {
    struct Resumed: Codable, Equatable {
        var state: String?
        var remainingMs: UInt32?
        var confirmedDevice: String?
    }

    var requestId = ""
    var invitationId: String?
    var response: String?
    var answeredElsewhere: Bool?
    var busy: Bool?
    var key: String?
    var callee: String?
    var content: String?
    var channelId: String?
    var timers: Timers?
    var group: String?
    var video: Bool?
    var conference: Bool?
    var open: Bool?
    var grant: String?
    var followsAddress: Bool?
    var resumed: Resumed?
}

struct Timers: Codable {
    var noResponseMs: UInt32?
    var expireMs: UInt32?
    var lingerMs: UInt32?
    var graceMs: UInt32?
}

/// A request that concerns no invitation. Which fields it has depends on its kind.
struct QueryFrame: Encodable {
    var requestId = ""
    var users: [String]?
    var withActivity: Bool?
    var byUser: Bool?
    var markSeenMs: String?
    var deleteIds: [String]?
    var clearUntilMs: String?
    var pageToken: String?
    var set: BusyFrame?
    var app: String?
    var token: String?
    var sandbox: Bool?
    var invitationId: String?
    var user: String?
    var key: String?
    var content: String?
    var timers: Timers?
    var transfer: Bool?
    var returns: Bool?
    var consulted: Bool?
    var cancel: Bool?
    var takeBack: Bool?
}

struct BusyFrame: Encodable {
    var remainingMs: UInt32
    var response: String?
}

struct LegFrame: Encodable {
    struct Group: Encodable {
        var callId: String?
        var name: String?
        var users: [String]?
        var hears: [String]?
    }

    struct Quality: Encodable {
        var connectMs: UInt32?
        var packetsReceived: UInt32?
        var packetsLost: UInt32?
        var roundTripMs: UInt32?
        var relayed: Bool?
        var poorMs: UInt32?
        var microphone: String?
        var microphoneSilence: String?
        var peakIncomingLoss: UInt32?
        var peakOutgoingLoss: UInt32?
        var peakRoundTripMs: UInt32?
    }

    var invitationId: String
    var legId: UInt32
    var side: String
    var peer: String
    var peerDevice: String?
    var peerSeen: Bool?
    var answered: Bool?
    var busy: Bool?
    var talkMs: UInt32?
    var end: LegEnd?
    var keepsTicket: Bool?
    var ticket: String?
    var media: String?
    var mediaUntilMs: UInt32?
    var hold: Bool?
    var muted: Bool?
    var cameraOff: Bool?
    var microphone: String?
    var microphoneSilence: String?
    var quality: Quality?
    var joinable: Bool?
    var video: Bool?
    var channelId: String?
    var replaces: UInt32?
    var group: Group?
    var inherits: Bool?
    var takesEarlyOffer: Bool?
}

extension String {
    /// Nil for an empty text, so that the frame leaves it out.
    var nonEmpty: String? { isEmpty ? nil : self }
}

extension Bool {
    /// Nil for false, so that the frame leaves the flag out.
    var ifSet: Bool? { self ? true : nil }
}
