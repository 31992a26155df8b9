import UIKit

/// Keeps the display on while any call shows video. Afterwards the app's own setting applies again.
@MainActor
enum Display {
    private static var callsWithVideo: Set<UUID> = []
    private static var appsSetting = false

    static func setShowsVideo(_ showsVideo: Bool, in call: UUID) {
        guard showsVideo != callsWithVideo.contains(call) else { return }
        let application = UIApplication.shared
        if callsWithVideo.isEmpty { appsSetting = application.isIdleTimerDisabled }
        if showsVideo { callsWithVideo.insert(call) } else { callsWithVideo.remove(call) }
        application.isIdleTimerDisabled = appsSetting || !callsWithVideo.isEmpty
    }
}
