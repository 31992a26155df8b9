import Foundation
import Ringfleet
import RingfleetWebRTC
import Security
import Testing
import WebRTC

extension DeviceTests {
    @MainActor
    struct RelayTests {
        // Certificates from `openssl req -x509`, with the basic constraints CA:TRUE and CA:FALSE.
        private let authority = """
            MIIBEDCBw6ADAgECAhQ8ZqW82lSQ0SsJDgBNnXJWoNYvMDAFBgMrZXAwDDEKMAgGA1UEAwwBYTAgFw0yNjEyMzExNjQwNDBaGA8y
            MTI2MTIwNzE2NDA0MFowDDEKMAgGA1UEAwwBYTAqMAUGAytlcAMhAEp66Oj0djTmGjAedAW2jdHdIs0pjoftONydkWGXUa4xozUw
            MzASBgNVHRMBAf8ECDAGAQH/AgEAMB0GA1UdDgQWBBRhS1xX6iive91Cls/o7jOYL3vnizAFBgMrZXADQQC65cXGZFC+tmZtxnwD
            mPOQGKH16HiHjPMexlNc55xVMm5KPMlrcP3gZOaF+F+1bi8H11l2fFwVu6YKmkAfUnEL
            """
        private let server = """
            MIIBCjCBvaADAgECAhRVnXaFsqBYmj7mG3NZbkgkO/oKSzAFBgMrZXAwDDEKMAgGA1UEAwwBczAgFw0yNjEyMzExNjQwNDBaGA8y
            MTI2MTIwNzE2NDA0MFowDDEKMAgGA1UEAwwBczAqMAUGAytlcAMhAIEJBUpgWWmwzEKABNfbxOgNL3fcPmlokFFf/tDWUfy3oy8w
            LTAMBgNVHRMBAf8EAjAAMB0GA1UdDgQWBBTvFZMhSzVgpkhEy8elyE+SY1klNjAFBgMrZXADQQCC5FrxmxQIiPzlw8vQrQ/rG7W6
            daRrujiYMQJ9uPhRpVBTrz+DHd0isc7v+6dnvDm8+mckfWZDfNg6BrLH5AEP
            """

        @Test func aRelayIsCheckedWithTheSystemsAuthorities() async throws {
            let authority = try #require(Data(base64Encoded: authority, options: .ignoreUnknownCharacters))
            let server = try #require(Data(base64Encoded: server, options: .ignoreUnknownCharacters))
            let client = try Client(url: try await TestNode.url(), user: TestNode.newUser("ann"))
            try await client.login()
            let before = Backend.connections.last
            let relay = IceServer(urls: ["turns:relay.test:443?transport=tcp"], username: "u", credential: "c")
            let call = try client.call("nobody")
            CallMedia(call, ice: IceConfiguration(servers: [relay]))
            try await until("the connection") { Backend.connections.last !== before }
            let verifier = try #require(Backend.connections.last?.certificateVerifier)

            systemCertificates = [:]
            #expect(!verifier.verify(authority))
            #expect(!verifier.verify(server))
            systemCertificates = [authority: nil, server: "relay.test"]
            #expect(verifier.verify(authority))
            #expect(verifier.verify(server))
            systemCertificates = [server: "elsewhere.test"]
            #expect(!verifier.verify(server), "the owner of another site could sign a certificate for the relay")
            let acceptedParts: [Int] = authority.indices.filter { verifier.verify(Data(authority[..<$0])) }
            #expect(acceptedParts.isEmpty)
            await client.logout()
        }
    }
}
