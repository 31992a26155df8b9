import Ringfleet
import RingfleetCallKit
import RingfleetWebRTC
import SwiftUI

struct CallView: View {
    let call: Call.Status
    @ObservedObject var phone: CallKitPhone
    @ObservedObject var media: CallMedia

    /// The other side can add users, who then get the camera and the microphone, so the screen names all members.
    private var names: String {
        let members = call.members.filter { $0.state != .left }
        if members.isEmpty { return call.peerName ?? call.peer }
        return members.map { $0.name ?? $0.user }.joined(separator: ", ")
    }

    var body: some View {
        let progress = call.state == .active ? call.media?.rawValue : nil
        Text("\(names): \(call.isPeerHeld ? "on hold" : progress ?? call.state.rawValue)")
        ForEach(call.members) { member in
            if member.isMuted { Text("\(member.name ?? member.user) is muted") }
            if member.microphone != .ok { Text("\(member.name ?? member.user) has no microphone") }
        }
        if let reason = call.qualityReason { Text(reason == .microphone ? "Nobody hears you" : "Poor connection") }
        if let video = media.remoteVideo { VideoView(video).frame(height: 320) }
        if let video = media.localVideo {
            VideoView(video).frame(height: 120)
            Button("Switch camera") { media.usesFrontCamera.toggle() }
        }
        if call.direction == .incoming && call.state == .ringing { Button("Accept") { phone[call.id]?.accept() } }
        Button(call.isMuted ? "Unmute" : "Mute") { phone.setMuted(!call.isMuted, for: call.id) }
        Button(phone.isSpeakerOn ? "Speaker off" : "Speaker on") { phone.setSpeaker(!phone.isSpeakerOn) }
        Button(media.isCameraOn ? "Camera off" : "Camera on") { media.isCameraOn.toggle() }
        if call.state == .active { Button(call.isHeld ? "Resume" : "Hold") { phone[call.id]?.hold(!call.isHeld) } }
        Button("Hang up") { phone[call.id]?.hangUp() }
    }
}
