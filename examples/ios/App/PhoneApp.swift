import RingfleetCallKit
import RingfleetWebRTC
import SwiftUI

@main
struct PhoneApp: App {
    let engine = WebRTCEngine()
    let phone: CallKitPhone

    init() {
        let options = CallKitPhone.Options(pushApp: "ios-voip", sandbox: true)
        phone = CallKitPhone(client: try? Account.saved?.makeClient(), media: engine, options: options)
    }

    var body: some Scene {
        WindowGroup { PhoneView(phone: phone, engine: engine) }
    }
}
