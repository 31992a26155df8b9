import Foundation
import Ringfleet
import WebRTC

/// The WebRTC framework has refused something without giving a reason.
struct WebRTCError: Error, CustomStringConvertible {
    let description: String
}

/// An `RTCPeerConnection` for `connect`.
///
/// The framework calls completion handlers on its own thread. They are marked `@Sendable`, because Swift would
/// otherwise expect them on the main actor, and crash.
@MainActor
final class Connection: PeerConnection {
    static let factory: RTCPeerConnectionFactory = {
        _ = RTCInitializeSSL()
        return RTCPeerConnectionFactory(
            encoderFactory: RTCDefaultVideoEncoderFactory(), decoderFactory: RTCDefaultVideoDecoderFactory())
    }()
    private static let constraints = RTCMediaConstraints(mandatoryConstraints: nil, optionalConstraints: nil)

    let allowsEarlyNegotiation: Bool

    private let connection: RTCPeerConnection
    /// The framework refuses a new configuration that differs in more than a few fields, so this one is reused.
    private let configuration = RTCConfiguration()
    /// The framework holds its delegate weakly.
    private let delegate: ConnectionDelegate
    private let verifier = RelayVerifier()
    private var isPaused = false
    private(set) var isClosed = false

    init(allowsEarlyNegotiation: Bool, onVideo: @escaping @MainActor @Sendable (RemoteVideo?) -> Void) throws {
        self.allowsEarlyNegotiation = allowsEarlyNegotiation
        configuration.sdpSemantics = .unifiedPlan
        configuration.continualGatheringPolicy = .gatherContinually
        delegate = ConnectionDelegate(onVideo: onVideo)
        let made = Self.factory.peerConnection(
            with: configuration, constraints: Self.constraints, certificateVerifier: verifier, delegate: delegate)
        guard let made else { throw WebRTCError(description: "WebRTC cannot create a connection") }
        connection = made
    }

    var events: AsyncStream<PeerConnectionEvent> { delegate.events.stream }

    func send(_ track: RTCMediaStreamTrack) {
        _ = connection.add(track, streamIds: ["ringfleet"])
        setPaused(isPaused)
    }

    func setIceConfiguration(_ ice: IceConfiguration) throws {
        if !ice.servers.isEmpty {
            configuration.iceServers = ice.servers.map {
                RTCIceServer(urlStrings: $0.urls, username: $0.username, credential: $0.credential)
            }
            verifier.servers = ice.servers
        }
        configuration.iceTransportPolicy = ice.relayOnly ? .relay : .all
        guard connection.setConfiguration(configuration) else {
            throw WebRTCError(description: "WebRTC has refused the servers \(ice.servers)")
        }
    }

    func makeOffer() async throws -> String {
        try await describe(.offer)
    }

    func makeAnswer(to offer: String) async throws -> String {
        try await setRemote(RTCSessionDescription(type: .offer, sdp: offer))
        return try await describe(.answer)
    }

    func setAnswer(_ answer: String) async throws {
        try await setRemote(RTCSessionDescription(type: .answer, sdp: answer))
    }

    func add(_ candidate: IceCandidate) async throws {
        if candidate.candidate.isEmpty { return }  // Firefox marks the end of its candidates in this way.
        let native = RTCIceCandidate(
            sdp: candidate.candidate, sdpMLineIndex: candidate.sdpMLineIndex ?? 0, sdpMid: candidate.sdpMid)
        try await perform { connection.add(native, completionHandler: $0) }
    }

    func restartIce() {
        connection.restartIce()
    }

    func setPaused(_ isPaused: Bool) {
        self.isPaused = isPaused
        for sender in connection.senders {
            let parameters = sender.parameters  // This is a copy.
            guard parameters.encodings.contains(where: { $0.isActive == isPaused }) else { continue }
            for encoding in parameters.encodings { encoding.isActive = !isPaused }
            sender.parameters = parameters
        }
    }

    /// The framework applies parameters at once, but reports no failure. So this reads them again.
    func areSendersPaused() async -> Bool {
        connection.senders.allSatisfy { sender in !sender.parameters.encodings.contains(where: \.isActive) }
    }

    func statsEntries() async -> [WebRTCStatsEntry] {
        await withCheckedContinuation { continuation in
            connection.statistics { @Sendable report in
                let entries = report.statistics.map { WebRTCStatsEntry(id: $0, type: $1.type, values: $1.values) }
                continuation.resume(returning: entries)
            }
        }
    }

    func close() {
        isClosed = true
        connection.close()
        delegate.show(nil)
    }

    private func setRemote(_ description: RTCSessionDescription) async throws {
        try await perform { connection.setRemoteDescription(description, completionHandler: $0) }
    }

    private func describe(_ type: RTCSdpType) async throws -> String {
        let sdp: String = try await withCheckedThrowingContinuation { continuation in
            let done: @Sendable (RTCSessionDescription?, (any Error)?) -> Void = { description, error in
                if let sdp = description?.sdp { return continuation.resume(returning: sdp) }
                continuation.resume(throwing: error ?? WebRTCError(description: "WebRTC has made no description"))
            }
            if type == .offer {
                connection.offer(for: Self.constraints, completionHandler: done)
            } else {
                connection.answer(for: Self.constraints, completionHandler: done)
            }
        }
        let description = RTCSessionDescription(type: type, sdp: sdp)
        try await perform { connection.setLocalDescription(description, completionHandler: $0) }
        return sdp
    }

    private func perform(_ operation: (@escaping @Sendable ((any Error)?) -> Void) -> Void) async throws {
        let error: (any Error)? = await withCheckedContinuation { continuation in
            operation { continuation.resume(returning: $0) }
        }
        if let error { throw error }
    }
}
