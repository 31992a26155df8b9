// A fake of the WebRTC framework, with the names of its Objective-C headers. A backend does the work of its
// connections. In the media test that is Chromium (sdk/js/test/media/swift.ts).

import Foundation

/// A command to the backend, or its reply or event.
public struct Line: Codable, Sendable {
    public struct Server: Codable, Sendable {
        public let urls: [String]
        public let username: String?
        public let credential: String?
    }

    public struct Candidate: Codable, Sendable {
        let candidate: String
        let sdpMid: String?
        let sdpMLineIndex: Int32
    }

    public var name: String
    public var connection = 0
    public var request: Int?
    public var value: String?
    public var sdp: String?
    public var on: Bool?
    public var servers: [Server]?
    public var candidate: Candidate?
    public var error: String?
}

public enum Backend {
    /// Gets each command. The default has no media: its SDP is the list of the tracks, and an answer connects at once.
    nonisolated(unsafe) public static var send: @Sendable (Line) -> Void = { line in
        let connection = connections[line.connection]
        let emit = { receive(Line(name: $0, connection: line.connection, value: $1)) }
        if line.name == "addTrack" || line.name == "restartIce" { emit("negotiate", "") }
        if line.name == "setRemote" && line.sdp?.contains("video") == true { emit("track", "video") }
        if line.value == "answer" { emit("state", "connected") }
        let sdp = connection.senders.map(\.track.kind).joined(separator: " ")
        let error = line.sdp == "" ? "SessionDescription is NULL." : nil
        receive(Line(name: "reply", connection: line.connection, request: line.request, sdp: sdp, error: error))
    }

    /// Only the main thread uses it.
    nonisolated(unsafe) public internal(set) static var connections: [RTCPeerConnection] = []
    /// The framework calls delegates and completion handlers on a thread of its own.
    static let signalling = DispatchQueue(label: "signalling")

    public static func receive(_ line: Line) {
        let connection = connections[line.connection]
        signalling.async { connection.receive(line) }
    }

    static func updateMicrophones() {
        for connection in connections where !connection.isClosed {
            connection.command(Line(name: "setMicrophone", on: connection.hasMicrophone))
        }
    }
}
