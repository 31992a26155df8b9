// What the module AgoraRtmKit needs beyond the public API: requests that begin before the method returns, the errors
// of calls that break a rule, and events of all kinds in one order. An observer runs among the client's effects, so it
// must return at once.

extension Client {
    /// Whether the client has a session that is not logging out.
    package var isLoggedIn: Bool { core.read { core.session.isOpen } }

    /// The login fails with its first connection, because apps for Agora's interface have their own retries.
    package func beginLogin(as user: String) -> Attempt<Void> {
        core.run { core.session.login(as: user, retrying: false) }
    }

    package func beginLogout() -> Promise<Void> {
        core.run { core.session.logOut() }
    }

    package func beginRenewal(_ token: String) -> Attempt<Void> {
        core.run { core.renewal.renew(token) }
    }

    package func beginMessage(_ text: String, to user: String) throws -> Attempt<Bool> {
        try core.run { try core.peerMessages.send(text, to: user) }
    }

    package func observeConnection(_ observer: @escaping @Sendable (ConnectionChange) -> Void) {
        core.read { core.session.connectionChanges.observe(observer) }
    }

    package func observeInvitations(_ observer: @escaping @Sendable (Invitation) -> Void) {
        core.run { core.arrivals.invitations.observe(observer) }
    }
}

extension Invitation {
    /// Calls the observer with the current status, and again after each change.
    package func observe(_ observer: @escaping @Sendable (Status) -> Void) {
        core.run {
            core.scheduler.afterUnlock { [status = record.status] in observer(status) }
            if record.outcome == nil { record.updates.observe(observer) }
        }
    }

    package func tryCancel() -> RingfleetError.Code? {
        core.run { core.invitations.cancel(record) }
    }

    package func reply(accept: Bool, response: String) -> RingfleetError.Code? {
        let repaired = Check.repaired(response)
        if accept && !repaired.utf8.elementsEqual(response.utf8) { return .invalidArgument }
        return core.run { core.invitations.reply(to: record, accept: accept, response: repaired) }
    }
}
