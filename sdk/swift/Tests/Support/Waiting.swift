import Foundation
import Testing

struct TestFailure: Error, CustomStringConvertible {
    let description: String
}

/// Polls until there is a value. The deadline is generous, because only a failing test reaches it.
@MainActor
func eventually<Value>(_ what: @autoclosure () -> String, _ value: () -> Value?) async throws -> Value {
    let deadline = ContinuousClock.now + .seconds(60)
    while ContinuousClock.now < deadline {
        if let value = value() { return value }
        try await Task.sleep(for: .milliseconds(10))
    }
    throw TestFailure(description: "waited in vain for \(what())")
}

@MainActor
func until(_ what: @autoclosure () -> String, _ condition: () -> Bool) async throws {
    _ = try await eventually(what()) { condition() ? true : nil }
}

extension AsyncStream {
    func first() async throws -> Element {
        for await element in self { return element }
        throw TestFailure(description: "the stream has finished")
    }
}
