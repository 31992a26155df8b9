import Foundation

#if canImport(Combine)
import Combine

extension ClientModel: ObservableObject {}
#endif

/// A client's state for SwiftUI. It is an `ObservableObject`, and changes only on the main actor.
///
/// ```swift
/// @ObservedObject var model: ClientModel
///
/// ForEach(model.calls) { call in
///     Text("\(call.peer): \(call.state.rawValue)")
///     Button("Hang up") { model[call.id]?.hangUp() }
/// }
/// ```
///
/// While a model exists, incoming calls ring, as they do for a reader of ``Client/incomingCalls``.
@MainActor
public final class ClientModel {
    public let client: Client

    #if canImport(Combine)
    @Published public private(set) var connection = ConnectionState.disconnected
    /// Why the connection was lost or the session has ended.
    @Published public private(set) var error: RingfleetError?
    /// The calls that have not ended, the oldest first. They are values, so a view that shows one is updated.
    @Published public private(set) var calls: [Call.Status] = []
    #else
    public private(set) var connection = ConnectionState.disconnected
    public private(set) var error: RingfleetError?
    public private(set) var calls: [Call.Status] = []
    #endif

    private let tasks = TaskBag()

    public init(_ client: Client) {
        self.client = client
        let (connectionChanges, callChanges) = (client.connectionChanges, client.callChanges)
        let incomingCalls = client.incomingCalls
        connection = client.connection
        calls = client.calls.map(\.status)
        tasks.add { [weak self] in
            for await change in connectionChanges {
                self?.connection = change.state
                self?.error = change.error
            }
        }
        tasks.add { [weak self] in
            for await calls in callChanges { self?.calls = calls }
        }
        tasks.add {
            for await _ in incomingCalls {}
        }
    }

    /// The call of one of ``calls``, to act on it. Nil once it has ended.
    public subscript(id: UUID) -> Call? {
        client.calls.first { $0.id == id }
    }
}

/// Tasks on the main actor that are canceled when their owner is released.
package final class TaskBag: Sendable {
    private let tasks = Locked<[Task<Void, Never>]>([])

    package init() {}

    deinit {
        for task in tasks.withLock({ $0 }) { task.cancel() }
    }

    package func add(_ operation: @escaping @MainActor @Sendable () async -> Void) {
        let task = Task { @MainActor in await operation() }
        tasks.withLock { $0.append(task) }
    }
}
