import Ringfleet
import RingfleetWebRTC
import Testing
import WebRTC

extension DeviceTests {
    @MainActor
    struct GroupMediaTests {
        @Test func threeMembersSeeEachOtherAndTwoGoOn() async throws {
            var configuration = Client.Configuration(urls: [try await TestNode.url()])
            configuration.groups = true
            let users = ["alice", "bob", "carol"].map { TestNode.newUser($0) }
            let clients = try users.map { user in
                configuration.user = user
                return try Client(configuration)
            }
            let incoming = clients.dropFirst().map(\.incomingCalls)
            for client in clients { try await client.login() }
            let call = try clients[0].callOpen(users, video: true)
            var media = [CallMedia(call)]
            for calls in incoming {
                let guest = try await calls.first()
                media.append(CallMedia(guest))
                guest.accept()
            }
            try await until("all videos") { media.allSatisfy { $0.memberVideos.count == 2 } }
            call.hangUp()
            let remaining: [[String]] = [[], [users[2]], [users[1]]]
            try await until("two videos") { media.map { Array($0.memberVideos.keys) } == remaining }
            #expect(media[1].remoteVideo === media[1].memberVideos[users[2]])
            for client in clients { await client.logout() }
            try await until("the cameras to stop") { RTCCameraVideoCapturer.running.isEmpty }
        }
    }
}
