import Foundation

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

/// The WebSocket on Apple's systems. It uses only interfaces that Linux also has, so that it is compiled there too.
final class URLSessionSocket: Socket {
    private let task: URLSessionWebSocketTask
    private let outgoing: AsyncStream<String>.Continuation

    init(url: URL, subprotocol: String, authorities: [Data] = [], events: @escaping @Sendable (SocketEvent) -> Void) {
        var request = URLRequest(url: url)
        request.setValue(subprotocol, forHTTPHeaderField: "Sec-WebSocket-Protocol")
        #if canImport(FoundationNetworking)
        request.setValue("Upgrade", forHTTPHeaderField: "Connection")
        #endif
        let delegate = Delegate(authorities: authorities, events: events)
        // A session of its own shares no dead connection with an earlier socket.
        let session = URLSession(configuration: .ephemeral, delegate: delegate, delegateQueue: nil)
        let task = session.webSocketTask(with: request)
        let (texts, outgoing) = AsyncStream.makeStream(of: String.self)
        self.task = task
        self.outgoing = outgoing
        task.resume()
        Task.detached(priority: .userInitiated) {
            // A send fails only with the socket, and the delegate reports that.
            for await text in texts { try? await task.send(.string(text)) }
            task.cancel(with: .goingAway, reason: nil)
        }
    }

    deinit {
        outgoing.finish()
    }

    func send(_ text: String) {
        outgoing.yield(text)
    }

    /// The last messages get one second to be sent.
    func close() {
        outgoing.finish()
        DispatchQueue.global().asyncAfter(deadline: .now() + 1) { [task] in task.cancel() }
    }

    private final class Delegate: TrustDelegate, URLSessionWebSocketDelegate, @unchecked Sendable {
        private let events: @Sendable (SocketEvent) -> Void
        private let hasOpened = Locked(false)

        init(authorities: [Data], events: @escaping @Sendable (SocketEvent) -> Void) {
            self.events = events
            super.init(authorities: authorities)
        }

        func urlSession(
            _ session: URLSession, webSocketTask task: URLSessionWebSocketTask, didOpenWithProtocol name: String?
        ) {
            hasOpened.withLock { $0 = true }
            Task.detached(priority: .userInitiated) { [events] in
                events(.opened)
                do {
                    while true {
                        if case .string(let text) = try await task.receive() { events(.received(text)) }
                    }
                } catch {
                    events(.closed(code: task.closeCode.rawValue, reason: error.localizedDescription))
                }
            }
        }

        /// The loop above reports the end of an open socket, so that the end comes after the node's last message.
        func urlSession(
            _ session: URLSession, webSocketTask: URLSessionWebSocketTask,
            didCloseWith closeCode: URLSessionWebSocketTask.CloseCode, reason: Data?
        ) {}

        func urlSession(_ session: URLSession, task: URLSessionTask, didCompleteWithError error: (any Error)?) {
            session.finishTasksAndInvalidate()  // It holds the delegate until then.
            if hasOpened.withLock({ $0 }) { return }
            if let response = task.response as? HTTPURLResponse, response.statusCode != 101 {
                events(.refused(status: response.statusCode, header: response.value(forHTTPHeaderField: "Retry-After")))
            } else {
                events(.closed(code: 0, reason: error?.localizedDescription ?? ""))
            }
        }
    }
}
