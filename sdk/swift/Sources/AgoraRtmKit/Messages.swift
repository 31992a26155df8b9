import Foundation
import Ringfleet

public typealias AgoraRtmSendPeerMessageBlock = (AgoraRtmSendPeerMessageErrorCode) -> Void

/// A peer message with a text of up to 32,768 bytes.
public class AgoraRtmMessage: NSObject {
    public var text: String
    /// When the message has arrived at this device, in milliseconds since 1970.
    public private(set) var serverReceivedTs: Int64 = 0
    /// It is always false, because nodes do not store messages.
    public let isOfflineMessage = false

    public init(text: String) {
        self.text = text
        super.init()
    }

    public var type: AgoraRtmMessageType { self is AgoraRtmRawMessage ? .raw : .text }

    // A text goes as it is, so that the other SDKs can read it. Any other message goes as U+0001 followed by JSON, with
    // the bytes in base64. The JavaScript module ringfleet/rtm has the same format.

    private struct Envelope: Codable {
        var text: String?
        var raw: Data?
        var description: String?
    }

    private static let marker: UInt8 = 1

    var encoded: String {
        var envelope = Envelope(text: text)
        if let message = self as? AgoraRtmRawMessage {
            envelope = Envelope(raw: message.rawData, description: text)
        } else if text.utf8.first != Self.marker && !text.utf8.contains(0) {
            return text
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = .withoutEscapingSlashes
        return String(decoding: [Self.marker] + ((try? encoder.encode(envelope)) ?? Data()), as: UTF8.self)
    }

    static func decode(_ encoded: String) -> AgoraRtmMessage {
        let json = encoded.utf8.first == marker ? Data(encoded.utf8.dropFirst()) : nil
        let envelope = json.flatMap { try? JSONDecoder().decode(Envelope.self, from: $0) }
        let raw = envelope?.raw.map { AgoraRtmRawMessage(rawData: $0, description: envelope?.description ?? "") }
        let message: AgoraRtmMessage = raw ?? AgoraRtmMessage(text: envelope?.text ?? encoded)
        message.serverReceivedTs = Int64(Date().timeIntervalSince1970 * 1000)
        return message
    }
}

/// A peer message with up to about 24,000 bytes. Its `text` is the description.
public final class AgoraRtmRawMessage: AgoraRtmMessage {
    public var rawData: Data

    public init(rawData: Data, description: String) {
        self.rawData = rawData
        super.init(text: description)
    }
}

/// The options have no effect, because nodes do not store messages.
public final class AgoraRtmSendMessageOptions: NSObject {
    public var enableOfflineMessaging = false
    public var enableHistoricalMessaging = false
}

extension AgoraRtmKit {
    /// The nodes need `--peer-messages`; without it the result is `failure`. It is `peerUnreachable` if the peer is
    /// offline.
    public func send(_ message: AgoraRtmMessage, toPeer peerId: String, completion: AgoraRtmSendPeerMessageBlock? = nil)
    {
        let completion = Completion(completion)
        do {
            try client.beginMessage(message.encoded, to: peerId).observe { result in
                switch result {
                case .success(let isDelivered): completion(isDelivered ? .ok : .peerUnreachable)
                case .failure(let error): completion(AgoraRtmSendPeerMessageErrorCode(error))
                }
            }
        } catch {
            completion((error as? RingfleetError).map(AgoraRtmSendPeerMessageErrorCode.init) ?? .failure)
        }
    }

    public func send(
        _ message: AgoraRtmMessage, toPeer peerId: String, sendMessageOptions options: AgoraRtmSendMessageOptions,
        completion: AgoraRtmSendPeerMessageBlock? = nil
    ) {
        send(message, toPeer: peerId, completion: completion)
    }
}

extension AgoraRtmSendPeerMessageErrorCode {
    fileprivate init(_ error: RingfleetError) {
        switch error.code {
        case .invalidArgument: self = error.cause == "MESSAGE_TEXT" ? .invalidMessage : .invalidUserId
        case .timeout: self = .timeout
        case .limitExceeded: self = .tooOften
        case .notLoggedIn, .loggedOut: self = .notLoggedIn
        default: self = .failure
        }
    }
}
