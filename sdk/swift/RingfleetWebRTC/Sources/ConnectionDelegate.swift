import Foundation
import Ringfleet
import WebRTC

/// Passes the events of a connection from the framework's thread to the main actor, in their order.
final class ConnectionDelegate: NSObject, RTCPeerConnectionDelegate {
    /// A track may be used from any thread, but the framework does not declare that.
    private struct Video: @unchecked Sendable {
        let track: RTCVideoTrack?
    }

    let events = AsyncStream.makeStream(of: PeerConnectionEvent.self)
    private let onVideo: @MainActor @Sendable (RTCVideoTrack?) -> Void

    init(onVideo: @escaping @MainActor @Sendable (RTCVideoTrack?) -> Void) {
        self.onVideo = onVideo
    }

    func show(_ track: RTCVideoTrack?) {
        DispatchQueue.main.async { [onVideo, video = Video(track: track)] in onVideo(video.track) }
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
        if let track = receiver.track as? RTCVideoTrack { show(track) }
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
