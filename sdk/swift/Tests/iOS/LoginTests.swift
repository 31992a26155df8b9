import Ringfleet
import RingfleetCallKit
import Testing
import UIKit

extension DeviceTests {
    @MainActor
    struct LoginTests {
        @Test func aPhoneThatIsCreatedInAnOpenAppLogsIn() async throws {
            UIApplication.shared.applicationState = .active
            defer { UIApplication.shared.applicationState = .background }
            try await Device.run { device in
                try await device.welcome()
                try await until("the login") { device.phone.connection == .connected }
            }
        }

        @Test func theEngineTurnsOnGroups() async throws {
            try await Device.run { device in
                Device.openApp()
                let login = try await device.node.welcome()
                #expect(login["groups"] as? Bool == true)
            }
        }

        @Test func aLoginThatReachesNoNodeIsRepeated() async throws {
            try await Device.run { device in
                Device.openApp()
                try await failLogin(of: device)
                try await until("the next attempt") {
                    device.node.advance(by: .seconds(1))
                    return device.node.hasSocket
                }
                try await device.welcome()
                try await until("the login") { device.phone.connection == .connected }
            }
        }

        @Test func theAttemptsPauseInTheBackgroundUntilAPushNeedsTheLogin() async throws {
            try await Device.run { device in
                Device.openApp()
                try await failLogin(of: device)
                device.client.suspend()
                device.node.advance(by: .seconds(60))
                device.client.networkChanged()
                #expect(!device.node.hasSocket)
                _ = try await device.ring()
            }
        }

        @Test func signingOutClearsTheError() async throws {
            try await Device.run { device in
                Device.openApp()
                try await failLogin(of: device)
                await device.phone.signOut()
                #expect(device.phone.error == nil)
            }
        }

        private func failLogin(of device: Device) async throws {
            try await until("a login") { device.phone.connection == .connecting }
            device.node.advance(by: .seconds(60))
            try await until("its failure") { device.phone.error != nil }
        }
    }
}
