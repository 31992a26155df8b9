// A fake of Apple's AVFoundation, for the main thread.

import Foundation

// swift-format-ignore: AlwaysUseLowerCamelCase
public let AVAudioSessionRouteChangeReasonKey = "reason"

public struct AVAudioSessionPortDescription {
    public let portType: AVAudioSession.Port
}

public struct AVAudioSessionRouteDescription {
    public let outputs: [AVAudioSessionPortDescription]
}

public final class AVAudioSession {
    public enum Category { case soloAmbient, playAndRecord }
    public enum Mode { case voiceChat }
    public enum CategoryOptions { case allowBluetooth }
    public enum Port { case builtInReceiver, builtInSpeaker, headphones }
    public enum PortOverride { case none, speaker }
    public enum RouteChangeReason: UInt {
        case unknown, newDeviceAvailable, oldDeviceUnavailable, categoryChange, override
    }

    public static let routeChangeNotification = Notification.Name("routeChange")
    public private(set) var category = Category.soloAmbient
    /// Only the fake has a setter.
    public var isInputAvailable = true { didSet { route(port, .unknown) } }
    public var currentRoute: AVAudioSessionRouteDescription { .init(outputs: [.init(portType: output)]) }

    public static func sharedInstance() -> AVAudioSession { shared }

    public func setCategory(_ category: Category, mode: Mode, options: CategoryOptions) throws {
        self.category = category
        route(.none, .categoryChange)
    }

    public func overrideOutputAudioPort(_ port: PortOverride) throws {
        guard category == .playAndRecord else { throw NSError(domain: NSOSStatusErrorDomain, code: -50) }
        route(port, .override)
    }

    // MARK: Only in the fake

    nonisolated(unsafe) public static var shared = AVAudioSession()
    public var output: Port { port == .speaker ? .builtInSpeaker : hasHeadset ? .headphones : .builtInReceiver }
    public var isActive = false { didSet { port = .none } }
    public var hasHeadset = false { didSet { route(.none, hasHeadset ? .newDeviceAvailable : .oldDeviceUnavailable) } }
    public fileprivate(set) weak var player: AVAudioPlayer?
    private var port = PortOverride.none

    public init() {}

    private func route(_ port: PortOverride, _ reason: RouteChangeReason) {
        self.port = port
        let details = [AVAudioSessionRouteChangeReasonKey: reason.rawValue]
        NotificationCenter.default.post(name: Self.routeChangeNotification, object: nil, userInfo: details)
    }
}

public final class AVAudioPlayer {
    public var numberOfLoops = 0
    private let session = AVAudioSession.shared

    public init(data: Data) throws {
        let size = data.dropFirst(4).prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        guard data.starts(with: "RIFF".utf8), size == data.count - 8 else { throw CocoaError(.fileReadCorruptFile) }
    }

    @discardableResult
    public func play() -> Bool {
        if session.isActive { session.player = self }
        return session.isActive
    }

    public func stop() { session.player = nil }
}

public enum AVMediaType { case audio, video }
public enum AVAuthorizationStatus { case notDetermined, restricted, denied, authorized }

public final class AVCaptureSession {
    public static let wasInterruptedNotification = Notification.Name("wasInterrupted")
    public static let interruptionEndedNotification = Notification.Name("interruptionEnded")
    public static let runtimeErrorNotification = Notification.Name("runtimeError")
    public static let didStartRunningNotification = Notification.Name("didStartRunning")

    public var isInterrupted: Bool { Self.areInterrupted }
    public var isRunning: Bool { !isInterrupted }

    /// Only in the fake: iOS interrupts all sessions of an app in the background.
    nonisolated(unsafe) public static var areInterrupted = false {
        didSet {
            let name = areInterrupted ? wasInterruptedNotification : interruptionEndedNotification
            NotificationCenter.default.post(name: name, object: nil)
        }
    }

    public init() {}
}

public struct AVFrameRateRange {
    public let maxFrameRate = 60.0
}

public struct CMVideoDimensions {
    public let width: Int32
}

public struct CMFormatDescription {
    let width: Int32
}

// swift-format-ignore: AlwaysUseLowerCamelCase
public func CMVideoFormatDescriptionGetDimensions(_ description: CMFormatDescription) -> CMVideoDimensions {
    CMVideoDimensions(width: description.width)
}

public final class AVCaptureDevice {
    public enum Position: Sendable { case back, front }

    public struct Format {
        public let formatDescription: CMFormatDescription
        public let videoSupportedFrameRateRanges = [AVFrameRateRange()]
    }

    public let position: Position
    public let formats = [192, 1280, 4032].map { Format(formatDescription: CMFormatDescription(width: $0)) }

    public init(position: Position) { self.position = position }

    /// Only in the fake.
    nonisolated(unsafe) public static var permission = AVAuthorizationStatus.authorized

    public static func authorizationStatus(for type: AVMediaType) -> AVAuthorizationStatus { permission }

    public static func requestAccess(for type: AVMediaType, completionHandler: @escaping (Bool) -> Void) {
        DispatchQueue.global().async { completionHandler(true) }
    }
}
