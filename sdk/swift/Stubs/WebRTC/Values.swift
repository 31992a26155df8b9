import Foundation

public enum RTCSdpType: String, Sendable { case offer, answer }
public enum RTCSdpSemantics { case planB, unifiedPlan }
public enum RTCIceTransportPolicy: String { case relay, all }
public enum RTCContinualGatheringPolicy { case gatherOnce, gatherContinually }
public enum RTCPeerConnectionState: String { case new, connecting, connected, disconnected, failed, closed }
public enum RTCSignalingState { case stable }
public enum RTCIceConnectionState { case new }
public enum RTCIceGatheringState { case new }

public final class RTCDataChannel {}
public final class RTCDefaultVideoEncoderFactory: NSObject {}
public final class RTCDefaultVideoDecoderFactory: NSObject {}

// swift-format-ignore: AlwaysUseLowerCamelCase
public func RTCInitializeSSL() -> Bool { true }

public final class RTCMediaConstraints {
    public init(mandatoryConstraints: [String: String]?, optionalConstraints: [String: String]?) {}
}

public final class RTCIceServer {
    let server: Line.Server

    public init(urlStrings: [String], username: String?, credential: String?) {
        server = Line.Server(urls: urlStrings, username: username, credential: credential)
    }
}

public final class RTCConfiguration: NSObject {
    public var iceServers: [RTCIceServer] = []
    public var iceTransportPolicy = RTCIceTransportPolicy.all
    public var sdpSemantics = RTCSdpSemantics.unifiedPlan
    public var continualGatheringPolicy = RTCContinualGatheringPolicy.gatherOnce
}

public final class RTCSessionDescription {
    public let type: RTCSdpType
    public let sdp: String

    public init(type: RTCSdpType, sdp: String) { (self.type, self.sdp) = (type, sdp) }
}

public final class RTCIceCandidate {
    public let sdp: String
    public let sdpMLineIndex: Int32
    public let sdpMid: String?

    public init(sdp: String, sdpMLineIndex: Int32, sdpMid: String?) {
        (self.sdp, self.sdpMLineIndex, self.sdpMid) = (sdp, sdpMLineIndex, sdpMid)
    }
}

public final class RTCRtpEncodingParameters {
    public var isActive = true
}

public final class RTCRtpParameters {
    public var encodings = [RTCRtpEncodingParameters()]
}

public final class RTCMediaStream {
    public let streamId = "stream"
}

public struct RTCStatistics {
    public let type: String
    /// Each value is an `NSNumber` or an `NSString`.
    public let values: [String: NSObject]
}

public final class RTCStatisticsReport {
    public private(set) var statistics: [String: RTCStatistics] = [:]

    init(json: String) {
        let entries = (try? JSONSerialization.jsonObject(with: Data(json.utf8))) as? [String: [String: Any]]
        for (id, fields) in entries ?? [:] {
            let values = fields.compactMapValues { value -> NSObject? in
                if let text = value as? String { NSString(string: text) } else { value as? NSNumber }
            }
            statistics[id] = RTCStatistics(type: fields["type"] as? String ?? "", values: values)
        }
    }
}
