import Foundation

/// The checks of what an app passes. Lengths are in bytes of UTF-8.
package enum Check {
    static let maxText = 8192
    static let maxChannelID = 64
    static let maxName = 128
    static let maxPicture = 512

    static func text(_ text: String, named name: String, maxBytes: Int = maxText) throws {
        if text.utf8.count > maxBytes { throw invalid("\(name) has more than \(maxBytes) bytes of UTF-8") }
        if text.utf8.contains(0) { throw invalid("\(name) must not have the character U+0000") }
    }

    /// Returns as much of a text as a node takes, with U+FFFD for U+0000.
    static func repaired(_ text: String, maxBytes: Int = maxText) -> String {
        var repaired = String.UnicodeScalarView()
        var bytes = 0
        for scalar in text.unicodeScalars {
            let valid: Unicode.Scalar = scalar == "\0" ? "\u{FFFD}" : scalar
            bytes += UTF8.width(valid)
            if bytes > maxBytes { break }
            repaired.append(valid)
        }
        return String(repaired)
    }

    package static func user(_ id: String, named name: String) throws {
        guard (1...255).contains(id.utf8.count), id.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) else {
            throw invalid("\(name) must have 1 to 255 characters of printable ASCII, not \(id.debugDescription)")
        }
    }

    static func device(_ id: String) throws {
        let isAllowed = { (byte: UInt8) in (0x20...0x7E).contains(byte) && !#""'`/\*"#.utf8.contains(byte) }
        guard (1...64).contains(id.utf8.count), id.utf8.allSatisfy(isAllowed) else {
            throw invalid("device must have 1 to 64 letters, digits or .-_@ and the like, not \(id.debugDescription)")
        }
    }

    static func timer(_ time: Duration?, named name: String) throws {
        guard let time, time < .seconds(1) || time > .seconds(600) else { return }
        throw invalid("\(name) must be between 1 and 600 seconds, not \(time)")
    }

    /// Returns the address of a node's WebSocket. A URL keeps its path if it has one, because a proxy may need it.
    static func address(_ url: URL) throws -> URL {
        let schemes = ["ws": "ws", "http": "ws", "wss": "wss", "https": "wss"]
        if var parts = URLComponents(url: url, resolvingAgainstBaseURL: true), parts.host?.isEmpty == false,
            let scheme = schemes[parts.scheme?.lowercased() ?? ""]
        {
            parts.scheme = scheme
            parts.fragment = nil
            if parts.path.isEmpty || parts.path == "/" { parts.path = "/v1/connect" }
            if let address = parts.url { return address }
        }
        throw invalid("the address of a node is like wss://ring.example.com, not \(url.absoluteString)")
    }

    static func invalid(_ message: String) -> RingfleetError {
        RingfleetError(.invalidArgument, message)
    }
}

extension UUID {
    /// The `call_uuid` of an invitation (docs/clients/protocol.md, "The UUID of an invitation"); nil if the id is
    /// malformed.
    init?(invitationID id: String) {
        let alphabet = Array("0123456789abcdefghijklmnopqrstuv".utf8)
        let digits = id.utf8.compactMap { alphabet.firstIndex(of: $0) }
        guard id.utf8.count == 26, digits.count == 26 else { return nil }
        var bytes = [UInt8](repeating: 0, count: 16)
        for bit in 0..<128 where digits[bit / 5] & (0x10 >> (bit % 5)) != 0 {
            bytes[bit / 8] |= 0x80 >> UInt8(bit % 8)
        }
        bytes[6] = bytes[6] & 0x0F | 0x40
        bytes[8] = bytes[8] & 0x3F | 0x80
        self.init(uuid: bytes.withUnsafeBytes { $0.loadUnaligned(as: uuid_t.self) })
    }

    /// The 32 hexadecimal digits, for a send key or a device id.
    var hex: String {
        uuidString.lowercased().filter { $0 != "-" }
    }
}
