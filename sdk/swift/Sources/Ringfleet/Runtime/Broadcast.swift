import Foundation

/// Hands each element to all subscribers. Sending and subscribing need the client's lock, so that a subscriber misses
/// nothing between its initial elements and the next element. Unsubscribing needs no lock.
final class Broadcast<Element: Sendable>: Sendable {
    /// Gets nil after the last element.
    private typealias Sink = @Sendable (Element?) -> Void

    private let sinks = Locked<[UUID: Sink]>([:])

    deinit {
        for sink in sinks.withLock({ $0.values }) { sink(nil) }
    }

    var hasSubscribers: Bool {
        sinks.withLock { !$0.isEmpty }
    }

    /// A reader that falls behind by more than `limit` elements loses the oldest.
    func stream(startingWith first: [Element] = [], limit: Int = 1024, isOver: Bool = false) -> AsyncStream<Element> {
        let (stream, continuation) = AsyncStream.makeStream(of: Element.self, bufferingPolicy: .bufferingNewest(limit))
        for element in first { continuation.yield(element) }
        if isOver {
            continuation.finish()
            return stream
        }
        let id = UUID()
        continuation.onTermination = { [weak self] _ in
            _ = self?.sinks.withLock { $0.removeValue(forKey: id) }
        }
        let sink: Sink = { element in
            if let element { continuation.yield(element) } else { continuation.finish() }
        }
        sinks.withLock { $0[id] = sink }
        return stream
    }

    /// Subscribes for good. The observer runs among the client's effects, so it must return at once.
    func observe(_ observer: @escaping @Sendable (Element) -> Void) {
        let sink: Sink = { element in
            if let element { observer(element) }
        }
        sinks.withLock { $0[UUID()] = sink }
    }

    func send(_ element: Element, isLast: Bool = false, on scheduler: Scheduler) {
        let receivers = sinks.withLock { sinks in
            defer { if isLast { sinks = [:] } }
            return Array(sinks.values)
        }
        if receivers.isEmpty { return }
        scheduler.afterUnlock {
            for receiver in receivers {
                receiver(element)
                if isLast { receiver(nil) }
            }
        }
    }
}
