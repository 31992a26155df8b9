import AVFoundation
import CallKit
import Foundation
import PushKit
import Ringfleet
import RingfleetCallKit
import RingfleetWebRTC
import Testing
import UIKit
import UserNotifications
import WebRTC

extension DeviceTests {
    /// Plays sdk/conformance/screens.txt against a real node.
    @MainActor
    struct ScreenScenarios {
        @Test(arguments: try Scenario.forIOS()) func play(_ scenario: Scenario) async throws {
            let world = try await World()
            for step in scenario.steps {
                do {
                    try await world.play(step)
                } catch {
                    Issue.record("\(step): \(error)")
                    break
                }
            }
            try await world.end()
        }
    }
}

struct Scenario: CustomTestStringConvertible {
    let testDescription: String
    var steps: [String] = []

    static func forIOS() throws -> [Scenario] {
        let file = URL(fileURLWithPath: "../../../conformance/screens.txt", relativeTo: URL(fileURLWithPath: #filePath))
        var scenarios: [Scenario] = []
        for line in try String(contentsOf: file, encoding: .utf8).split(whereSeparator: \.isNewline) {
            if line.hasPrefix("scenario") {
                scenarios.append(Scenario(testDescription: String(line)))
            } else if !line.hasPrefix("#") {
                scenarios[scenarios.count - 1].steps.append(String(line))
            }
        }
        return scenarios.filter { !$0.testDescription.hasPrefix("scenario on android:") }
    }
}

/// An iPhone, and Ann's plain client.
@MainActor
private final class World {
    /// The objects of the app's running process.
    private struct Process {
        let client: Client
        let engine: WebRTCEngine
        let phone: CallKitPhone
        let screen: CXProvider
    }

    private let url: URL
    private let user = TestNode.newUser("ben")
    private let tap = Tap()
    private let ann: Client
    private var annsCall: Call?
    private var process: Process?
    private var delaysAudio = false
    private var isOpen = false
    private var isPushed = false
    private var isSuspended = false

    private var app: Process { get throws { try #require(process) } }
    private var call: Call { get throws { try #require(annsCall) } }
    private var shown: CXProvider.ShownCall? { process?.screen.calls.values.first }
    private var ownCall: Call? { process?.client.calls.first }

    init() async throws {
        url = try await TestNode.url()
        ann = try Client(url: url, user: TestNode.newUser("ann"))
        try await ann.login()
        UNUserNotificationCenter.shown = []
    }

    func end() async throws {
        annsCall?.hangUp()
        process?.screen.reset()
        await process?.client.logout()
        await ann.logout()
        try await until("the end of all capture") { RTCCameraVideoCapturer.running.isEmpty }
    }

    func play(_ step: String) async throws {
        if step.wholeMatch(of: /\d+ seconds pass/) != nil { return try await letTimePass() }
        if try await act(step) { return }
        let holds = try condition(step)
        try await until("it", holds)
    }

    /// Returns false if the step is no action.
    private func act(_ step: String) async throws -> Bool {
        switch step {
        case "the app is killed": process = nil
        case "the user opens the app": try open()
        case "the push arrives": try await push()
        case "the next connection fails": tap.state.withLock { $0.failsNextConnection = true }
        case "the system delays the audio": delaysAudio = true
        case "the system activates the audio": try app.screen.delaysAudio = false
        case "the system holds the call":
            CXCallObserver.latest?.beginCellularCall()
            try await press { CXSetHeldCallAction(call: $0, onHold: true) }
        case "the system resumes the call": CXCallObserver.latest?.endCellularCall()
        case "ann calls", "ann calls with video":
            if isOpen { try await play("the app is online") }
            annsCall = try ann.call(user, video: step.hasSuffix("video"))
        case "ann hangs up": try call.hangUp()
        case "the user answers": try await press(CXAnswerCallAction.init)
        case "the user declines", "the user hangs up": try await press(CXEndCallAction.init)
        case "the user turns the camera off": try app.engine[#require(ownCall).id]?.isCameraOn = false
        case "the user signs out and opens the app at once": try await signOutAndOpen()
        case "the microphone is off", "the microphone is on":
            try await until("the call") { ownCall?.state == .active && shown?.state == .connected }
            #expect(RTCAudioSession.sharedInstance().isAudioEnabled == step.hasSuffix("on"))
        default: return false
        }
        return true
    }

    private func condition(_ step: String) throws -> () -> Bool {
        switch step {
        case "the phone rings": { [self] in shown?.state == .ringing && annsCall?.state == .ringing }
        case "both talk": bothTalk
        // Only CallKit keeps the app awake for long.
        case "the screen is empty", "the app may sleep": { self.shown == nil }
        case "the phone shows one missed call": { UNUserNotificationCenter.shown.count == 1 }
        case "ann is declined": { [call = try call] in if case .refused? = call.outcome { true } else { false } }
        case "ann's call has ended": { [call = try call] in call.state == .ended }
        case "ann is on hold": { [call = try call] in call.isPeerHeld }
        case "ann sees that the camera is off": { [call = try call] in call.members.first?.isCameraOff == true }
        case "the display stays on": { UIApplication.shared.isIdleTimerDisabled }
        case "the display may sleep": { !UIApplication.shared.isIdleTimerDisabled }
        case "the app is online": { [app = try app] in app.client.connection == .connected }
        case "the app is offline": { [app = try app] in app.client.connection == .disconnected }
        default: throw TestFailure(description: "the step is unknown")
        }
    }

    private func bothTalk() -> Bool {
        guard let annsCall, let ownCall, !isSuspended else { return false }
        let areActive = [annsCall, ownCall].allSatisfy { $0.state == .active && !$0.isHeld && !$0.isPeerHeld }
        return areActive && RTCAudioSession.sharedInstance().isAudioEnabled
    }

    /// iOS runs the App's initializer for a push, too, but then creates no scene.
    private func launch() throws {
        if process != nil { return }
        AVAudioSession.shared = AVAudioSession()
        var configuration = Client.Configuration(urls: [url])
        configuration.user = user
        configuration.transport = tap
        let client = try Client(configuration)
        let engine = WebRTCEngine()
        let phone = CallKitPhone(client: client, media: engine, options: .init(pushApp: "ios-voip"))
        let screen = try #require(CXProvider.latest)
        screen.delaysAudio = delaysAudio
        process = Process(client: client, engine: engine, phone: phone, screen: screen)
    }

    private func open() throws {
        try launch()
        isOpen = true
        Device.openApp()
    }

    /// The app has the time to connect. iOS suspends it in the background unless CallKit has a call.
    private func letTimePass() async throws {
        try await until("the connection") { annsCall?.state != .sending }
        if isOpen || shown != nil { return }
        isSuspended = true
        tap.cut()
    }

    private func push() async throws {
        if isPushed { return }
        isPushed = true
        let id: String = try await eventually("the invitation") { annsCall?.invitationID }
        try launch()
        PKPushRegistry.latest?.deliver(["kind": "ring", "invitation": id, "caller": ann.user ?? "", "callee": user]) {}
        #expect(try app.screen.incomingReports == 1, "iOS ends an app that reports no call for a push")
    }

    private func press(_ action: (UUID) -> CXCallAction) async throws {
        let id = try await eventually("a call on the screen") { process?.screen.calls.keys.first }
        try app.screen.perform(action(id))
    }

    private func signOutAndOpen() async throws {
        let phone = try app.phone
        tap.hold("logout")
        let signOut = Task { await phone.signOut() }
        try await until("the logout") { tap.hasSent("logout") }
        NotificationCenter.default.post(name: UIApplication.didEnterBackgroundNotification, object: nil)
        try open()
        await Task.yield()
        tap.release()
        await signOut.value
    }
}
