import Foundation
import Ringfleet

/// Opens a WebSocket that stands for a platform's socket, and a tunnel in it.
struct Tunneled: Transport {
    private struct Both: Socket {
        let platform: Locked<(any Socket)?>
        let tunnel: Locked<(any Socket)?>

        func send(_ text: String) {
            tunnel.withLock { $0 }?.send(text)
        }

        func close() {
            let hasTunnel = tunnel.withLock { $0 != nil }
            (hasTunnel ? tunnel : platform).withLock { $0 }?.close()
        }
    }

    func connect(to url: URL, subprotocol: String, events: @escaping @Sendable (SocketEvent) -> Void) -> any Socket {
        let both = Both(platform: Locked(nil), tunnel: Locked(nil))
        let tunnels = TunnelClient { message in
            let platform = both.platform.withLock { $0 }
            platform?.send(message)
            if message.hasPrefix("close ") { platform?.close() }
        }
        both.platform.withLock { socket in
            socket = SystemTransport().connect(to: url, subprotocol: subprotocol) { event in
                switch event {
                case .opened:
                    both.tunnel.withLock { $0 = tunnels.connect(to: url, subprotocol: subprotocol, events: events) }
                case .received(let message):
                    tunnels.receive(message)
                case .closed, .refused:
                    if both.tunnel.withLock({ $0 == nil }) { events(event) } else { tunnels.disconnected() }
                }
            }
        }
        return both
    }

    func perform(_ request: HTTPRequest, completion: @escaping @Sendable (HTTPResponse?) -> Void) {
        SystemTransport().perform(request, completion: completion)
    }
}
