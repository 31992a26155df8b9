import Foundation
import Ringfleet

/// The node and the token that the user has entered. A real app fetches tokens from its server, and keeps its
/// credentials in the keychain.
struct Account: Codable {
    var address = ""
    var token = ""
    var device = UUID().uuidString

    static var saved: Account? {
        get { UserDefaults.standard.data(forKey: "account").flatMap { try? JSONDecoder().decode(Self.self, from: $0) } }
        set { UserDefaults.standard.set(try? JSONEncoder().encode(newValue), forKey: "account") }
    }

    func makeClient() throws -> Client {
        var configuration = Client.Configuration(urls: [URL(string: address)].compactMap { $0 })
        configuration.device = device
        configuration.token = { token.trimmingCharacters(in: .whitespacesAndNewlines) }
        return try Client(configuration)
    }
}
