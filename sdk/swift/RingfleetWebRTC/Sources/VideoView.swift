import SwiftUI
import WebRTC

/// Shows the `localVideo` or the `remoteVideo` of a ``CallMedia``.
public struct VideoView: UIViewRepresentable {
    public final class Coordinator {
        fileprivate var track: RTCVideoTrack?
    }

    private let track: RTCVideoTrack

    public init(_ track: RTCVideoTrack) {
        self.track = track
    }

    public func makeCoordinator() -> Coordinator { Coordinator() }

    public func makeUIView(context: Context) -> RTCMTLVideoView {
        let view = RTCMTLVideoView(frame: .zero)
        view.videoContentMode = .scaleAspectFit
        return view
    }

    public func updateUIView(_ view: RTCMTLVideoView, context: Context) {
        guard context.coordinator.track !== track else { return }
        context.coordinator.track?.remove(view)
        context.coordinator.track = track
        track.add(view)
    }

    public static func dismantleUIView(_ view: RTCMTLVideoView, coordinator: Coordinator) {
        coordinator.track?.remove(view)
    }
}
