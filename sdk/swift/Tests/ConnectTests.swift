import Foundation
import Ringfleet
import Testing

@MainActor
private final class RecordingConnection: PeerConnection {
    let channel = AsyncStream.makeStream(of: PeerConnectionEvent.self)
    private(set) var log: [String] = []
    private(set) var isPaused = false
    private(set) var rounds = 0
    var sentPerRound = 100
    var entries: [WebRTCStatsEntry]?
    var answer = "own answer"

    var events: AsyncStream<PeerConnectionEvent> { channel.stream }

    func setIceConfiguration(_ ice: IceConfiguration) {
        log += ice.servers.isEmpty ? ["relayOnly=\(ice.relayOnly)"] : ice.servers.compactMap(\.credential)
    }

    func setAnswer(_ answer: String) { log.append(answer) }
    func add(_ candidate: IceCandidate) throws { throw TestFailure(description: "the candidate is out of date") }
    func restartIce() { log.append("restart") }
    func setPaused(_ isPaused: Bool) { self.isPaused = isPaused }
    func close() { log.append("close") }

    func statsEntries() async -> [WebRTCStatsEntry] {
        rounds += 1
        if let entries { return entries }
        let entry = WebRTCStatsEntry.init
        return [
            entry("in", "inbound-rtp", ["kind": "audio", "packetsReceived": 70 * rounds, "packetsLost": 30 * rounds]),
            entry("video", "inbound-rtp", ["kind": "video", "packetsReceived": 900 * rounds]),
            entry("out", "outbound-rtp", ["kind": "audio", "packetsSent": sentPerRound * rounds]),
            entry("theirs", "remote-inbound-rtp", ["kind": "audio", "fractionLost": NSNumber(value: 0.25)]),
            entry("transport", "transport", ["selectedCandidatePairId": NSString(string: "pair")]),
            entry("unused", "candidate-pair", ["currentRoundTripTime": 2.0]),
            entry("pair", "candidate-pair", ["currentRoundTripTime": 0.04, "remoteCandidateId": "end"]),
            entry("end", "remote-candidate", ["candidateType": "relay"]),
        ]
    }

    func makeOffer() -> String {
        log.append("own offer")
        return "own offer"
    }

    func makeAnswer(to offer: String) throws -> String {
        if offer.isEmpty { throw TestFailure(description: "the offer is empty") }
        log.append(offer)
        return answer
    }
}

/// The test plays the node and the caller.
@MainActor
@Suite(.timeLimit(.minutes(3)))
final class ConnectTests {
    private let node = FakeNode()
    private let client: Client
    private let call: Call
    private let legID: Int
    private var connections: [RecordingConnection] = []
    private var peerLeg = 7
    private var written = 0
    private var taken = 0

    init() async throws {
        let client = try Client(node.configuration)
        self.client = client
        let incoming = client.incomingCalls
        async let login: Void = client.login()
        try await node.welcome(#","maxAbsenceMs":1800000,"ice":true"#)
        try await login
        node.view("remote", "INVITATION_RECEIVED")
        call = try await incoming.first()
        legID = try await node.take("leg")["legId"] as? Int ?? 0
        showPeer()
    }

    private func showPeer(_ fields: String = "") {
        let peer = #"{"legId":\#(peerLeg),"device":"tab","connected":true\#(fields)}"#
        node.write(#"{"leg":{"invitationId":"\#(FakeNode.id)","legId":\#(legID),"peers":[\#(peer)]}}"#)
    }

    private func connect(nodeServers: Bool = false) {
        call.connect(nodeServers: nodeServers) {
            let connection = RecordingConnection()
            self.connections.append(connection)
            return connection
        }
    }

    private func accept() {
        call.accept()
        node.view("remote", "ACCEPTED")
    }

    private func writeMessage(_ fields: String) {
        node.write(#"{"callMessage":{"invitationId":"\#(FakeNode.id)","peerLegId":\#(peerLeg),\#(fields)}}"#)
    }

    private func write(_ text: String) {
        written += 1
        writeMessage(#""seq":\#(written),"text":\#(text.debugDescription)"#)
    }

    private func signal(_ kind: String, _ sdp: String = "") {
        write(#"{ "sdp": "\#(sdp)", "webrtc": "\#(kind)" }"#)
    }

    /// Acknowledges the next signals, and checks their kinds.
    private func expect(_ kinds: String...) async throws {
        var kinds = kinds[...]
        while let kind = kinds.first {
            let frame = try await node.take("callMessage")
            guard frame["seq"] as? Int == taken + 1, let text = frame["text"] as? String else { continue }
            taken += 1
            writeMessage(#""ack":\#(taken)"#)
            guard Call.isSignal(text) else { continue }
            try #require(text.contains(#""webrtc":"\#(kind)""#))
            kinds.removeFirst()
        }
    }

    private func answerQuery(_ fields: String) async throws {
        let request = try await node.take("queryIce")["requestId"] as? String ?? ""
        node.write(#"{"ice":{"requestId":"\#(request)",\#(fields)}}"#)
    }

    private func grant(_ credential: String) async throws {
        let server = #"{"urls":["turn:turn.test"],"username":"bob","credential":"\#(credential)"}"#
        try await answerQuery(#""servers":[\#(server)],"ttlMs":200,"relayOnly":true"#)
    }

    private func negotiate() async throws {
        connect()
        accept()
        signal("offer", "first")
        try await expect("turn", "answer")
    }

    @Test(arguments: [24, 100]) func statisticsDecideTheQualityAndALogoutBringsTheSummary(sent: Int) async throws {
        try await negotiate()
        let connection = connections[0]
        connection.sentPerRound = sent
        connection.channel.continuation.yield(.connected)
        try await until("three reports") {
            if connection.rounds == 3 { return true }
            node.write(#"{"heartbeat":{}}"#)
            node.advance(by: .milliseconds(250))
            return false
        }
        #expect(call.qualityReason == .incomingLoss)
        _ = client.beginLogout()
        var summary: [String: Any] = [:]
        while summary["packetsReceived"] as? Int != 210 {
            summary = try await node.take("leg")["quality"] as? [String: Any] ?? [:]
        }
        let values = ["packetsLost", "roundTripMs", "peakIncomingLoss", "peakOutgoingLoss"].map { summary[$0] as? Int }
        let expected: [Int?] = [90, 40, 30, sent == 100 ? 25 : nil]
        #expect(values == expected)
        #expect(summary["relayed"] as? Bool == true)
    }

    /// Each character is a reading: S speech, n the room's noise, 0 zeros, L zeros while the peer speaks, M a mute.
    /// The last value is the state of a third member. After a transfer that member has left.
    @Test(arguments: [
        ("nnnnnnnnnn", "..........", ""),
        ("LL0LL00S", "....!!!.", ""),
        ("SnnnSLLLLLLn", ".........!!.", ""),
        ("0SSSSnLLLLLLSn000000", "....................", ""),
        ("nnn0SLLLLLL", "...........", ""),
        ("LLLLL00LLLLL", "............", "CONNECTED"),
        ("LL00000LS", "......!!.", "CONNECTED"),
        ("LLLLLLS", "....!!.", "LEFT"),
        ("00000MMMMMM0n", "....!........", ""),
    ])
    func zerosCountUnlessTheyMayComeFromANoiseGate(readings: String, expected: String, carol: String) async throws {
        let connection = RecordingConnection()
        call.connectMembers(nodeServers: false) { $0 == "alice" ? connection : RecordingConnection() }
        accept()
        if !carol.isEmpty { showRoster(state: carol) }
        connection.channel.continuation.yield(.connected)
        let energies: [Character: Double] = ["S": 0.3, "n": 0.000002]
        var totals = ["media-source": 0.0, "inbound-rtp": 0.0]
        var seen = ""
        for (round, reading) in zip(1..., readings) {
            totals["media-source"]? += energies[reading] ?? 0
            if reading == "L" { totals["inbound-rtp"]? += 0.3 }
            connection.entries = totals.map {
                WebRTCStatsEntry(id: $0, type: $0, values: ["totalAudioEnergy": $1, "totalSamplesDuration": 2 * round])
            }
            call.mute(reading == "M")
            try await until("a reading") {
                if connection.rounds >= round { return true }
                node.write(#"{"heartbeat":{}}"#)
                node.advance(by: .milliseconds(500))
                return false
            }
            seen += call.microphoneSilence == .noSignal ? "!" : "."
        }
        #expect(seen == expected)
    }

    @Test func aRelayThatArrivesLateRestartsIce() async throws {
        let asking = Task { try await call.iceConfiguration() }
        try await answerQuery(#""ttlMs":1000"#)
        _ = try await asking.value
        connect(nodeServers: true)
        connections[0].answer = "v=0\r\na=ice-ufrag:one\r\n"
        accept()
        signal("offer", "first")
        try await expect("turn", "answer")
        try await node.fireTimer(after: .milliseconds(500))
        try await grant("late")
        try await until("a restart") { connections[0].log.last == "restart" }
        signal("turn")
        connections[0].channel.continuation.yield(.negotiationNeeded)
        try await until("an offer with the relay") { connections[0].log == ["first", "restart", "late", "own offer"] }
    }

    @Test func serversAreKeptForHalfTheirLifeAndRenewedBeforeEachOffer() async throws {
        let asking = Task { try await call.iceConfiguration() }
        try await grant("secret 1")
        let ice = try await asking.value
        var printed = "\(ice) \(String(reflecting: ice))"
        dump(ice, to: &printed)
        #expect(ice.relayOnly && printed.contains("turn.test") && !printed.contains("secret"))

        node.advance(by: .milliseconds(99))
        connect(nodeServers: true)
        accept()
        signal("offer", "first")
        signal("offer", "second")
        try await expect("turn", "answer", "answer")
        node.advance(by: .milliseconds(1))
        signal("offer", "third")
        try await grant("secret 2")
        try await expect("answer")

        node.advance(by: .milliseconds(100))
        connections[0].channel.continuation.yield(.negotiationNeeded)
        try await expect("ask")
        signal("turn")
        try await answerQuery(#""error":"ERROR_FORBIDDEN""#)
        try await node.fireTimer(after: .seconds(1))
        try await grant("secret 3")
        try await expect("offer")
        #expect(connections[0].log == ["secret 1", "first", "second", "secret 2", "third", "secret 3", "own offer"])
    }

    @Test func aConnectionWithItsOwnServersGetsTheDemandForTheRelayFirst() async throws {
        node.view("remote", "INVITATION_RECEIVED", #","relayOnly":true"#)
        try await negotiate()
        #expect(connections[0].log == ["relayOnly=true", "first"])
    }

    @Test func aNodeWithoutServersIsNotAsked() async throws {
        node.close()
        let client = try Client(node.configuration)
        async let login: Void = client.login()
        try await node.welcome()
        try await login
        let incoming = client.incomingCalls
        node.view("remote", "INVITATION_RECEIVED")
        #expect(try await incoming.first().iceConfiguration().servers.isEmpty)
        #expect(!node.sent.contains { $0.contains("queryIce") })
    }

    @Test func aRingingCallSendsNothingAndTheAppKeepsItsMessages() async throws {
        signal("offer", "early")
        write("before")
        connect()
        write(#"{"webrtc":"newer"}"#)
        write("after")
        #expect(try await call.messages.first().text == "before")
        #expect(try await call.messages.first().text == "after")
        call.hold(true)
        try await until("the hold") { connections[0].isPaused }
        #expect(connections[0].log.isEmpty && !node.sent.contains { $0.contains("webrtc") })
        accept()
        try await expect("turn", "answer")
    }

    @Test func theTurnIsGivenBackOnlyAfterTheAnswer() async throws {
        try await negotiate()
        connections[0].channel.continuation.yield(.negotiationNeeded)
        try await expect("ask")
        signal("turn")
        signal("ask")
        write(#"{"webrtc":"candidate","candidate":{"candidate":"old","sdpMid":null}}"#)
        try await expect("offer")
        connections[0].channel.continuation.yield(.candidate(.init(candidate: "own", sdpMid: "0", sdpMLineIndex: 0)))
        try await expect("candidate")
        signal("answer", "their answer")
        try await expect("turn")
        #expect(connections[0].log == ["first", "own offer", "their answer"])
    }

    @Test func iceRestartsUntilThereIsAPath() async throws {
        try await negotiate()
        let connection = connections[0]
        connection.channel.continuation.yield(.connected)
        connection.channel.continuation.yield(.disconnected)
        try await node.fireTimer(after: .seconds(3))
        #expect(call.media == .stopped)
        try await until("a restart") { connection.log.count == 2 }
        try await node.fireTimer(after: .seconds(10))
        try await until("another restart") { connection.log.count == 3 }
        connection.channel.continuation.yield(.connected)
        try await until("the report") { call.media == .connected }
        connection.channel.continuation.yield(.failed)
        try await until("a restart at once") { connection.log == ["first", "restart", "restart", "restart"] }
    }

    @Test func aPeerThatJoinsGetsANewConnectionAndItsHoldIsApplied() async throws {
        try await negotiate()
        signal("offer", "of the old page")
        (peerLeg, written, taken) = (8, 0, 0)
        showPeer(#","joined":true,"hold":true"#)
        signal("offer", "of the new page")
        try await expect("turn", "answer")
        #expect(connections[0].log.last == "close")
        #expect(connections[1].log == ["of the new page"] && connections[1].isPaused)
    }

    @Test func aSignalWaitsWhileTheBacklogIsFull() async throws {
        accept()
        for _ in 0..<8 { try call.send(String(repeating: "x", count: 32_768)) }
        connect()
        try await node.fireTimer(after: .milliseconds(250))
        while taken < 8 {
            taken += 1
            writeMessage(#""ack":\#(taken)"#)
        }
        try await expect("turn")
    }

    private func showRoster(carol fields: String = #""legId":9"#, state: String = "CONNECTED") {
        let alice = #"{"user":"alice","state":"MEMBER_STATE_CONNECTED","legId":7,"leads":true}"#
        let carol = #"{"user":"carol","state":"MEMBER_STATE_\#(state)",\#(fields)}"#
        let roster = #"{"callId":"\#(FakeNode.id)","members":[\#(alice),\#(carol)]}"#
        node.write(#"{"leg":{"invitationId":"\#(FakeNode.id)","legId":\#(legID),"roster":\#(roster)}}"#)
    }

    private func signalOfCarol(_ number: Int, _ kind: String, _ sdp: String = "") {
        let text = #"{"webrtc":"\#(kind)","sdp":"\#(sdp)"}"#.debugDescription
        let fields = #""peer":"carol","peerLegId":9,"seq":\#(number),"text":\#(text)"#
        node.write(#"{"callMessage":{"invitationId":"\#(FakeNode.id)",\#(fields)}}"#)
    }

    @Test func eachMemberHasItsOwnConnectionPartHoldAndReport() async throws {
        call.connectMembers(nodeServers: false) { _ in
            let connection = RecordingConnection()
            self.connections.append(connection)
            return connection
        }
        accept()
        signal("offer", "first")
        try await expect("turn", "answer")
        showRoster(carol: #""legId":9,"hold":true"#)
        signalOfCarol(1, "turn")
        try await until("the offer for carol") { connections.last?.log == ["own offer"] }
        #expect(connections.map(\.isPaused) == [false, true])
        connections[1].channel.continuation.yield(.connected)
        try await until("the report") { node.sent.contains { $0.contains(#""hears":["carol"]"#) } }
        showRoster(carol: #""legId":10"#)
        try await until("a new connection") { connections.count == 3 }
        showRoster(state: "LEFT")
        signal("offer", "second")
        try await until("both closes") {
            connections.map(\.log) == [["first", "second"], ["own offer", "close"], ["close"]]
        }
    }

    @Test func theFailureOfOneMemberDoesNotHangUp() async throws {
        accept()
        showRoster()
        call.connectMembers(nodeServers: false) { user in
            if user == "carol" { throw TestFailure(description: "this failure is part of the test") }
            return RecordingConnection()
        }
        try #require(call.state == .active)
        signal("offer", "first")
        try await expect("turn", "answer")
    }

    @Test func oneConnectionTakesNoSignalOfAnotherMember() async throws {
        accept()
        showRoster()
        signalOfCarol(1, "offer", "early")
        let connection = RecordingConnection()
        var cause: String?
        call.connect(
            nodeServers: false, onError: { cause = ($0 as? RingfleetError)?.cause }, makeConnection: { connection })
        signalOfCarol(2, "offer", "late")
        signal("offer", "of alice")
        try await expect("turn", "answer")
        #expect(connection.log == ["of alice"] && cause == "GROUPS_UNSUPPORTED")
    }

    @Test func aFailureHangsUpAndClosesBeforeTheNodeAnswers() async throws {
        try await negotiate()
        signal("offer", "")
        try await until("the close") { connections[0].log.last == "close" }
        #expect(call.state == .ending)
    }
}

@MainActor
@Suite(.timeLimit(.minutes(3)))
struct TeamConnectTests {
    @Test func onlyTheSignalsOfTheMemberWhoAcceptsAreApplied() async throws {
        let url = try await TestNode.url()
        let users = ["alice", "bob", "carol"].map { TestNode.newUser($0) }
        let clients = try users.map { try Client(url: url, user: $0) }
        let (atBob, atCarol) = (clients[1].incomingCalls, clients[2].incomingCalls)
        for client in clients { try await client.login() }
        let connection = RecordingConnection()
        try clients[0].call([users[1], users[2]]).connect { connection }

        let (bob, carol) = (try await atBob.first(), try await atCarol.first())
        #expect(try await carol.send(#"{"webrtc":"offer","sdp":"of carol"}"#).isDelivered)
        bob.accept()
        try bob.send(#"{"webrtc":"offer","sdp":"of bob"}"#)
        try await until("an offer") { !connection.log.isEmpty }
        #expect(connection.log == ["of bob"])
        for client in clients { await client.logout() }
    }
}
