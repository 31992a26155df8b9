// A fake of Apple's Network, for the main thread.

import Dispatch

public struct NWPath: Sendable {}

public final class NWPathMonitor {
    public var pathUpdateHandler: (@Sendable (NWPath) -> Void)?

    public init() {}

    public func start(queue: DispatchQueue) { Self.latest = self }

    // MARK: Only in the fake

    private static weak var latest: NWPathMonitor?

    public static func changePath() { latest?.pathUpdateHandler?(NWPath()) }
}
