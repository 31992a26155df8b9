import Foundation

/// Received messages that wait for the app. A message leaves only when a reader takes it, so a slow reader loses
/// nothing: when the mailbox is full, the client stops acknowledging, and the sender repeats.
final class Mailbox: Sendable {
    private struct State {
        var letters: [(message: Message, text: Text, streamID: UUID?)] = []
        var isClosed = false
        var readers: [Promise<Void>] = []
    }

    private let state = Locked(State())

    var stream: AsyncStream<Message> {
        AsyncStream(unfolding: { await self.next() })
    }

    func hasRoom(for text: Text) -> Bool {
        state.withLock { text.fits(behind: $0.letters.map(\.text)) }
    }

    func add(_ text: Text, from sender: String, streamID: UUID? = nil, on scheduler: Scheduler) {
        change(on: scheduler) { $0.letters.append((Message(text: text.value, sender: sender), text, streamID)) }
    }

    /// Drops the unread messages of devices that have not taken the call.
    func keepOnly(streamID: UUID?) {
        state.withLock { $0.letters.removeAll { $0.streamID != streamID } }
    }

    /// Moves the unread messages that match into a new mailbox.
    func split(where matches: (Message) -> Bool) -> Mailbox {
        let other = Mailbox()
        let moved = state.withLock { state in
            defer { state.letters.removeAll { matches($0.message) } }
            return state.letters.filter { matches($0.message) }
        }
        other.state.withLock { $0.letters = moved }
        return other
    }

    /// Ends the streams after the unread messages.
    func close(on scheduler: Scheduler) {
        change(on: scheduler) { $0.isClosed = true }
    }

    private func change(on scheduler: Scheduler, _ change: (inout State) -> Void) {
        let readers = state.withLock { state in
            change(&state)
            defer { state.readers = [] }
            return state.readers
        }
        for reader in readers { reader.resolve((), on: scheduler) }
    }

    private func next() async -> Message? {
        while !Task.isCancelled {
            let reader = Promise<Void>()
            let (message, isClosed) = state.withLock { state -> (Message?, Bool) in
                if !state.letters.isEmpty { return (state.letters.removeFirst().message, false) }
                if !state.isClosed { state.readers.append(reader) }
                return (nil, state.isClosed)
            }
            if message != nil || isClosed { return message }
            await withTaskCancellationHandler {
                await reader.value
            } onCancel: {
                reader.resolve(())
            }
            state.withLock { $0.readers.removeAll { $0 === reader } }
        }
        return nil
    }
}
