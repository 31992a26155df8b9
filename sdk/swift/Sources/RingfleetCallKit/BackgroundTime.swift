#if os(iOS) || RINGFLEET_STUBS
import UIKit

/// Keeps the app running for some time after the user has ended a call. Without a network the client repeats the
/// decline or the hang-up, but iOS suspends the app as soon as CallKit has no call.
@MainActor
final class BackgroundTime {
    /// iOS allows about 30 seconds.
    private static let duration = Duration.seconds(20)

    private var task = UIBackgroundTaskIdentifier.invalid

    static func request() {
        let time = BackgroundTime()
        time.task = UIApplication.shared.beginBackgroundTask { time.end() }
        Task {
            try? await Task.sleep(for: duration)
            time.end()
        }
    }

    private func end() {
        if task != .invalid { UIApplication.shared.endBackgroundTask(task) }
        task = .invalid
    }
}
#endif
