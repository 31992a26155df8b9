#if os(iOS) || RINGFLEET_STUBS
import Foundation
import Ringfleet

extension CallKitPhone {
    public struct Options: Sendable {
        /// The name of the nodes' push app for `apns-voip`. Without it the phone rings only while the app is open.
        public var pushApp: String?
        /// The app is signed for development, so its push token belongs to the sandbox of APNs.
        public var sandbox: Bool
        /// The name of a sound file in the app's bundle.
        public var ringtone: String?
        /// The content of the sound file that a caller hears while it rings. Nil is silence.
        public var ringback: Data? = Ringback.standard
        /// A PNG of 40 by 40 points for the app's button on the call screen.
        public var icon: Data?
        public var includesCallsInRecents = true
        /// Turn it off if the app also registers for `apns-alert`, because the nodes then push missed calls.
        public var notifiesOfMissedCalls = true
        /// Asks for the microphone and for notifications when a user is signed in and the app is open, because iOS
        /// cannot ask on the lock screen.
        public var asksForPermissions = true
        /// Stops the pushes that arrive while no user is signed in. Set it if the client has a transport of its own.
        public var transport: any Transport = SystemTransport()

        public init(pushApp: String? = nil, sandbox: Bool = false) {
            self.pushApp = pushApp
            self.sandbox = sandbox
        }
    }
}
#endif
