import Foundation
import Network
import PushKit
import Ringfleet
import UserNotifications

/// The app's client, with its connections to PushKit, CallKit and the network monitor.
///
/// It is created when the app starts, because iOS may start the app only to deliver a push.
@MainActor
final class Phone: NSObject, @preconcurrency PKPushRegistryDelegate {
    let model: ClientModel

    private let client: Client
    private let screen: CallKitScreen
    private let coordinator: CallCoordinator
    private let registry = PKPushRegistry(queue: .main)
    private let network = NWPathMonitor()
    private var isInForeground = false

    init(client: Client) {
        self.client = client
        model = ClientModel(client)
        screen = CallKitScreen()
        coordinator = CallCoordinator(client: client, system: screen)
        super.init()
        screen.coordinator = coordinator
        registry.delegate = self
        registry.desiredPushTypes = [.voIP]
        network.pathUpdateHandler = { @Sendable _ in client.networkChanged() }
        network.start(queue: .main)
        client.suspend()  // A push starts the app in the background.
    }

    func enterForeground() {
        if isInForeground { return }
        isInForeground = true
        client.resume()
        logIn()
        UNUserNotificationCenter.current().requestAuthorization(options: .alert) { @Sendable _, _ in }
    }

    func enterBackground() {
        isInForeground = false
        client.suspend()
    }

    func pushRegistry(_ registry: PKPushRegistry, didUpdate pushCredentials: PKPushCredentials, for type: PKPushType) {
        // PushKit also calls this when a push starts the app. A new login could then end a call on another device.
        if isInForeground || client.connection == .suspended { logIn() }
    }

    func pushRegistry(
        _ registry: PKPushRegistry, didReceiveIncomingPushWith payload: PKPushPayload, for type: PKPushType,
        completion: @escaping () -> Void
    ) {
        coordinator.receive(Push(payload.dictionaryPayload)) { completion() }
    }

    private func logIn() {
        Task {
            do {
                try await client.login()
                guard let token = registry.pushToken(for: .voIP) else { return }
                try await client.registerPush(PushRegistration(app: "ios-voip", token: token, sandbox: true))
            } catch {
                print("ringfleet: \(error)")
            }
        }
    }
}
