import Foundation
import Ringfleet
import SwiftUI

@main
struct PhoneApp: App {
    @Environment(\.scenePhase) private var scenePhase
    private let phone: Phone

    init() {
        do {
            phone = Phone(client: try Self.makeClient())
        } catch {
            fatalError("correct the settings in makeClient: \(error)")
        }
    }

    var body: some Scene {
        WindowGroup {
            CallsView(model: phone.model)
        }
        .onChange(of: scenePhase) { phase in
            if phase == .active { phone.enterForeground() }
            if phase == .background { phone.enterBackground() }
        }
    }

    /// These settings are for a node in development mode. A real app passes `token` instead of `user`.
    private static func makeClient() throws -> Client {
        let device = UserDefaults.standard.string(forKey: "device") ?? UUID().uuidString
        UserDefaults.standard.set(device, forKey: "device")
        return try Client(url: URL(string: "ws://127.0.0.1:8080")!, user: "alice", device: device)
    }
}
