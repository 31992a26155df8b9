/// Remembers the servers with which a connection has gathered its candidates. Only an ICE restart uses a later relay.
struct Gathering {
    /// ICE's user name fragment changes with each restart, so it identifies one gathering.
    private var fragment: String?
    private var urls: [String] = []

    var hasBegun: Bool { fragment != nil }

    /// Notes a local description, and the servers that the connection had for it.
    mutating func note(_ sdp: String, with configuration: IceConfiguration?) {
        let line = sdp.split(whereSeparator: \.isNewline).first { $0.hasPrefix("a=ice-ufrag:") }
        guard let line, String(line) != fragment else { return }
        fragment = String(line)
        urls = configuration?.servers.flatMap(\.urls) ?? []
    }

    func lacksRelay(of configuration: IceConfiguration) -> Bool {
        configuration.servers.flatMap(\.urls).contains { $0.lowercased().hasPrefix("turn") && !urls.contains($0) }
    }
}
