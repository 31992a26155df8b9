import Foundation
import Ringfleet
import RingfleetCallKit
import RingfleetWebRTC
import SwiftUI

struct PhoneView: View {
    @ObservedObject var phone: CallKitPhone
    let engine: WebRTCEngine
    @State private var account = Account.saved ?? Account()
    @State private var callee = ""
    @State private var problem: String?

    var body: some View {
        List {
            Text(problem ?? phone.error?.localizedDescription ?? phone.connection.rawValue)
            ForEach(phone.calls) { call in
                if let media = engine[call.id] { CallView(call: call, phone: phone, media: media) }
            }
            if let client = phone.client, phone.calls.isEmpty {
                TextField("User", text: $callee)
                button("Call") { _ = try client.call(callee) }
                button("Video call") { _ = try client.call(callee, video: true) }
                button("Sign out") {
                    Account.saved = nil
                    await phone.signOut()
                }
            }
            if phone.client == nil {
                TextField("Node, such as ws://my-mac.local:8080", text: $account.address)
                TextField("Token", text: $account.token)
                button("Sign in") {
                    await phone.signIn(try account.makeClient())
                    Account.saved = account
                }
            }
        }
        .textInputAutocapitalization(.never)
        .autocorrectionDisabled()
    }

    private func button(_ title: String, action: @escaping @MainActor () async throws -> Void) -> some View {
        Button(title) {
            problem = nil
            Task {
                do { try await action() } catch { problem = error.localizedDescription }
            }
        }
    }
}
