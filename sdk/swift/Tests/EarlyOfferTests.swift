import Foundation
import Ringfleet
import Testing

@MainActor
private final class EarlyConnection: PeerConnection {
    static let address = "candidate:1 1 udp 1 192.0.2.1 5000 typ host"

    let channel = AsyncStream.makeStream(of: PeerConnectionEvent.self)
    var allowsEarlyNegotiation = true
    var canPause = true
    var offers = ["early offer", "new offer"]
    private(set) var log: [String] = []
    private(set) var isPaused = false
    private(set) var pauseChecks = 0

    var events: AsyncStream<PeerConnectionEvent> { channel.stream }

    func setIceConfiguration(_ ice: IceConfiguration) {}
    func setAnswer(_ answer: String) { log.append(answer) }
    func add(_ candidate: IceCandidate) { log.append(candidate.candidate) }
    func restartIce() { log.append("restart") }
    func setPaused(_ isPaused: Bool) { self.isPaused = isPaused && canPause }
    func close() { log.append("close") }

    func areSendersPaused() async -> Bool {
        pauseChecks += 1
        return isPaused
    }

    func makeOffer() throws -> String {
        try describe(offers.removeFirst())
    }

    func makeAnswer(to offer: String) throws -> String {
        try describe("answer to " + offer)
    }

    func find(_ candidate: String) {
        channel.continuation.yield(.candidate(IceCandidate(candidate: candidate, sdpMid: "0", sdpMLineIndex: 0)))
    }

    /// The first description finds a candidate.
    private func describe(_ sdp: String) throws -> String {
        log.append(sdp)
        if sdp.hasSuffix("broken") { throw TestFailure(description: "the description is broken") }
        if log.count == 1 { find(Self.address + " ufrag x") }
        return sdp
    }
}

/// The test plays the node and the other side. The client's user is bob.
@MainActor
@Suite(.timeLimit(.minutes(3)))
final class EarlyOfferTests {
    private static let secondID = "23qbliacib1dfh7kl2vt8av5p0"

    private let node = FakeNode()
    private let client: Client
    private let incoming: AsyncStream<Call>
    private var connections: [EarlyConnection] = []
    /// The client's leg in each invitation.
    private var legIDs: [String: Int] = [:]
    /// How many texts each leg of the other side has written.
    private var written: [Int: Int] = [:]

    init() async throws {
        let client = try Client(node.configuration)
        self.client = client
        incoming = client.incomingCalls
        async let login: Void = client.login()
        try await node.welcome(#","maxAbsenceMs":1800000"#)
        try await login
    }

    // MARK: The rig

    private var log: [String] { connections[0].log }

    private func connect(_ call: Call, _ configure: @escaping @MainActor (EarlyConnection) -> Void = { _ in }) {
        call.connect(nodeServers: false) {
            let connection = EarlyConnection()
            configure(connection)
            self.connections.append(connection)
            return connection
        }
    }

    @discardableResult
    private func takeLeg(of id: String) async throws -> [String: Any] {
        while true {
            let frame = try await node.take("leg")
            guard frame["invitationId"] as? String == id else { continue }
            legIDs[id] = frame["legId"] as? Int
            return frame
        }
    }

    /// The leg 7 is on the device d7.
    private func show(_ legs: [Int], in id: String = FakeNode.id) {
        let peers = legs.map { #"{"legId":\#($0),"device":"d\#($0)","connected":true}"# }.joined(separator: ",")
        node.write(#"{"leg":{"invitationId":"\#(id)","legId":\#(legIDs[id] ?? 0),"peers":[\#(peers)]}}"#)
    }

    private func writeMessage(_ fields: String, from leg: Int = 7, in id: String = FakeNode.id) {
        node.write(#"{"callMessage":{"invitationId":"\#(id)","peerLegId":\#(leg),\#(fields)}}"#)
    }

    private func signal(_ kind: String, _ value: String = "", from leg: Int = 7, in id: String = FakeNode.id) {
        written[leg, default: 0] += 1
        let text = #"{"webrtc":"\#(kind)","sdp":"\#(value)","candidate":{"candidate":"\#(value)"}}"#
        writeMessage(#""seq":\#(written[leg] ?? 0),"text":\#(text.debugDescription)"#, from: leg, in: id)
    }

    /// The early offers and the kinds of the signals that the client has sent to a leg, without repetitions.
    private func sent(to leg: Int = 7) -> [String] {
        let parse = { (text: String) in try? JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any] }
        var numbers = Set<Int>()
        return node.sent.compactMap { text in
            guard let message = parse(text)?["callMessage"] as? [String: Any] else { return nil }
            guard message["peerLegId"] as? Int == leg else { return nil }
            if let offer = message["earlyOffer"] as? String { return offer }
            guard let number = message["seq"] as? Int, numbers.insert(number).inserted else { return nil }
            return parse(message["text"] as? String ?? "")?["webrtc"] as? String
        }
    }

    private func expect(_ all: String..., to leg: Int = 7) async throws {
        try await until("\(all), but got \(sent(to: leg))") { sent(to: leg).count >= all.count }
        try #require(sent(to: leg) == all)
    }

    /// Lets the negotiation run before a check that it has not done something.
    private func settle() async {
        for _ in 0..<200 { await Task.yield() }
    }

    private func dial(_ users: [String] = ["alice"]) async throws -> Call {
        let call = try users.count == 1 ? client.call(users[0]) : client.call(users)
        for id in [FakeNode.id, Self.secondID].prefix(users.count) {
            let request = try await node.take("send")["requestId"] as? String ?? ""
            let view = #"{"invitationId":"\#(id)","state":"LOCAL_INVITATION_STATE_SENT_TO_REMOTE"}"#
            node.write(#"{"answer":{"requestId":"\#(request)","invitationId":"\#(id)","local":\#(view)}}"#)
            node.view("local", "RECEIVED_BY_REMOTE", id: id)
            #expect(try await takeLeg(of: id)["takesEarlyOffer"] == nil)
        }
        return call
    }

    private func dialAndOffer(_ configure: @escaping @MainActor (EarlyConnection) -> Void = { _ in }) async throws {
        let call = try await dial()
        connect(call, configure)
        show([7])
        try await expect("early offer")
        // Events are handled in order, so the first candidate is kept when these two have been reported.
        connections[0].channel.continuation.yield(.connected)
        connections[0].channel.continuation.yield(.connecting)
        try await until("the events") { call.media == .stopped }
    }

    private func confirm(_ leg: Int = 7, in id: String = FakeNode.id) {
        node.view("local", "RECEIVED_BY_REMOTE", id: id, #","confirmDevice":"d\#(leg)""#)
    }

    private func activateCaller(in id: String = FakeNode.id) {
        node.view("local", "ACCEPTED_BY_REMOTE", id: id, #","verdict":true"#)
    }

    private func ring(offer: String? = "theirs") async throws -> Call {
        node.view("remote", "INVITATION_RECEIVED")
        let call = try await incoming.first()
        #expect(try await takeLeg(of: FakeNode.id)["takesEarlyOffer"] as? Bool == true)
        show([7])
        if let offer { writeMessage(#""earlyOffer":"\#(offer)""#) }
        return call
    }

    // MARK: The caller

    @Test func theCallerOffersDuringTheRingAndAppliesTheAnswerWhenActive() async throws {
        connect(try await dial())
        await settle()
        #expect(log.isEmpty)
        show([7])
        try await expect("early offer")
        show([7])
        signal("answer", "their answer")
        signal("candidate", "their address")
        confirm()
        try await expect("early offer", "candidate")
        await settle()
        #expect(log == ["early offer"])
        activateCaller()
        try await until("the signals") { log == ["early offer", "their answer", "their address"] }
        connections[0].channel.continuation.yield(.negotiationNeeded)
        try await expect("early offer", "candidate", "offer")
    }

    @Test func aLateAnswerCrossesTheAsk() async throws {
        try await dialAndOffer()
        confirm()
        activateCaller()
        try await expect("early offer", "ask")
        signal("answer", "their answer")
        signal("ask")
        try await expect("early offer", "ask", "candidate", "turn")
        #expect(log == ["early offer", "their answer"])
    }

    @Test func aTurnLeadsToANewOfferAndThenTheCandidatesThatItLacks() async throws {
        try await dialAndOffer { $0.offers[1] = "v=0\r\na=\(EarlyConnection.address)\r\n" }
        connections[0].find("candidate:2 1 udp 1 192.0.2.2 5000 typ relay")
        confirm()
        signal("turn")
        activateCaller()
        try await expect("early offer", "ask", "offer", "candidate")
        #expect(!node.sent.contains { $0.contains("ufrag") })
    }

    @Test func onlyTheConfirmedDeviceOfAUserCounts() async throws {
        try await dialAndOffer()
        show([7, 8])
        signal("answer", "of 7")
        confirm(8)
        show([7, 8, 9])
        await settle()
        #expect(sent(to: 8) == ["early offer"])
        signal("answer", "of 8", from: 8)
        try await expect("early offer", "candidate", to: 8)
        activateCaller()
        try await until("an answer") { log.count > 1 }
        #expect(log == ["early offer", "of 8"])
        #expect(sent(to: 7) == ["early offer"] && sent(to: 9).isEmpty)
    }

    @Test func onlyTheConfirmedMemberOfATeamCounts() async throws {
        connect(try await dial(["alice", "carol"]))
        show([7])
        show([8], in: Self.secondID)
        try await expect("early offer", to: 8)
        signal("answer", "of alice")
        signal("answer", "of carol", from: 8, in: Self.secondID)
        confirm(8, in: Self.secondID)
        try await expect("early offer", "candidate", to: 8)
        activateCaller(in: Self.secondID)
        try await until("an answer") { log.count > 1 }
        #expect(log == ["early offer", "of carol"] && sent(to: 7) == ["early offer"])
    }

    @Test func anAddressSaysWhenItsTeamIsOfflineAndItsConnectionIsMadeForItsUser() async throws {
        let call = try client.call("support")
        var users: [String] = []
        call.connectMembers(nodeServers: false) { user in
            users.append(user)
            self.connections.append(EarlyConnection())
            return self.connections[users.count - 1]
        }
        let team = #""error":"ERROR_FORBIDDEN","address":{"group":"g","callees":[{"user":"carol","key":"k"}]}"#
        for fields in [team, #""invitationId":"\#(FakeNode.id)""#] {
            let request = try await node.take("send")["requestId"] as? String ?? ""
            node.write(#"{"answer":{"requestId":"\#(request)",\#(fields)}}"#)
        }
        try await takeLeg(of: FakeNode.id)
        #expect(call.address == "support" && !call.isCalleeOffline)
        node.view("local", "SENT_TO_REMOTE", #","calleeOffline":true"#)
        try await until("an offline team") { call.isCalleeOffline }
        await settle()
        node.view("local", "RECEIVED_BY_REMOTE")
        show([7])
        confirm()
        activateCaller()
        try await expect("ask")
        signal("turn")
        try await until("an offer") { sent().count > 1 }
        #expect(users == ["support", "carol"] && sent().prefix(2) == ["ask", "offer"])
    }

    @Test func aMemberWithTheLegIDOfTheConfirmedMemberDoesNotCount() async throws {
        connect(try await dial(["alice", "carol"]))
        show([7])
        show([7], in: Self.secondID)
        try await expect("early offer", "early offer")
        signal("answer", "of alice")
        written = [:]
        signal("answer", "of carol", in: Self.secondID)
        confirm(in: Self.secondID)
        activateCaller(in: Self.secondID)
        try await until("an answer") { log.count > 1 }
        #expect(log == ["early offer", "of carol"])
    }

    @Test func aCalleeThatAnswersWithoutAcceptingGetsNoCandidate() async throws {
        try await dialAndOffer()
        signal("answer", "their answer")
        signal("turn")
        await settle()
        #expect(sent() == ["early offer"] && log == ["early offer"])
    }

    @Test func atMostEightLegsGetTheOffer() async throws {
        try await dialAndOffer()
        show(Array(7...20))
        #expect((7...20).flatMap { sent(to: $0) }.count == 8)
    }

    @Test func anEarlyOfferWithoutAPathRestartsIce() async throws {
        try await dialAndOffer()
        signal("answer", "their answer")
        confirm()
        activateCaller()
        let answeredAt = node.now
        try await until("a restart") {
            if log.contains("restart") { return true }
            node.write(#"{"heartbeat":{}}"#)
            node.advance(by: .milliseconds(250))
            return false
        }
        #expect(node.now - answeredAt >= .seconds(5))
    }

    @Test(arguments: [false, true]) func aCallerWithoutAnEarlyOfferAsksForTheTurn(hasFailed: Bool) async throws {
        connect(try await dial()) {
            $0.allowsEarlyNegotiation = hasFailed
            $0.offers = hasFailed ? ["broken", "new offer"] : ["new offer"]
        }
        show([7])
        if hasFailed { try await until("the attempt") { !log.isEmpty } }
        await settle()
        #expect(log == (hasFailed ? ["broken"] : []))
        confirm()
        activateCaller()
        try await expect("ask")
        signal("turn")
        try await until("the offer") { sent().starts(with: ["ask", "offer"]) }
    }

    @Test func aCrossingCallReplacesTheConnection() async throws {
        try await dialAndOffer()
        node.view("remote", "INVITATION_RECEIVED", id: Self.secondID)
        try await node.take("cancel")
        node.view("local", "CANCELED")
        try await takeLeg(of: Self.secondID)
        show([8], in: Self.secondID)
        writeMessage(#""earlyOffer":"theirs""#, from: 8, in: Self.secondID)
        try await expect("answer", "candidate", to: 8)
        #expect(connections.map(\.log) == [["early offer", "close"], ["answer to theirs"]])
        #expect(sent(to: 7) == ["early offer"])
    }

    // MARK: The callee

    @Test(arguments: [false, true]) func theCalleeAnswersWithItsAcceptAndPausesUntilActive(holds: Bool) async throws {
        let call = try await ring()
        connect(call)
        await settle()
        #expect(log.isEmpty && sent().isEmpty)
        call.accept()
        #expect(node.sent.contains { $0.hasPrefix(#"{"accept""#) })
        try await expect("answer", "candidate")
        signal("candidate", "their address")
        call.hold(holds)
        call.mute(true)
        await settle()
        #expect(connections[0].isPaused && log == ["answer to theirs"])
        node.view("remote", "ACCEPTED")
        try await until("the candidate") { log.last == "their address" }
        #expect(connections[0].isPaused == holds && sent() == ["answer", "candidate"])
        #expect(node.sent.last { $0.hasPrefix(#"{"leg""#) }?.contains("takesEarlyOffer") == false)
    }

    @Test func anOfferThatArrivesAfterTheAcceptIsAnswered() async throws {
        let call = try await ring(offer: nil)
        connect(call)
        call.accept()
        await settle()
        writeMessage(#""earlyOffer":"theirs""#)
        try await expect("answer", "candidate")
    }

    @Test func theCalleeIgnoresAskUntilItHasHadTheTurn() async throws {
        let call = try await ring()
        call.accept()
        node.view("remote", "ACCEPTED")
        signal("ask")
        connect(call)
        try await expect("answer", "candidate")
        await settle()
        connections[0].channel.continuation.yield(.negotiationNeeded)
        try await expect("answer", "candidate", "ask")
        signal("turn")
        signal("answer", "their answer")
        signal("ask")
        try await expect("answer", "candidate", "ask", "offer", "turn")
    }

    @Test(arguments: [false, true]) func anAnswerWaitsWithoutTheOptionOrWithoutAPause(isEarly: Bool) async throws {
        let call = try await ring()
        connect(call) {
            $0.allowsEarlyNegotiation = isEarly
            $0.canPause = false
        }
        call.accept()
        if isEarly { try await until("the check") { connections[0].pauseChecks == 1 } }
        await settle()
        #expect(sent().isEmpty && log.isEmpty != isEarly)
        node.view("remote", "ACCEPTED")
        try await expect("answer", "candidate")
    }

    @Test func aCalleeThatCannotAnswerGivesTheTurn() async throws {
        let call = try await ring(offer: "broken")
        connect(call)
        call.accept()
        try await until("the attempt") { !log.isEmpty }
        node.view("remote", "ACCEPTED")
        signal("offer", "second")
        try await expect("turn", "answer")
    }

    @Test func theOfferOfAReplacedLegIsNotAnswered() async throws {
        let call = try await ring(offer: nil)
        writeMessage(#""earlyOffer":"theirs""#, from: 6)
        connect(call)
        call.accept()
        node.view("remote", "ACCEPTED")
        try await expect("turn")
    }
}
