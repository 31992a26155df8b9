import AVFoundation
import CallKit
import Foundation
import Ringfleet
import RingfleetCallKit
import RingfleetWebRTC
import Testing
import WebRTC

extension DeviceTests {
    /// Alice and bob have a video call on a real node.
    @MainActor
    struct InputTests {
        private let url: URL
        private let alice: Client
        private let bob: Client
        private let atAlice: Call
        private let atBob: Call
        private let media: CallMedia

        private static func logIn(_ user: String?, at url: URL) async throws -> Client {
            var configuration = Client.Configuration(urls: [url])
            configuration.user = user
            configuration.joinable = true
            let client = try Client(configuration)
            try await client.login()
            return client
        }

        init() async throws {
            AVAudioSession.shared = AVAudioSession()
            url = try await TestNode.url()
            alice = try await Self.logIn(TestNode.newUser("alice"), at: url)
            bob = try await Self.logIn(TestNode.newUser("bob"), at: url)
            atAlice = try alice.call(bob.user ?? "", video: true)
            atBob = try await bob.incomingCalls.first()
            media = CallMedia(atAlice)
            CallMedia(atBob)
            atBob.accept()
            try await see(true)
        }

        private func see(_ isVisible: Bool, line: Int = #line) async throws {
            try await until("the video in line \(line)") { (media.remoteVideo != nil) == isVisible }
        }

        private func logOut() async throws {
            for client in [alice, bob] { await client.logout() }
            try await until("the cameras to stop") { RTCCameraVideoCapturer.running.isEmpty }
        }

        @Test func aCameraThatIsOffOrStoppedIsHiddenAndAScreenStays() async throws {
            for isOff in [true, false] {
                atBob.setCameraOff(isOff)
                try await see(!isOff)
            }
            for isInterrupted in [true, false] {
                AVCaptureSession.areInterrupted = isInterrupted
                try await see(!isInterrupted)
            }
            atBob.setCameraOff(true)
            for screen in ["another", "stream"] {
                try atBob.send(#"{"webrtc":"devices","screen":"\#(screen)"}"#)
                try await see(screen == "stream")
            }
            try await logOut()
        }

        @Test func theOtherSideLearnsOfThePermission() async throws {
            let steps: KeyValuePairs<AVAuthorizationStatus, Call.MicrophoneState> = [
                .notDetermined: .waiting, .denied: .blocked, .authorized: .ok,
            ]
            for (permission, state) in steps {
                AVCaptureDevice.permission = permission
                Device.openApp()
                try await until("\(state)") { atAlice.members[0].microphone == state }
                try await see(state == .ok)
            }
            try await logOut()
        }

        @Test func aJoinedCallStaysMutedAndHeldWithoutTheCamera() async throws {
            atBob.mute(true)
            atBob.hold(true)
            try await until("the hold") { atAlice.isPeerHeld }
            let second = try await Self.logIn(bob.user, at: url)
            let engine = WebRTCEngine()
            let phone = CallKitPhone(client: second, media: engine)
            let screen = try #require(CXProvider.latest)
            let call = try await second.join(atAlice.invitationID ?? "")
            try await until("the call screen") { screen.calls.values.contains { $0.isMuted && $0.isHeld } }
            try await until("the report") { atAlice.members[0].isCameraOff }
            let joined = try await eventually("the media") { engine[call.id] }
            #expect(joined.isMuted && !joined.isCameraOn)
            try await logOut()
            try await until("an end that is no hang-up") { screen.endReasons == [.failed] }
            await phone.signOut()
        }
    }
}
