#if os(iOS) || RINGFLEET_STUBS
import AVFoundation
import Combine
import Foundation
import Network
@_spi(Modules) import Ringfleet
import UIKit
import UserNotifications

/// Connects a client to CallKit, PushKit, the audio session, the network monitor and the app's life cycle.
///
/// Create one while the app launches, and keep it, because iOS may start the app only to deliver a push. It logs the
/// client in when the app becomes active. The app makes, accepts, holds and ends calls with `Client` and `Call`.
@MainActor
public final class CallKitPhone: ObservableObject {
    /// Nil while no user is signed in.
    @Published public private(set) var client: Client?
    @Published public private(set) var connection = ConnectionState.disconnected
    /// The calls that have not ended, the oldest first. The media engine already has each of them.
    @Published public private(set) var calls: [Call.Status] = []
    @Published public private(set) var mutedCalls: Set<UUID> = []
    @Published public internal(set) var isSpeakerOn = false
    /// The last failure of the connection, the push registration, CallKit or the audio session. A change of
    /// ``connection`` replaces it.
    @Published public internal(set) var error: (any Error)?

    private(set) var coordinator: CallCoordinator?

    private let options: Options
    private let media: any MediaEngine
    private let audio: AudioSession
    private let screen: CallKitScreen
    private let network = NWPathMonitor()
    private var pushes: PushReceiver?
    private var observers: [Observer] = []
    private var tasks = TaskBag()
    private var isInForeground = false
    /// The user has opened the app or signed in, and no login has succeeded since. Nothing else causes a login here,
    /// because a login may end the user's call on another device.
    private var needsLogin = false
    /// While this is set, nothing may log in or register for pushes, because that would undo the sign-out.
    private var isSigningOut = false
    /// The push token that this session has registered, or is registering.
    private var registeredToken: Data?

    /// Pass nil as the client only if no user is signed in, because the next push then removes its registration.
    public init(client: Client?, media: any MediaEngine, options: Options = Options()) {
        self.options = options
        self.media = media
        audio = AudioSession(media: media, ringback: options.ringback)
        screen = CallKitScreen(options, audio: audio)
        audio.phone = self
        screen.phone = self
        if let client { attach(client) }
        if options.pushApp != nil { pushes = PushReceiver(phone: self) }
        observers = [
            Observer(UIApplication.didBecomeActiveNotification) { [weak self] in self?.becomeActive() },
            Observer(UIApplication.didEnterBackgroundNotification) { [weak self] in self?.enterBackground() },
        ]
        network.pathUpdateHandler = { @Sendable [weak self] _ in
            guard let self else { return }
            Task { @MainActor in
                self.client?.networkChanged()
                self.logInIfNeeded()
            }
        }
        network.start(queue: .main)
        // The app may be active already. The check waits, because an App's initializer has no UIApplication yet.
        Task { if !isInForeground && UIApplication.shared.applicationState == .active { becomeActive() } }
    }

    /// The call of one of ``calls``, to act on it. Nil once it has ended.
    public subscript(id: UUID) -> Call? {
        client?.calls.first { $0.id == id }
    }

    /// Does the same as `Call.mute`, and updates the media and ``mutedCalls`` before it returns.
    public func setMuted(_ isMuted: Bool, for id: UUID) {
        self[id]?.mute(isMuted)
        followCalls()
    }

    /// The choice lasts until the last call ends. A video call begins on the speaker unless there is a headset.
    public func setSpeaker(_ isOn: Bool) {
        audio.setSpeaker(isOn)
    }

    /// Signs the current user out, and continues with another client. ``error`` shows if its login fails.
    public func signIn(_ client: Client) async {
        while self.client != nil { await signOut() }
        attach(client)
    }

    /// Hangs up, removes the push registration and logs out. Without a network this takes about 30 seconds.
    public func signOut() async {
        guard let client else { return }
        isSigningOut = true
        for call in client.calls { call.hangUp() }
        // If the login keeps failing, the next push removes the registration.
        let isLoginFailing = connection == .connecting && error != nil
        if pushes != nil && !isLoginFailing { await unregisterPush(of: client) }
        await client.logout()
        guard client === self.client else { return }
        isSigningOut = false
        (self.client, coordinator, tasks) = (nil, nil, TaskBag())
        (connection, registeredToken, error) = (.disconnected, nil, nil)
        followCalls()
    }

    func receive(_ push: Push, completion: @escaping CallCoordinator.Completion) {
        if let coordinator, !isSigningOut { return coordinator.receive(push, completion: completion) }
        CallCoordinator.reject(push, on: screen, using: options.transport, completion: completion)
    }

    func registerPush() {
        guard !isSigningOut else { return }
        guard let client, client.isLoggedIn, let app = options.pushApp else { return }
        guard let token = pushes?.token, token != registeredToken else { return }
        registeredToken = token
        Task {
            do {
                try await client.registerPush(PushRegistration(app: app, token: token, sandbox: options.sandbox))
            } catch {
                if client === self.client { (self.error, registeredToken) = (error, nil) }
            }
        }
    }

    /// A client with a random device id finds the registration of an earlier start only by its token.
    private func unregisterPush(of client: Client) async {
        do {
            try await client.unregisterPush()
        } catch {
            guard (error as? RingfleetError)?.code == .invalidArgument else { return }
            guard let app = options.pushApp, let token = pushes?.token else { return }
            try? await client.unregisterPush(PushRegistration(app: app, token: token, sandbox: options.sandbox))
        }
    }

    private func attach(_ client: Client) {
        self.client = client
        if media.handlesGroups { client.handleGroups() }
        connection = client.connection
        coordinator = CallCoordinator(client: client, system: screen)
        tasks.add { [weak self, changes = client.callChanges] in
            for await _ in changes { self?.followCalls() }
        }
        tasks.add { [weak self, changes = client.connectionChanges] in
            for await change in changes where !Task.isCancelled { self?.follow(change) }
        }
        needsLogin = true
        if isInForeground { becomeActive() } else { client.suspend() }
        registerPush()
    }

    func followCalls() {
        let (current, known) = (client?.calls ?? [], calls.map(\.id))
        for call in current where !known.contains(call.id) { media.add(call) }
        calls = current.map(\.status)
        let wereMuted = mutedCalls
        mutedCalls = Set(calls.filter(\.isMuted).map(\.id))
        for call in calls where call.isMuted != wereMuted.contains(call.id) {
            media.setMuted(call.isMuted, for: call.id)
        }
        audio.follow(calls)
    }

    private func follow(_ change: ConnectionChange) {
        (connection, error) = (change.state, change.error)
        if change.state == .disconnected { registeredToken = nil }
        guard change.state == .connected else { return }
        needsLogin = false
        registerPush()
    }

    /// The app also becomes active after an alert of the system. The first login may have failed during the alert
    /// about the local network.
    private func becomeActive() {
        if !isInForeground { (isInForeground, needsLogin) = (true, true) }
        guard let client else { return }
        client.resume()
        logInIfNeeded()
        guard options.asksForPermissions else { return }
        AVCaptureDevice.requestAccess(for: .audio) { @Sendable _ in }
        guard options.notifiesOfMissedCalls else { return }
        UNUserNotificationCenter.current().requestAuthorization(options: .alert) { @Sendable _, _ in }
    }

    private func enterBackground() {
        isInForeground = false
        client?.suspend()
    }

    /// Each failure arrives as a change of the connection.
    private func logInIfNeeded() {
        guard isInForeground, needsLogin, !isSigningOut, let client else { return }
        if client.isLoggedIn { needsLogin = false } else { client.beginLogin() }
    }
}
#endif
