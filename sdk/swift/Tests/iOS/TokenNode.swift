import Foundation

/// A real node that requires tokens, like every node that a real device can reach. The tokens expire in the year 2100.
enum TokenNode {
    private static let header = "eyJhbGciOiJIUzI1NiJ9."
    static let alice =
        header + "eyJzdWIiOiJhbGljZSIsImF1ZCI6InJpbmdmbGVldCIsImV4cCI6NDEwMjQ0NDgwMH0."
        + "t8pHlsfzeLs3WSuWeR_DoUdrtbFhV6QzzXyew77RJrA"
    static let bob =
        header + "eyJzdWIiOiJib2IiLCJhdWQiOiJyaW5nZmxlZXQiLCJleHAiOjQxMDI0NDQ4MDB9."
        + "XVwUuHpShX6HGNc9gu34BNzBmrRBNhhwN9cz1s6x4pg"

    static func url() async throws -> URL {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("ringfleet-\(UUID()).secret")
        try Data("a-secret-that-only-the-swift-tests-use".utf8).write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        return try await TestNode.url("--auth=jwt", "--token-secret-file=\(file.path)", "--ice-servers=stun:node.test")
    }
}
