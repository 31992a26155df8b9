import AVFoundation
import CallKit
import Ringfleet
import RingfleetWebRTC
import SwiftUI
import Testing
import WebRTC

@testable import Example

extension SwiftUI.View {
    fileprivate func all<Control>(_ kind: Control.Type) -> [Control] { descendants.compactMap { $0 as? Control } }

    fileprivate func press(_ title: String) async throws {
        try await eventually("the button \(title)") { all(Button.self).first { $0.title == title } }.action()
    }

    fileprivate func fill(_ title: String, with text: String) {
        all(TextField.self).first { $0.title.hasPrefix(title) }?.text.wrappedValue = text
    }

    fileprivate func shows(_ text: String) async throws {
        try await until("\(text) in \(all(Text.self))") { all(Text.self).contains { $0.content == text } }
    }
}

extension DeviceTests {
    @MainActor
    struct ExampleTests {
        @Test func theExampleSignsInAndTalks() async throws {
            let url = try await TokenNode.url()
            let bob = try Client(url: url, token: { TokenNode.bob })
            let incoming = bob.incomingCalls
            try await bob.login()

            let audio = AVAudioSession()
            AVAudioSession.shared = audio
            Account.saved = nil
            let view = try #require(PhoneApp().body as? WindowGroup<AnyView>).content
            Device.openApp()
            view.fill("Node", with: url.absoluteString)
            view.fill("Token", with: TokenNode.alice + "\n")
            try await view.press("Sign in")
            try await view.shows("connected")
            #expect(Account.saved?.address == url.absoluteString)

            view.fill("User", with: "bob")
            try await view.press("Call")
            let call = try await incoming.first()
            try await until("the ringback") { audio.player?.numberOfLoops == -1 }
            let connection = try #require(Backend.connections.last)
            let own = IceServer(urls: ["stun:own.test"])
            let media = CallMedia(call, ice: IceConfiguration(servers: [own]))
            call.accept()
            try await view.shows("bob: connected")
            #expect(audio.player == nil && audio.output == .builtInReceiver && connection.sendsAudio)
            let servers = Backend.connections.suffix(2).map { $0.commands.flatMap { $0.servers ?? [] }.flatMap(\.urls) }
            #expect(servers == [["stun:node.test"], own.urls])

            try await view.press("Camera on")
            media.isCameraOn = true
            try await until("video on both sides") { media.remoteVideo != nil && view.all(VideoView.self).count == 2 }
            try await view.press("Switch camera")
            media.isCameraOn = false
            try await until("one camera") { Array(RTCCameraVideoCapturer.running.values) == ["back 1280 30"] }
            try await view.press("Speaker on")
            #expect(audio.output == .builtInSpeaker)
            try await view.press("Mute")
            #expect(!connection.sendsAudio)
            try await until("alice's mute") { call.members[0].isMuted }
            try await view.press("Unmute")
            call.mute(true)
            try await view.shows("bob is muted")
            audio.isInputAvailable = false
            try await view.shows("Nobody hears you")
            audio.isInputAvailable = true
            call.hold(true)
            try await until("bob's hold") { !connection.sendsAudio }
            try await view.press("Hold")
            try await until("alice's hold") { call.isPeerHeld }

            try await view.press("Hang up")
            #expect(await call.ended.by == .peer)
            try await until("the end") { connection.isClosed && CXProvider.latest?.calls.isEmpty == true }
            try await view.press("Sign out")
            try await view.shows("disconnected")
            await bob.logout()
        }
    }
}
