// The declarations of Apple's Network that examples/ios uses, for type-checking on Linux.

import Dispatch

public struct NWPath: Sendable {}

public final class NWPathMonitor {
    public var pathUpdateHandler: (@Sendable (NWPath) -> Void)?

    public init() {}

    public func start(queue: DispatchQueue) {}
}
