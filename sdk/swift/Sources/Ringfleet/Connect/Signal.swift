import Foundation

/// A message of the negotiation (docs/clients/protocol-media.md).
struct Signal: Codable {
    enum Kind: String, Codable {
        case ask, turn, offer, answer, candidate, devices
    }

    let webrtc: Kind
    var sdp: String?
    var candidate: IceCandidate?
    var screen: String?

    var text: String { String(decoding: json, as: UTF8.self) }

    static func decode(_ text: String) -> Signal? {
        try? JSONDecoder().decode(Signal.self, from: Data(text.utf8))
    }
}

extension Call {
    /// Whether a message belongs to ``connect(nodeServers:onError:makeConnection:)``. ``messages`` has such messages
    /// only until the app calls that method.
    public static func isSignal(_ text: String) -> Bool {
        text.hasPrefix(#"{"webrtc":"#) || Signal.decode(text) != nil  // The prefix also matches newer kinds.
    }
}
