// TestPhone URL USER: the phone of the media test (sdk/js/test/media/swift.ts). It runs RingfleetCallKit and
// RingfleetWebRTC on the fakes. Lines of JSON belong to the fake of WebRTC, and the other lines to the test.

import Foundation
import Ringfleet
import RingfleetCallKit
import RingfleetWebRTC
import UIKit
import WebRTC

func say(_ line: String) {
    FileHandle.standardOutput.write(Data((line + "\n").utf8))
}

Backend.send = { line in
    if let json = try? JSONEncoder().encode(line) { say(String(decoding: json, as: UTF8.self)) }
}

let arguments = ProcessInfo.processInfo.arguments
var configuration = Client.Configuration(urls: [URL(string: arguments[1])].compactMap { $0 })
configuration.user = arguments[2]
configuration.joinable = true
let client = try Client(configuration)
let engine = WebRTCEngine { call in
    if call.direction == .incoming { call.accept() }
    Task {
        _ = await call.ended
        say("ended")
    }
    return CallMedia(call) { say("the negotiation has failed: \($0)") }
}
let phone = CallKitPhone(client: client, media: engine)
let changes = client.connectionChanges
NotificationCenter.default.post(name: UIApplication.didBecomeActiveNotification, object: nil)
for await change in changes where change.state == .connected { break }
say("ready")

let input = AsyncStream<String> { lines in
    Thread.detachNewThread {
        while let line = readLine() { lines.yield(line) }
        lines.finish()
    }
}
for await line in input {
    switch line {
    case "hold", "resume": client.calls.last?.hold(line == "hold")
    case "hangup": client.calls.last?.hangUp()
    case _ where line.hasPrefix("call "): _ = try client.call(String(line.dropFirst("call ".count)))
    default: Backend.receive(try JSONDecoder().decode(Line.self, from: Data(line.utf8)))
    }
}
await phone.signOut()
