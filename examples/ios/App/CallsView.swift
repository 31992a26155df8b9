import Ringfleet
import SwiftUI

struct CallsView: View {
    @ObservedObject var model: ClientModel
    @State private var callee = ""

    var body: some View {
        List {
            Text(model.error?.message ?? model.connection.rawValue)
            TextField("User", text: $callee)
            Button("Call") { _ = try? model.client.call(callee) }
            ForEach(model.calls) { call in
                Text((call.peerName ?? call.peer) + ": " + call.state.rawValue)
                if call.direction == .incoming && call.state == .ringing {
                    Button("Accept") { model[call.id]?.accept() }
                }
                Button("Hang up") { model[call.id]?.hangUp() }
            }
        }
    }
}
