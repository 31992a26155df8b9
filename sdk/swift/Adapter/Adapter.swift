import Foundation
import Ringfleet

/// The adapter through which the conformance suite drives this SDK (sdk/conformance/README.md).
@main
enum Adapter {
    @Loop private static var devices: [String: Device] = [:]

    static func main() throws {
        Loop.takeOverAllTasks()
        emit("ready")
        var script: Script?
        while let line = readLine() {
            let command = try Command(line: line)
            if command["do"] == "reset" { script.takeValue()?.stop() }
            if command["do"] == "reset" || command.flag("scripted") { script = script ?? Script() }
            if script?.handle(command) == true {
                emit("result", ["n": command.number("n")])
            } else {
                Task { @Loop [script] in await run(command, script: script) }
            }
            // Draining also keeps the order in which commands reach the SDK.
            Loop.drain()
            if script != nil { emit("idle", ["n": command.number("n")]) }
        }
    }

    @Loop
    private static func run(_ command: Command, script: Script?) async {
        var result: Fields = ["n": command.number("n")]
        do {
            result += try await handle(command, script: script)
        } catch let error as RingfleetError {
            result["error"] = ["code": error.code.rawValue, "message": error.message, "cause": error.cause ?? ""]
        } catch {
            result["error"] = ["code": "ADAPTER", "message": "\(error)"]
        }
        emit("result", result)
    }

    @Loop
    private static func handle(_ command: Command, script: Script?) async throws -> Fields {
        switch command["do"] {
        case "reset":
            for device in devices.values { device.stop() }
            devices = [:]
        case "create":
            devices[command["client"]] = try Device(command, script: script)
        default:
            guard let device = devices[command["client"]] else { throw AdapterError(description: "unknown client") }
            return try await device.handle(command)
        }
        return [:]
    }
}
