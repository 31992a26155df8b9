import Foundation
import Ringfleet
import WebRTC

/// A video of another user. A track may be used from any thread, but the framework does not declare that.
struct RemoteVideo: @unchecked Sendable {
    let track: RTCVideoTrack
    let streamID: String?
}

/// Passes the events of a connection from the framework's thread to the main actor, in their order.
final class ConnectionDelegate: NSObject, RTCPeerConnectionDelegate {
    let events = AsyncStream.makeStream(of: PeerConnectionEvent.self)
    private let onVideo: @MainActor @Sendable (RemoteVideo?) -> Void

    init(onVideo: @escaping @MainActor @Sendable (RemoteVideo?) -> Void) {
        self.onVideo = onVideo
    }

    func show(_ video: RemoteVideo?) {
        DispatchQueue.main.async { [onVideo] in onVideo(video) }
    }

    func peerConnectionShouldNegotiate(_ connection: RTCPeerConnection) {
        events.continuation.yield(.negotiationNeeded)
    }

    func peerConnection(_ connection: RTCPeerConnection, didGenerate found: RTCIceCandidate) {
        let candidate = IceCandidate(candidate: found.sdp, sdpMid: found.sdpMid, sdpMLineIndex: found.sdpMLineIndex)
        events.continuation.yield(.candidate(candidate))
    }

    func peerConnection(_ connection: RTCPeerConnection, didChange state: RTCPeerConnectionState) {
        switch state {
        case .connected: events.continuation.yield(.connected)
        case .disconnected: events.continuation.yield(.disconnected)
        case .failed: events.continuation.yield(.failed)
        default: events.continuation.yield(.connecting)
        }
    }

    func peerConnection(_ connection: RTCPeerConnection, didAdd receiver: RTCRtpReceiver, streams: [RTCMediaStream]) {
        guard let track = receiver.track as? RTCVideoTrack else { return }
        show(RemoteVideo(track: track, streamID: streams.first?.streamId))
    }

    func peerConnection(_ connection: RTCPeerConnection, didRemove receiver: RTCRtpReceiver) {
        if receiver.track is RTCVideoTrack { show(nil) }
    }

    // The protocol requires these methods.

    func peerConnection(_ connection: RTCPeerConnection, didChange state: RTCSignalingState) {}
    func peerConnection(_ connection: RTCPeerConnection, didChange state: RTCIceConnectionState) {}
    func peerConnection(_ connection: RTCPeerConnection, didChange state: RTCIceGatheringState) {}
    func peerConnection(_ connection: RTCPeerConnection, didAdd stream: RTCMediaStream) {}
    func peerConnection(_ connection: RTCPeerConnection, didRemove stream: RTCMediaStream) {}
    func peerConnection(_ connection: RTCPeerConnection, didRemove candidates: [RTCIceCandidate]) {}
    func peerConnection(_ connection: RTCPeerConnection, didOpen dataChannel: RTCDataChannel) {}
}
