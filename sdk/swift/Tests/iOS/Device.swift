import AVFoundation
import CallKit
import PushKit
import Ringfleet
import RingfleetCallKit
import RingfleetWebRTC
import Testing
import UIKit
import WebRTC

/// The fakes of the frameworks have global state, so the suites in this one run one test at a time.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct DeviceTests {}

/// A phone that iOS has started in the background, with a node that the test plays.
@MainActor
struct Device {
    let node = FakeNode()
    let audio = AVAudioSession()
    let engine = WebRTCEngine()
    let client: Client
    let phone: CallKitPhone
    let screen: CXProvider
    let registry: PKPushRegistry
    let id: UUID

    var shown: CXProvider.ShownCall? { screen.calls.values.first }
    var sendsAudio: Bool { Backend.connections.last?.sendsAudio ?? false }
    var cameras: [String] { Array(RTCCameraVideoCapturer.running.values) }

    /// Runs a test, and then ends the calls that it has left.
    static func run(isSignedIn: Bool = true, _ test: @MainActor (Device) async throws -> Void) async throws {
        let device = try Device(isSignedIn: isSignedIn)
        do { try await test(device) } catch { Issue.record(error) }
        device.screen.reset()
        try await until("the end of all capture") { device.cameras.isEmpty && !device.sendsAudio }
    }

    static func openApp() {
        NotificationCenter.default.post(name: UIApplication.didBecomeActiveNotification, object: nil)
    }

    private init(isSignedIn: Bool) throws {
        AVAudioSession.shared = audio
        client = try Client(node.configuration)
        var options = CallKitPhone.Options(pushApp: "ios-voip", sandbox: true)
        options.transport = node
        phone = CallKitPhone(client: isSignedIn ? client : nil, media: engine, options: options)
        screen = try #require(CXProvider.latest)
        registry = try #require(PKPushRegistry.latest)
        id = try #require(FakeNode.push.callUUID)
    }

    func welcome() async throws {
        try await node.welcome(#","maxAbsenceMs":1800000,"pushApps":[{"name":"ios-voip"}]"#)
    }

    func push() async {
        let before = screen.incomingReports
        await withCheckedContinuation { continuation in
            registry.deliver(FakeNode.payload) { continuation.resume() }
            #expect(screen.incomingReports == before + 1, "iOS ends an app that reports no call for a push")
        }
    }

    /// A push announces a video call, and the client connects.
    func ring() async throws -> Call {
        await push()
        try await node.respond(to: "/ringing", with: #"{"valid":true}"#)
        try await welcome()
        node.view("remote", "INVITATION_RECEIVED", #","video":true,"callerName":"Dr. Zoë Müller""#)
        try await until("the media") { engine[id] != nil }
        return try #require(phone[id])
    }

    func answer() async throws {
        screen.perform(CXAnswerCallAction(call: id))
        try await confirm()
    }

    func confirm() async throws {
        try await node.take("accept")
        #expect(!sendsAudio)
        node.view("remote", "ACCEPTED")
        try await until("audio") { shown?.state == .connected && sendsAudio }
    }
}
