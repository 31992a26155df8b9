import Foundation
import Ringfleet

/// A line of the runner (sdk/conformance/README.md). An absent field is zero or empty.
struct Command: Sendable {
    private let fields: Unchecked<[String: Any]>

    init(line: String) throws {
        fields = Unchecked(try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any] ?? [:])
    }

    subscript(name: String) -> String { fields.value[name] as? String ?? "" }

    func number(_ name: String) -> Int { (fields.value[name] as? NSNumber)?.intValue ?? 0 }

    func flag(_ name: String) -> Bool { fields.value[name] as? Bool ?? false }

    func list(_ name: String) -> [String] { fields.value[name] as? [String] ?? [] }

    func object(_ name: String) -> [String: Any] { fields.value[name] as? [String: Any] ?? [:] }

    func time(_ name: String) -> Duration? { number(name) == 0 ? nil : .milliseconds(number(name)) }
}

typealias Fields = [String: (any Sendable)?]

private let output = Locked(FileHandle.standardOutput)

func emit(_ event: String, _ fields: Fields = [:]) {
    var object: [String: Any] = ["event": event]
    for case (let name, let value?) in fields { object[name] = value }
    guard let line = try? JSONSerialization.data(withJSONObject: object) else { fatalError("cannot encode \(object)") }
    output.withLock { $0.write(line + [0x0A]) }
}

struct AdapterError: Error, CustomStringConvertible {
    let description: String
}

extension Duration {
    var milliseconds: Int { Int((self / .milliseconds(1)).rounded()) }
}

extension Outcome {
    var fields: Fields {
        var fields: Fields = ["response": response, "reason": reason?.rawValue]
        switch self {
        case .accepted: fields["outcome"] = "accepted"
        case .refused: fields["outcome"] = "refused"
        case .canceled: fields["outcome"] = "canceled"
        case .failed(let error, _): fields += ["outcome": "failed", "code": error.code.rawValue]
        }
        return fields
    }
}

extension Fields {
    static func + (left: Fields, right: Fields) -> Fields {
        left.merging(right) { $1 }
    }

    static func += (left: inout Fields, right: Fields) {
        left = left + right
    }
}

/// A value that has the other user's name and picture.
protocol Named {
    var peerName: String? { get }
    var peerPicture: URL? { get }
    var isVideo: Bool { get }
}

extension Named {
    var looks: Fields {
        ["peerName": peerName ?? "", "peerPicture": peerPicture?.absoluteString ?? "", "video": isVideo]
    }
}

extension Call.Status: Named {}

extension Invitation.Status: Named {}

extension MissedCall: Named {
    var fields: Fields {
        let group: Fields = ["members": members.map(\.fields)]
        return looks + group + ["id": id, "caller": peer, "reason": reason?.rawValue ?? "", "seen": isSeen]
    }
}

extension OngoingCall: Named {
    var fields: Fields {
        looks + ["id": id, "groupId": groupID ?? "", "open": isOpen, "talkMs": talkTime.milliseconds]
    }
}

extension Call.Member {
    var fields: Fields {
        let inputs: Fields = ["muted": isMuted, "cameraOff": isCameraOff, "microphone": microphone.rawValue]
        let flags: Fields = [
            "held": isHeld, "cancelable": isCancelable, "microphoneSilence": microphoneSilence?.rawValue,
        ]
        return inputs + flags + ["user": user, "name": name ?? "", "state": state.rawValue]
    }
}

extension PastCall: Named {
    var fields: Fields {
        looks + ["id": id, "missed": isMissed, "talkMs": talkTime.milliseconds, "members": members.map(\.fields)]
    }
}
