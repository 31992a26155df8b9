import Foundation

/// Describes the program that the client runs in.
enum Program {
    /// Whether it is an app or an app's extension, and not a program for the command line or a server.
    static let isApp = ["app", "appex"].contains(Bundle.main.bundleURL.pathExtension)

    /// Tells the developer of a fault that the program may not be listening for.
    static func warn(_ text: String) {
        try? FileHandle.standardError.write(contentsOf: Data("ringfleet: \(text)\n".utf8))
    }
}
