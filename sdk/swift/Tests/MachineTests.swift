import Foundation
import Testing

@testable import Ringfleet

/// Replays every step of the Go machines (sdk/conformance/machines.md).
struct MachineTests {
    private struct Vectors: Decodable {
        let local: Side
        let remote: Side
        let ends: [String: String]
    }

    private struct Side: Decodable {
        let inputs: [Input]
        let outputs: [Output]
        let states: [State]
    }

    private struct Input: Decodable {
        let `do`: String
        let error: String?
        let view: View?
    }

    private struct Output: Decodable, Equatable {
        let event: String?
        let request: String?
        let error: String?
        let word: Report?
    }

    private struct State: Decodable {
        let state: Scalar
        let code: String?
        let reason: String?
        let response: String?
        let settled: Bool?
        let word: Report?
        let report: Report?
        let resumed: Request.Resumed?
        let steps: [[Int]]
    }

    private let vectors: Vectors

    init() throws {
        let file = URL(fileURLWithPath: "../../conformance/machines.json", relativeTo: URL(fileURLWithPath: #filePath))
        vectors = try JSONDecoder().decode(Vectors.self, from: Data(contentsOf: file))
    }

    @Test(arguments: [Direction.outgoing, .incoming])
    func aMachineTakesEveryStepAsInGo(_ direction: Direction) throws {
        let side = direction == .outgoing ? vectors.local : vectors.remote
        var machines = [0: Machine(direction: direction)]
        for (index, state) in side.states.enumerated() {
            let machine = try #require(machines[index], "no earlier step leads to state \(index)")
            try compare(machine, with: state, "state \(index)")
            for (input, step) in zip(side.inputs, state.steps) {
                var next = machine
                let output = try apply(input, to: &next)
                try #require(output == side.outputs[step[1]], "state \(index), \(input)")
                try #require(next == machines[step[0], default: next], "state \(index), \(input)")
                machines[step[0]] = next
            }
        }
        #expect(machines.count > 20)
    }

    @Test func endingsHaveTheirNames() throws {
        for (code, name) in vectors.ends {
            #expect(RingfleetError.Code(ending: try #require(Int(code))).rawValue == name)
        }
        #expect(RingfleetError.Code(ending: 4999).rawValue == "4999")
    }

    private func compare(_ machine: Machine, with state: State, _ name: Comment) throws {
        var accepting = machine
        accepting.response = "yes"
        try #require(machine.phase == Phase(wire: state.state, machine.direction), name)
        try #require(machine.code?.rawValue == state.code, name)
        try #require(machine.reason?.rawValue == state.reason, name)
        try #require(machine.response.nonEmpty == state.response, name)
        try #require(machine.isSettled.ifSet == state.settled, name)
        try #require(machine.report == state.word, name)
        try #require(accepting.fullReport(remainingMs: 5000) == state.report, name)
        if let resumed = state.resumed { try #require(machine.resumed(remainingMs: 5000) == resumed, name) }
    }

    private func apply(_ input: Input, to machine: inout Machine) throws -> Output {
        let output: Machine.Output
        switch input.do {
        case "send": output = machine.send()
        case "cancel": output = machine.cancel()
        case "accept", "refuse": output = machine.reply(accept: input.do == "accept")
        case "forget": output = machine.forget()
        case "notLoggedIn": output = machine.phase == .idle ? machine.fail(.notLoggedIn) : .init()
        case "withdraw": output = machine.id.isEmpty ? machine.withdraw(.callerCanceled) : .init()
        case "rejected": output = machine.rejected(.init(rawValue: input.error ?? ""))
        default:
            let update = input.view.flatMap { Update($0, machine.direction) }
            output = machine.apply(try #require(update, "unknown input \(input)"))
        }
        let events: [Phase: String] = [
            .ringing: machine.direction == .outgoing ? "ReceivedByPeer" : "Received", .accepted: "Accepted",
            .refused: "Refused", .canceled: "Canceled", .failed: "Failure",
        ]
        return Output(
            event: output.isEvent ? events[machine.phase] : nil, request: output.request?.rawValue,
            error: output.error?.rawValue, word: output.report)
    }
}
