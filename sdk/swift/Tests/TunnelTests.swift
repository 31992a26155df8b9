import Foundation
import Ringfleet
import Testing

/// The conformance suite runs calls through tunnels. These tests have the faults of a socket.
@MainActor
@Suite(.timeLimit(.minutes(3)))
struct TunnelTests {
    private struct Down: Error {}

    private let clock = FakeNode()
    /// The sent messages, and the events of the tunnel.
    private let log = Locked([String]())
    private let isUp = Locked(true)
    private let tunnels: TunnelClient
    private let socket: any Socket

    init() throws {
        tunnels = TunnelClient(clock: clock) { [log, isUp] message in
            guard isUp.withLock({ $0 }) else { throw Down() }
            log.withLock { $0.append(message.trimmingCharacters(in: .whitespaces)) }
        }
        socket = tunnels.connect(to: try #require(URL(string: "wss://chat.test")), subprotocol: "") { [log] event in
            let line =
                switch event {
                case .opened: "opened"
                case .received(let text): "message \(text)"
                case .closed, .refused: "closed"
                }
            log.withLock { $0.append(line) }
        }
    }

    /// Passes messages to the tunnel, and returns the log. The answer to an unknown tunnel marks the end of the log.
    private func receive(_ messages: String...) async throws -> [String] {
        for message in messages + ["check END 0 0"] { tunnels.receive(message) }
        try await until("the end of the log") { log.withLock { $0.last == "close END 0 0" } }
        return log.withLock { lines in
            defer { lines = [] }
            return lines.dropLast()
        }
    }

    private func second() async throws -> [String] {
        let before = try await receive()
        clock.advance(by: .seconds(1))
        return before + (try await receive())
    }

    private func open() async throws {
        let request = try await receive()[0].split(separator: " ")[1]
        #expect(try await receive("opened \(request) 0 0 T", "opened \(request) 0 0 U") == ["opened"])
    }

    @Test func itRepeatsItsRequestAndIgnoresOtherAnswers() async throws {
        let first = try await receive("opened other 0 0 S", "", "frame", "later T 0 0 ", "frame T x 0 ")
        #expect(first.count == 1)
        #expect(try await second() == first)
    }

    @Test func itIgnoresDuplicatesAndAnswersChecks() async throws {
        try await open()
        #expect(try await second() == [])
        #expect(try await receive("frame T 1 0 a b", "frame T 1 0 a b") == ["message a b"])
        #expect(try await receive("check T 1 0 ") == ["ack T 0 1"])
    }

    @Test func itAsksForItsLastFrameUntilTheNodeHasConfirmedIt() async throws {
        try await open()
        socket.send("hang up")
        #expect(try await second() == ["frame T 1 0 hang up", "check T 1 0"])
        #expect(try await second() == ["check T 1 0"])
        _ = try await receive("ack T 0 1 ", "ack T 0 0 ")
        #expect(try await second() == [])
    }

    @Test func itPutsFramesInOrderAlsoBehindACheckOrAClose() async throws {
        try await open()
        #expect(try await receive("frame T 3 0 c", "check T 3 0 ", "frame T 2 0 b") == ["ack T 0 0"])
        #expect(try await receive("frame T 1 0 a") == ["message a", "message b", "message c"])
        #expect(try await second() == [])
        #expect(try await receive("close T 4 0 ") == [])
        #expect(try await receive("frame T 4 0 d") == ["message d", "close T 0 4", "closed"])
        #expect(try await second() == [])
    }

    @Test(arguments: [(1, 1024), (262_144, 4)])
    func itHoldsALimitedNumberAndSizeOfEarlyFrames(length: Int, held: Int) async throws {
        try await open()
        let text = String(repeating: "x", count: length)
        for number in 2...(held + 2) { tunnels.receive("frame T \(number) 0 \(text)") }
        let passed = try await receive("frame T 1 0 a").count
        #expect(passed == held + 1)
    }

    @Test(arguments: ["frame T 2 0 second", "check T 1 0 ", "ack T 1 0 ", "close T 1 0 "])
    func itEndsASecondAfterALoss(message: String) async throws {
        try await open()
        _ = try await receive(message)
        #expect(try await second() == ["close T 0 0", "closed"])
        #expect(try await receive("frame T 1 0 late") == ["close T 0 0"])
    }

    @Test func itEndsAtAClose() async throws {
        try await open()
        #expect(try await receive("close T 0 0 ") == ["close T 0 0", "closed"])
    }

    @Test func itEndsWithItsSocket() async throws {
        try await open()
        tunnels.disconnected()
        #expect(try await receive() == ["closed"])
    }

    @Test func itEndsWhenTheSocketRefusesAFrame() async throws {
        try await open()
        isUp.withLock { $0 = false }
        socket.send("refused")
        try await until("the end of the tunnel") { log.withLock { $0 == ["closed"] } }
    }
}
