/// A part of a client that has frames of its own, such as invitations or calls. The session calls it under the lock.
protocol SessionPart: AnyObject {
    /// Whether it waits for the node. Then the client notices a silent connection within seconds.
    var isActive: Bool { get }
    /// Whether the client must stay connected in the background.
    var needsConnection: Bool { get }
    /// How long the nodes keep its calls or invitations without a connection; nil if it has none.
    var grace: Duration? { get }
    /// Whether it still needs the login that it has begun with `loginForPush`.
    var wantsLogin: Bool { get }
    /// Whether it has a call whose media has connected. Then refused tokens do not end the session.
    var hasMedia: Bool { get }
    /// Whether it has changed in a way that only a Login can tell the node.
    var needsNewLogin: Bool { get }
    /// Whether a leg that it has put into the last Login has changed since.
    var isLoginOutdated: Bool { get }
    var logoutReadiness: LogoutReadiness { get }

    /// Adds its state to a Login.
    func prepare(_ login: inout Login)
    /// A new connection has its Welcome. Frames that were sent on the previous connection may be lost.
    func welcomed(_ welcome: Welcome)
    func receive(_ frame: ServerFrame)
    /// Does what is due, and names its next deadlines to the scheduler.
    func tick()
    /// The device has slept, or the program was suspended.
    func wokeUp()
    /// The node has answered after `wokeUp`, so its views are current.
    func connectionSurvivedSleep()
    /// Called, perhaps repeatedly, while there is no connection.
    func disconnected(since: Duration)
    /// The Logout is the next frame.
    func willLogOut()
    /// The session is over.
    func ended(_ error: RingfleetError, isLogout: Bool)
}

extension SessionPart {
    var isActive: Bool { false }
    var needsConnection: Bool { isActive }
    var grace: Duration? { nil }
    var wantsLogin: Bool { false }
    var hasMedia: Bool { false }
    var needsNewLogin: Bool { false }
    var isLoginOutdated: Bool { false }
    var logoutReadiness: LogoutReadiness { .ready }

    func prepare(_ login: inout Login) {}
    func welcomed(_ welcome: Welcome) {}
    func receive(_ frame: ServerFrame) {}
    func wokeUp() {}
    func willLogOut() {}
    func connectionSurvivedSleep() {}
    func disconnected(since: Duration) {}
    func ended(_ error: RingfleetError, isLogout: Bool) {}
}

enum LogoutReadiness: Comparable {
    /// The device has confirmed an accept, so the Logout must wait for the outcome.
    case undecided
    /// The node may lack the report of an accept, so a lost connection must be replaced even after the Logout.
    case unsettled
    case ready
}
