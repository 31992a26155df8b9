import Foundation
import Ringfleet
import Testing

/// A call screen that fails the test where iOS would end the app, or would show a wrong call.
@MainActor
private final class FakeSystem: SystemCalls {
    enum State: Equatable {
        /// The system has not completed the report yet.
        case reported
        case ringing, dialing, answering, connected
        case ended(SystemEndReason?)
    }

    var refusesCalls = false
    private(set) var calls: [UUID: State] = [:]
    private(set) var descriptions: [SystemCall] = []
    private(set) var missed: [SystemCall] = []
    private(set) var holds: [Bool] = []
    private var incomingReports = 0

    var states: [State] { Array(calls.values) }

    /// Delivers a VoIP push as PushKit does, and returns when the app has completed it.
    func push(_ deliver: (@escaping CallCoordinator.Completion) -> Void) async {
        let before = incomingReports
        await withCheckedContinuation { continuation in
            deliver { continuation.resume() }
            #expect(incomingReports == before + 1, "iOS ends an app that returns from a push without reporting a call")
        }
    }

    func userAnswers(_ id: UUID, _ coordinator: CallCoordinator) {
        #expect(calls[id] == .ringing)
        calls[id] = .answering
        coordinator.answer(id) { isFulfilled in
            if isFulfilled { self.calls[id] = .connected }
        }
    }

    func userEnds(_ id: UUID, _ coordinator: CallCoordinator, completion: @escaping CallCoordinator.Completion = {}) {
        calls[id] = .ended(nil)
        coordinator.end(id, completion: completion)
    }

    func reportIncoming(_ id: UUID, from caller: String, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        incomingReports += 1
        add(id, as: .ringing, completion)
    }

    func reportOutgoing(_ id: UUID, to callee: String, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        add(id, as: .dialing, completion)
    }

    func reportIncoming(_ call: SystemCall, completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        descriptions.append(call)
        reportIncoming(call.id, from: call.peer, completion: completion)
    }

    func reportUpdated(_ call: SystemCall) {
        #expect(isLive(call.id) && calls[call.id] != .reported, "the system does not show this call")
        descriptions.append(call)
    }

    func reportMissed(_ call: SystemCall) {
        missed.append(call)
    }

    func reportHeld(_ id: UUID, isHeld: Bool) {
        holds.append(isHeld)
    }

    func reportConnected(_ id: UUID) {
        #expect(calls[id] == .dialing)
        calls[id] = .connected
    }

    func reportAnswered(_ id: UUID) {
        #expect(calls[id] == .ringing)
        calls[id] = .connected
    }

    func reportEnded(_ id: UUID, reason: SystemEndReason) {
        #expect(isLive(id) && calls[id] != .reported, "the system does not show this call")
        calls[id] = .ended(reason)
    }

    private func isLive(_ id: UUID) -> Bool {
        if case .ended? = calls[id] { false } else { calls[id] != nil }
    }

    private func add(_ id: UUID, as state: State, _ completion: @escaping @MainActor @Sendable (Bool) -> Void) {
        let isTaken = !refusesCalls && !isLive(id)
        if isTaken { calls[id] = .reported }
        Task {
            if isTaken { calls[id] = state }
            completion(isTaken)
        }
    }
}

@MainActor
@Suite(.timeLimit(.minutes(3)))
struct CallCoordinatorTests {
    private let node = FakeNode()
    private let system = FakeSystem()
    private let client: Client
    private let coordinator: CallCoordinator
    private let id: UUID

    init() throws {
        var configuration = node.configuration
        configuration.joinable = true
        client = try Client(configuration)
        coordinator = CallCoordinator(client: client, system: system)
        id = try #require(FakeNode.push.callUUID)
    }

    private func push(_ push: Push = FakeNode.push) async {
        await system.push { coordinator.receive(push, completion: $0) }
    }

    private func screen(shows state: FakeSystem.State) async throws {
        try await until("\(state) instead of \(system.states)") { system.states == [state] }
    }

    private func logIn() async throws {
        async let login: Void = client.login()
        try await node.welcome(#","maxAbsenceMs":1800000"#)
        try await login
    }

    @Test func anAnswerBeforeTheConnectionIsFulfilledWhenBothSidesHaveTheCall() async throws {
        await push()
        system.userAnswers(id, coordinator)
        try await node.respond(to: "/ringing", with: #"{"valid":true}"#)
        try await node.welcome()
        #expect(node.sent.isEmpty, "the accept waits for the offer")
        node.view("remote", "INVITATION_RECEIVED")
        try await node.take("accept")
        #expect(system.states == [.answering])
        node.view("remote", "ACCEPTED")
        try await screen(shows: .connected)
    }

    @Test func theRosterOfAnOfferCountsTheOthersUntilTheAnswer() async throws {
        try await logIn()
        let members = [("alice", "CONNECTED"), ("carol", "CONNECTED"), ("dave", "RINGING"), ("erin", "LEFT")]
            .map { #"{"user":"\#($0)","state":"MEMBER_STATE_\#($1)"}"# }.joined(separator: ",")
        node.view("remote", "INVITATION_RECEIVED", #","roster":{"callId":"c","members":[\#(members)]}"#)
        try await screen(shows: .ringing)
        system.userAnswers(id, coordinator)
        node.view("remote", "ACCEPTED")
        try await until("both titles") { system.descriptions.map(\.displayName) == ["alice +2", "alice"] }
    }

    @Test func thePushOfAGroupCountsTheOthersAlsoForTheMissedCall() async throws {
        await push(Push(FakeNode.payload.merging(["others": "2"]) { $1 }))
        try await node.respond(to: "/ringing", with: #"{"valid":false,"reason":"CALLER_CANCELED"}"#)
        try await until("a missed call") { !system.missed.isEmpty }
        #expect((system.descriptions + system.missed).map(\.displayName) == ["Dr. Zoë Müller +2", "Dr. Zoë Müller +2"])
    }

    @Test func thePushOfATransferNamesTheUserWhoWaits() async throws {
        await push(Push(FakeNode.payload.merging(["others": "1", "transferred": "pat"]) { $1 }))
        try await until("the title") { system.descriptions.map(\.displayName) == ["pat (Dr. Zoë Müller)"] }
    }

    @Test func anAnswerThatLosesAgainstACancelEndsTheCall() async throws {
        await push()
        system.userAnswers(id, coordinator)
        try await node.respond(to: "/ringing", with: #"{"valid":true}"#)
        try await node.welcome()
        node.view("remote", "CANCELED", #","reason":"REASON_CALLER_CANCELED""#)
        try await screen(shows: .ended(.unanswered))
    }

    @Test func aJoinedCallIsConnectedWithoutRingingIsHeldAndMovesAway() async throws {
        try await logIn()
        async let joining = client.join(FakeNode.id)
        let listed = #"{"invitationId":"\#(FakeNode.id)","side":"SIDE_CALLEE","legId":5,"peer":"alice"}"#
        let request = try await node.take("queryCalls")["requestId"] as? String ?? ""
        node.write(#"{"ongoingCalls":{"requestId":"\#(request)","calls":[\#(listed)]}}"#)
        let legID = try await node.take("leg")["legId"] as? Int ?? 0
        let leg = #""invitationId":"\#(FakeNode.id)","legId":\#(legID)"#
        #expect(client.calls.isEmpty)
        node.write(#"{"leg":{\#(leg),"joined":\#(listed)}}"#)
        let call = try await joining
        #expect(try await client.join(FakeNode.id) == call)
        try await screen(shows: .connected)
        #expect(system.descriptions.isEmpty, "it has not been reported as incoming")

        coordinator.hold(call.id, isHeld: true)
        #expect(try await node.take("leg")["hold"] as? Bool == true)
        call.hold(false)
        try await until("only the app's change") { system.holds == [false] }
        node.write(#"{"leg":{\#(leg),"end":{"reason":"CALL_END_REASON_HUNG_UP","by":"SIDE_CALLEE","moved":true}}}"#)
        try await screen(shows: .ended(.answeredElsewhere))
    }

    @Test func aStalePushIsReportedAndThenEnded() async throws {
        await push()
        #expect(system.states == [.ringing])
        try await node.respond(to: "/ringing", with: #"{"valid":false,"reason":"ANSWERED_ELSEWHERE"}"#)
        try await screen(shows: .ended(.answeredElsewhere))
        #expect(system.missed.isEmpty)
    }

    @Test func aPushWithoutANodeEndsWhenItsTimeIsOver() async throws {
        await push()
        node.advance(by: .seconds(30))
        try await screen(shows: .ended(.unanswered))
    }

    @Test func aRepeatedPushIsReportedAndTheCallRingsOn() async throws {
        await push()
        await push()
        #expect(system.states == [.ringing])
        #expect(client.calls.map(\.state) == [.ringing])
    }

    @Test func aPushForACallThatIsOverIsReportedAndEnded() async throws {
        try await logIn()
        node.view("remote", "CANCELED", #","reason":"REASON_REJECTED_ELSEWHERE""#)
        await push()
        #expect(system.states == [.ended(.declinedElsewhere)])
    }

    @Test func aPushAfterTheUserHasDeclinedDoesNotRingAgain() async throws {
        await push()
        system.userEnds(id, coordinator)
        await push()
        #expect(system.states == [.ended(.remoteEnded)])
    }

    @Test(arguments: [[:], ["kind": "test"], ["invitation": "nonsense", "caller": "alice"]])
    func aBrokenPushIsReportedAndEnded(_ payload: [String: String]) async {
        await push(Push(payload))
        #expect(system.states == [.ended(.failed)])
    }

    @Test func aPushWithoutAUserIsReportedAndUnregistersTheDevice() async throws {
        await system.push { CallCoordinator.reject(FakeNode.push, on: system, using: node, completion: $0) }
        #expect(system.states == [.ended(.failed)])
        try await node.respond(to: "/unregister", with: "")
    }

    @Test func anOfferAndItsPushAreOneCall() async throws {
        try await logIn()
        node.view("remote", "INVITATION_RECEIVED")
        try await screen(shows: .ringing)
        await push()
        #expect(system.calls == [id: .ringing])
    }

    @Test func aDeclineKeepsTheAppRunningUntilTheNodeHasIt() async throws {
        await push()
        let isDone = Locked(false)
        system.userEnds(id, coordinator) { isDone.withLock { $0 = true } }
        await Task.yield()
        #expect(!isDone.withLock { $0 })
        try await node.respond(to: "/decline", with: "{}")
        try await until("the completion") { isDone.withLock { $0 } }
        #expect(system.states == [.ended(nil)])
    }

    @Test func aHangUpWithoutAnAnswerOfTheNodeIsCompletedInTime() async throws {
        try await logIn()
        node.view("remote", "INVITATION_RECEIVED")
        try await screen(shows: .ringing)
        await withCheckedContinuation { continuation in
            system.userEnds(id, coordinator) { continuation.resume() }
            node.advance(by: .seconds(4))
        }
        #expect(client.calls.map(\.state) == [.ending])
    }

    @Test func aCallThatTheSystemRefusesIsSilentHereAndThenMissed() async throws {
        system.refusesCalls = true
        await push()
        coordinator.reset()
        try #require(client.calls.map(\.state) == [.ringing])
        try await node.respond(to: "/ringing", with: #"{"valid":false,"reason":"CALLER_CANCELED"}"#)
        try await until("the missed call") { system.missed.map(\.id) == [id] }
        #expect(system.descriptions.count == 1)
    }

    @Test func aSilentCallThatTheUserAcceptsInTheAppGetsTheScreen() async throws {
        system.refusesCalls = true
        try await logIn()
        await push()
        system.refusesCalls = false
        node.view("remote", "INVITATION_RECEIVED")
        client.calls.first?.accept()
        node.view("remote", "ACCEPTED")
        try await screen(shows: .connected)
    }

    @Test func anOutgoingCallThatTheSystemRefusesIsCanceled() async throws {
        system.refusesCalls = true
        try await logIn()
        let call = try client.call("alice")
        try await until("the cancel") { call.state == .ending }
    }

    @Test func aPushedCallAndItsOneMissedCallShowTheName() async throws {
        await push()
        let shown = try #require(system.descriptions.first)
        #expect(shown.peerName == "Dr. Zoë Müller" && shown.isVideo)
        #expect(shown.peerPicture?.absoluteString == "https://node.test/zoe.png")
        node.advance(by: .seconds(30))
        try await screen(shows: .ended(.unanswered))
        await push()
        #expect(system.missed == [shown])
    }

    @Test func theNameOfTheCalleeAppearsWhenItRings() async throws {
        try await logIn()
        _ = try client.call("alice", video: true)
        try await until("the video") { system.descriptions.map(\.isVideo) == [true] }
        let request = try await node.take("send")["requestId"] as? String ?? ""
        node.write(#"{"answer":{"requestId":"\#(request)","invitationId":"\#(FakeNode.id)"}}"#)
        node.view("local", "RECEIVED_BY_REMOTE", #","calleeName":"Dr. Zoë Müller""#)
        try await until("the name") { system.descriptions.last?.peerName == "Dr. Zoë Müller" }
    }

    @Test func aCallThatIsRefusedForAnotherCallIsMissed() async throws {
        try await logIn()
        node.view("remote", "INVITATION_RECEIVED")
        try await screen(shows: .ringing)
        node.view("remote", "INVITATION_RECEIVED", id: "13q2g10vbs2no0l5kf2r32d3uk")
        client.calls.last?.accept()
        node.view("remote", "REFUSED")
        try await until("the missed call") { system.missed.map(\.id) == [id] }
        #expect(system.calls[id] == .ended(.unanswered))
    }

    @Test func anUnsentAcceptThatAnotherCallReplacesIsDeclinedAsBusy() async throws {
        let first = try client.expect(FakeNode.push)
        first.accept()
        let second = Push(["invitation": "13q2g10vbs2no0l5kf2r32d3uk", "caller": "carol", "interrupts": "true"])
        try client.expect(second).accept()
        try await node.respond(to: "/decline", with: "{}")
        #expect(first.outcome?.reason == .calleeBusy)
    }

    @Test func aPushThatIsDeclinedWhileItsSocketOpensDoesNotLogIn() async throws {
        await push()
        try await node.respond(to: "/ringing", with: #"{"valid":true}"#)
        system.userEnds(id, coordinator)
        try await node.open()
        #expect(node.sent.isEmpty && client.connection == .disconnected)
    }

    @Test func anAcceptInTheAppReachesTheSystem() async throws {
        try await logIn()
        node.view("remote", "INVITATION_RECEIVED")
        try await screen(shows: .ringing)
        client.calls.first?.accept()
        node.view("remote", "ACCEPTED")
        try await screen(shows: .connected)
    }

    @Test func anOutgoingCallIsReportedAndKeepsItsConnectionInTheBackground() async throws {
        try await logIn()
        let call = try client.call("alice")
        try await screen(shows: .dialing)
        client.suspend()
        let request = try await node.take("send")["requestId"] as? String ?? ""
        node.write(#"{"answer":{"requestId":"\#(request)","invitationId":"\#(FakeNode.id)"}}"#)
        node.view("local", "RECEIVED_BY_REMOTE", #","confirmDevice":"tablet""#)
        node.view("local", "ACCEPTED_BY_REMOTE", #","verdict":true,"settled":true"#)
        try await screen(shows: .connected)
        #expect(system.calls[call.id] == .connected)
        #expect(client.connection == .connected)

        let leg = try await node.take("leg")["legId"] as? NSNumber ?? 0
        let end = #""settled":true,"end":{"reason":"CALL_END_REASON_HUNG_UP","by":"SIDE_CALLEE"}"#
        node.write(#"{"leg":{"invitationId":"\#(FakeNode.id)","legId":\#(leg),\#(end)}}"#)
        try await screen(shows: .ended(.remoteEnded))
        #expect(client.connection == .suspended)
    }

    @Test func aResetOfTheSystemHangsUp() async throws {
        await push()
        coordinator.reset()
        #expect(client.calls.map(\.state) == [.ending])
    }
}
