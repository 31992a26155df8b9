import AVFoundation
import CallKit
import Network
import Ringfleet
import RingfleetCallKit
import Testing
import UIKit
import UserNotifications

extension DeviceTests {
    @MainActor
    struct CallKitPhoneTests {
        @Test func aPushedVideoCallIsAnsweredAndEndedOnTheCallScreen() async throws {
            try await Device.run { device in
                let call = try await device.ring()
                let update = try #require(device.shown?.update)
                #expect(update.localizedCallerName == "Dr. Zoë Müller" && update.hasVideo && !update.supportsDTMF)
                device.engine[call.id]?.usesFrontCamera = true  // This would start the camera at once.
                #expect(device.cameras.isEmpty && !device.sendsAudio)
                try await device.answer()
                try await until("the camera") { device.cameras == ["front 1280 30"] }
                #expect(device.audio.output == .builtInSpeaker && device.phone.isSpeakerOn)

                device.screen.perform(CXEndCallAction(call: call.id))
                try await until("the end of the capture") { device.cameras.isEmpty && !device.sendsAudio }
                #expect(call.state == .ending)
                device.node.advance(by: .seconds(1))
                try await until("the end") { device.shown == nil && !device.phone.isSpeakerOn }
                try await until("the release of the media") { device.engine[call.id] == nil }
            }
        }

        @Test func muteAndHoldWorkFromBothScreens() async throws {
            try await Device.run { device in
                let call = try await device.ring()
                try await device.answer()
                device.screen.perform(CXSetMutedCallAction(call: call.id, muted: true))
                #expect(!device.sendsAudio && device.phone.mutedCalls == [call.id])
                device.screen.perform(CXSetHeldCallAction(call: call.id, onHold: true))
                try await until("the hold") { call.isHeld && device.cameras.isEmpty && !device.audio.isActive }
                call.hold(false)
                try await until("the resume") { device.audio.isActive && !device.cameras.isEmpty }
                #expect(!device.sendsAudio && device.audio.output == .builtInSpeaker)
                device.phone.setMuted(false, for: call.id)
                try await until("the unmute") { device.sendsAudio && device.shown?.isMuted == false }
                call.mute(true)
                device.screen.perform(CXSetMutedCallAction(call: call.id, muted: false))  // It repeats the old state.
                try await until("the mute") { !device.sendsAudio && device.shown?.isMuted == true }
                device.screen.perform(CXSetMutedCallAction(call: call.id, muted: false))
                #expect(!call.isMuted && device.sendsAudio)
            }
        }

        @Test func aCallHasAudioAfterCallKitHasLostTheAudioSession() async throws {
            try await Device.run { device in
                device.screen.knowsAudioSession = false
                let call = try await device.ring()
                try await device.answer()
                device.screen.perform(CXSetHeldCallAction(call: call.id, onHold: true))
                try await until("the hold") { !device.audio.isActive }
                device.screen.knowsAudioSession = false
                call.hold(false)
                try await until("the resume") { device.sendsAudio }
            }
        }

        @Test func theSpeakerYieldsToAHeadsetAndSurvivesANewCategory() async throws {
            try await Device.run { device in
                device.audio.hasHeadset = true
                _ = try await device.ring()
                try await device.answer()
                #expect(device.audio.output == .headphones)
                device.phone.setSpeaker(true)
                try device.audio.setCategory(.playAndRecord, mode: .voiceChat, options: .allowBluetooth)
                try await until("the speaker") { device.audio.output == .builtInSpeaker && device.phone.isSpeakerOn }
                device.audio.hasHeadset = false
                try await until("the new route") { !device.phone.isSpeakerOn }
            }
        }

        @Test func anAnswerThatTimesOutEndsTheCall() async throws {
            try await Device.run { device in
                let call = try await device.ring()
                let action = CXAnswerCallAction(call: call.id)
                device.screen.perform(action)
                device.screen.timeOut(action)
                device.node.view("remote", "ACCEPTED")
                device.node.advance(by: .seconds(1))
                try await until("the end") { device.engine[call.id] == nil }
                #expect(device.screen.endReasons == [.failed] && !action.isComplete)
            }
        }

        @Test func aSilentCallThatIsAcceptedInTheAppIsConnected() async throws {
            try await Device.run { device in
                device.screen.refusesCalls = true
                let call = try await device.ring()
                device.screen.refusesCalls = false
                call.accept()
                try await device.confirm()
            }
        }

        @Test func anAudioCallThatTakesARingingVideoCallHasNoCamera() async throws {
            try await Device.run { device in
                let call = try await device.ring()
                #expect(try device.client.call("alice") == call)
                try await device.confirm()
                #expect(device.cameras.isEmpty)
            }
        }

        @Test func aDeclineAsksForTimeInTheBackground() async throws {
            try await Device.run { device in
                await device.push()
                let before = UIApplication.shared.backgroundTasks
                device.screen.perform(CXEndCallAction(call: device.id))
                #expect(UIApplication.shared.backgroundTasks.subtracting(before).count == 1)
                try await device.node.respond(to: "/decline", with: "{}")
            }
        }

        @Test func aMissedCallIsAnnounced() async throws {
            try await Device.run { device in
                UNUserNotificationCenter.shown = []
                _ = try await device.ring()
                device.node.view("remote", "CANCELED", #","reason":"REASON_CALLER_CANCELED""#)
                try await until("the end") { device.screen.endReasons == [.unanswered] }
                #expect(UNUserNotificationCenter.shown == ["Dr. Zoë Müller: Missed video call"])
            }
        }

        @Test func aPushWithoutAUserIsEndedAndUnregistered() async throws {
            try await Device.run(isSignedIn: false) { device in
                await device.push()
                #expect(device.screen.endReasons == [.failed])
                try await device.node.respond(to: "/unregister", with: "")
            }
        }

        @Test func openingTheAppLogsInAndEachTokenIsRegistered() async throws {
            try await Device.run { device in
                @MainActor func register(_ token: String) async throws {
                    try await device.welcome()
                    let frame = try await device.node.take("registerPush")
                    #expect(frame["token"] as? String == token && frame["sandbox"] as? Bool == true)
                    device.node.write(#"{"pushAnswer":{"requestId":"\#(frame["requestId"] ?? "")"}}"#)
                }
                device.registry.issue(Data([1]))
                Device.openApp()
                try await until("a login") { device.phone.connection == .connecting }
                device.node.advance(by: .seconds(60))
                try await until("its failure") { device.phone.error != nil }
                NWPathMonitor.changePath()
                try await register("01")

                NotificationCenter.default.post(name: UIApplication.didEnterBackgroundNotification, object: nil)
                try await until("the suspension") {
                    device.node.advance(by: .milliseconds(100))
                    return device.phone.connection == .suspended
                }
                device.registry.issue(Data([2]))
                try await register("02")
            }
        }
    }
}
