import Foundation

/// The last three methods are optional in the framework. Here they are required, so that a wrong name is an error.
public protocol RTCPeerConnectionDelegate: NSObjectProtocol {
    func peerConnectionShouldNegotiate(_: RTCPeerConnection)
    func peerConnection(_: RTCPeerConnection, didChange: RTCSignalingState)
    func peerConnection(_: RTCPeerConnection, didChange: RTCIceConnectionState)
    func peerConnection(_: RTCPeerConnection, didChange: RTCIceGatheringState)
    func peerConnection(_: RTCPeerConnection, didAdd: RTCMediaStream)
    func peerConnection(_: RTCPeerConnection, didRemove: RTCMediaStream)
    func peerConnection(_: RTCPeerConnection, didGenerate: RTCIceCandidate)
    func peerConnection(_: RTCPeerConnection, didRemove: [RTCIceCandidate])
    func peerConnection(_: RTCPeerConnection, didOpen: RTCDataChannel)
    func peerConnection(_: RTCPeerConnection, didChange: RTCPeerConnectionState)
    func peerConnection(_: RTCPeerConnection, didAdd: RTCRtpReceiver, streams: [RTCMediaStream])
    func peerConnection(_: RTCPeerConnection, didRemove: RTCRtpReceiver)
}

public final class RTCPeerConnection {
    public typealias Completion = ((any Error)?) -> Void
    public typealias DescriptionHandler = (RTCSessionDescription?, (any Error)?) -> Void

    public private(set) var senders: [RTCRtpSender] = []
    /// Only in the fake.
    public internal(set) var certificateVerifier: (any RTCSSLCertificateVerifier)?

    /// It refuses another gathering policy, and a TURN server without a credential.
    public func setConfiguration(_ configuration: RTCConfiguration) -> Bool {
        let servers = configuration.iceServers.map(\.server)
        let lacksCredential = servers.contains { $0.credential == nil && $0.urls.contains { $0.hasPrefix("turn") } }
        if isClosed || lacksCredential || configuration.continualGatheringPolicy != gathering { return false }
        command(Line(name: "configure", value: configuration.iceTransportPolicy.rawValue, servers: servers))
        return true
    }

    public func add(_ track: RTCMediaStreamTrack, streamIds: [String]) -> RTCRtpSender? {
        if isClosed || senders.contains(where: { $0.track === track }) { return nil }
        senders.append(RTCRtpSender(track, of: self))
        command(Line(name: "addTrack", value: track.kind))
        Backend.updateMicrophones()
        return senders.last
    }

    public func offer(for constraints: RTCMediaConstraints, completionHandler: @escaping DescriptionHandler) {
        request(Line(name: "createOffer")) { completionHandler($0.map { .init(type: .offer, sdp: $0) }, $1) }
    }

    public func answer(for constraints: RTCMediaConstraints, completionHandler: @escaping DescriptionHandler) {
        request(Line(name: "createAnswer")) { completionHandler($0.map { .init(type: .answer, sdp: $0) }, $1) }
    }

    public func setLocalDescription(_ local: RTCSessionDescription, completionHandler: @escaping Completion) {
        request(Line(name: "setLocal", value: local.type.rawValue, sdp: local.sdp)) { completionHandler($1) }
    }

    public func setRemoteDescription(_ remote: RTCSessionDescription, completionHandler: @escaping Completion) {
        request(Line(name: "setRemote", value: remote.type.rawValue, sdp: remote.sdp)) { completionHandler($1) }
    }

    public func add(_ remote: RTCIceCandidate, completionHandler: @escaping Completion) {
        let fields = Line.Candidate(candidate: remote.sdp, sdpMid: remote.sdpMid, sdpMLineIndex: remote.sdpMLineIndex)
        request(Line(name: "addCandidate", candidate: fields)) { completionHandler($1) }
    }

    public func statistics(completionHandler: @escaping (RTCStatisticsReport) -> Void) {
        request(Line(name: "getStats")) { json, _ in completionHandler(RTCStatisticsReport(json: json ?? "")) }
    }

    public func restartIce() { command(Line(name: "restartIce")) }

    public func close() {
        (isClosed, senders) = (true, [])
        command(Line(name: "close"))
    }

    // MARK: Only in the fake

    public private(set) var isClosed = false
    public private(set) var commands: [Line] = []
    public var sendsAudio: Bool { hasMicrophone && senders.allSatisfy(\.isActive) }

    private let number = Backend.connections.count
    private let gathering: RTCContinualGatheringPolicy
    private weak var delegate: (any RTCPeerConnectionDelegate)?
    /// Only the signalling thread uses it.
    private var requests: [Int: (String?, (any Error)?) -> Void] = [:]

    init(_ configuration: RTCConfiguration, delegate: (any RTCPeerConnectionDelegate)?) {
        gathering = configuration.continualGatheringPolicy
        self.delegate = delegate
        Backend.connections.append(self)
    }

    var hasMicrophone: Bool {
        RTCAudioSession.sharedInstance().canPlayOrRecord
            && senders.contains { $0.track is RTCAudioTrack && $0.track.isEnabled }
    }

    func command(_ line: Line) {
        var line = line
        (line.connection, line.request) = (number, commands.count)
        commands.append(line)
        Backend.send(line)
    }

    private func request(_ line: Line, completion: @escaping (String?, (any Error)?) -> Void) {
        Backend.signalling.sync { requests[commands.count] = completion }
        command(line)
    }

    func receive(_ line: Line) {
        if let request = line.request {
            requests.removeValue(forKey: request)?(line.sdp, line.error.map { NSError(domain: $0, code: -1) })
        } else if let found = line.candidate {
            let native = RTCIceCandidate(sdp: found.candidate, sdpMLineIndex: found.sdpMLineIndex, sdpMid: found.sdpMid)
            delegate?.peerConnection(self, didGenerate: native)
        } else if line.name == "state", let state = line.value.flatMap(RTCPeerConnectionState.init) {
            delegate?.peerConnection(self, didChange: state)
        } else if line.name == "track" {
            let track = line.value == "video" ? RTCVideoTrack() : RTCAudioTrack()
            delegate?.peerConnection(self, didAdd: RTCRtpReceiver(track: track), streams: [RTCMediaStream()])
        } else if line.name == "negotiate" {
            delegate?.peerConnectionShouldNegotiate(self)
        }
    }
}
