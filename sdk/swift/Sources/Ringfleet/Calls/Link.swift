/// The path of messages to the other side of a call, or to one member. A new leg of that user gets a new link, and
/// `connect` makes one connection for each link.
final class Link {
    /// The result of one `send`, which the links of all its receivers share.
    final class Delivery {
        let promise = Promise<Bool>()
        var isMissed = false
        fileprivate var pending = 0
    }

    /// The member; nil in a call of two.
    var user: String?
    /// Nil until a roster names the member's leg. In a call of two the leg has the streams.
    var stream: MessageStream?
    var outbox: Outbox
    /// The messages for `connect`. Each link has its own, so that a message never reaches another connection.
    var signals = Mailbox()
    /// The id of the stream with the other side's screen, from the signal `devices`.
    var screenStreamID: String?

    private let scheduler: Scheduler
    /// The oldest first.
    private var deliveries: [(number: Int, delivery: Delivery)] = []

    init(_ direction: Direction = .incoming, on scheduler: Scheduler) {
        outbox = Outbox(direction)
        self.scheduler = scheduler
    }

    func append(_ text: Text, for delivery: Delivery) {
        outbox.append(text)
        delivery.pending += 1
        deliveries.append((outbox.lastNumber, delivery))
    }

    func resolveDeliveries(through last: Int, as isDelivered: Bool) {
        while let first = deliveries.first, first.number <= last {
            let delivery = deliveries.removeFirst().delivery
            if !isDelivered { delivery.isMissed = true }
            delivery.pending -= 1
            if delivery.pending == 0 { delivery.promise.resolve(!delivery.isMissed, on: scheduler) }
        }
    }

    func close() {
        resolveDeliveries(through: .max, as: false)
        outbox.discard()
    }
}
