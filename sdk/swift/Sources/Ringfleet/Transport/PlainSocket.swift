#if canImport(Glibc)
import Foundation
import Glibc

/// A WebSocket (RFC 6455) over TCP without TLS, for Linux. One thread reads, and a serial queue writes.
final class PlainSocket: Socket {
    private struct Failure: Error {
        var reason = String(cString: strerror(errno))
    }

    private enum Opcode: UInt8 {
        case continuation = 0
        case text = 1
        case close = 8
        case ping = 9
        case pong = 10
    }

    private static let maxMessage = 16 << 20
    private static let maxHead = 16 << 10

    private let writer = DispatchQueue(label: "ringfleet.socket")
    /// The descriptor is closed on the writer's queue, so that no write can use a number that was given out again.
    private let state = Locked<(descriptor: Int32?, isClosed: Bool)>((nil, false))

    init(url: URL, subprotocol: String, events: @escaping @Sendable (SocketEvent) -> Void) {
        Thread.detachNewThread { [self] in
            do {
                events(try run(url, subprotocol, events))
            } catch {
                events(.closed(code: 0, reason: (error as? Failure)?.reason ?? ""))
            }
            release()
        }
    }

    func send(_ text: String) {
        write(.text, Array(text.utf8))
    }

    func close() {
        write(.close, [0x03, 0xE9])  // 1001, going away
        writer.async { [state] in
            state.withLock { state in
                state.isClosed = true
                if let descriptor = state.descriptor { shutdown(descriptor, Int32(SHUT_RDWR)) }
            }
        }
    }

    /// Returns the last event.
    private func run(_ url: URL, _ subprotocol: String, _ events: (SocketEvent) -> Void) throws -> SocketEvent {
        guard url.scheme == "ws", let parts = URLComponents(url: url, resolvingAgainstBaseURL: true),
            let host = url.host
        else { throw Failure(reason: "on Linux wss:// needs a Transport of your own") }
        var reader = Reader(descriptor: try connect(to: host, port: url.port ?? 80))
        let head = [
            "GET \(parts.percentEncodedPath)\(parts.percentEncodedQuery.map { "?" + $0 } ?? "") HTTP/1.1",
            "Host: \(host.contains(":") ? "[\(host)]" : host):\(url.port ?? 80)",
            "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
            "Sec-WebSocket-Key: \(Data(Self.random(16)).base64EncodedString())",
            "Sec-WebSocket-Protocol: \(subprotocol)", "", "",
        ]
        write(Array(head.joined(separator: "\r\n").utf8))

        let lines = try reader.head()
        let status = lines.first?.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0
        guard status == 101 else {
            let name = "retry-after:"
            let value = lines.first { $0.lowercased().hasPrefix(name) }?.dropFirst(name.count)
            return .refused(status: status, header: value?.trimmingCharacters(in: .whitespaces))
        }
        events(.opened)
        return try readMessages(from: &reader, events)
    }

    private func readMessages(from reader: inout Reader, _ events: (SocketEvent) -> Void) throws -> SocketEvent {
        var message: [UInt8] = []
        while true {
            let header = try reader.take(2)
            var length = UInt64(header[1] & 0x7F)
            if length >= 126 { length = try reader.take(length == 126 ? 2 : 8).reduce(0) { $0 << 8 | UInt64($1) } }
            guard length <= Self.maxMessage - message.count else { throw Failure(reason: "a message is too long") }
            let payload = try reader.take(Int(length))
            switch Opcode(rawValue: header[0] & 0x0F) {
            case .text, .continuation:
                message += payload
                guard header[0] & 0x80 != 0 else { continue }
                events(.received(String(decoding: message, as: UTF8.self)))
                message = []
            case .ping:
                write(.pong, Array(payload.prefix(125)))
            case .close:
                write(.close, Array(payload.prefix(2)))
                let code = payload.prefix(2).reduce(0) { $0 << 8 | Int($1) }
                return .closed(code: code, reason: String(decoding: payload.dropFirst(2), as: UTF8.self))
            case .pong, nil:
                continue
            }
        }
    }

    private func connect(to host: String, port: Int) throws -> Int32 {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, String(port), &hints, &list) == 0, let first = list else {
            throw Failure(reason: "the host is unknown")
        }
        defer { freeaddrinfo(first) }
        var failure = Failure(reason: "")
        for address in sequence(first: first, next: { $0.pointee.ai_next }).map(\.pointee) {
            let descriptor = socket(address.ai_family, address.ai_socktype | Int32(SOCK_CLOEXEC.rawValue), 0)
            guard descriptor >= 0 else { throw Failure() }
            var on: Int32 = 1
            setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<Int32>.size))
            // The timeout ends a connect or a write to a machine that has vanished.
            var limit = timeval(tv_sec: 10, tv_usec: 0)
            setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
            guard Glibc.connect(descriptor, address.ai_addr, address.ai_addrlen) == 0 else {
                failure = Failure()
                Glibc.close(descriptor)
                continue
            }
            let isClosed = state.withLock { state in
                state.descriptor = descriptor
                return state.isClosed
            }
            if isClosed { break }
            return descriptor
        }
        throw failure
    }

    private func release() {
        writer.async { [state] in
            if let descriptor = state.withLock({ $0.descriptor.takeValue() }) { Glibc.close(descriptor) }
        }
    }

    private func write(_ opcode: Opcode, _ payload: [UInt8]) {
        let lengthBytes = payload.count < 126 ? 0 : payload.count < 65_536 ? 2 : 8
        let length: UInt8 = lengthBytes == 0 ? UInt8(payload.count) : lengthBytes == 2 ? 126 : 127
        var frame: [UInt8] = [0x80 | opcode.rawValue, 0x80 | length]
        for byte in (0..<lengthBytes).reversed() {
            frame.append(UInt8(truncatingIfNeeded: payload.count >> (8 * byte)))
        }
        let mask = Self.random(4)
        frame += mask
        for (index, byte) in payload.enumerated() { frame.append(byte ^ mask[index % 4]) }
        write(frame)
    }

    private func write(_ bytes: [UInt8]) {
        writer.async { [state] in
            guard let descriptor = state.withLock({ $0.descriptor }) else { return }
            var rest = bytes[...]
            while !rest.isEmpty {
                let count = rest.withUnsafeBytes {
                    Glibc.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
                }
                if count < 0 && errno != EINTR {
                    shutdown(descriptor, Int32(SHUT_RDWR))  // The reader reports the end.
                    return
                }
                rest = rest.dropFirst(max(count, 0))
            }
        }
    }

    private static func random(_ count: Int) -> [UInt8] {
        (0..<count).map { _ in .random(in: 0...255) }
    }

    private struct Reader {
        let descriptor: Int32
        var buffer: ArraySlice<UInt8> = []

        mutating func take(_ count: Int) throws -> [UInt8] {
            while buffer.count < count {
                var chunk = [UInt8](repeating: 0, count: 16_384)
                let size = recv(descriptor, &chunk, chunk.count, 0)
                if size == 0 { throw Failure(reason: "") }
                if size < 0 && errno != EINTR { throw Failure() }
                buffer = (Array(buffer) + chunk.prefix(max(size, 0)))[...]
            }
            defer { buffer = buffer.dropFirst(count) }
            return Array(buffer.prefix(count))
        }

        /// Returns the lines of an HTTP response up to its body.
        mutating func head() throws -> [String] {
            var head: [UInt8] = []
            while !head.suffix(4).elementsEqual("\r\n\r\n".utf8) {
                guard head.count < PlainSocket.maxHead else { throw Failure(reason: "the response is too long") }
                head += try take(1)
            }
            return String(decoding: head, as: UTF8.self).components(separatedBy: "\r\n")
        }
    }
}
#endif
