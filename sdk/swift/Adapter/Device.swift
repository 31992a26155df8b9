import Foundation
import Ringfleet

/// One client, with the refs of its invitations and calls.
@Loop
final class Device {
    private let name: String
    private let client: Client
    private let tokens: Tokens
    private let clock: any SessionClock
    private var invitations: [String: Invitation] = [:]
    private var groups: [String: GroupInvitation] = [:]
    private var calls: [String: Call] = [:]
    private var peerJoins: [Call: Int] = [:]
    private var memberJoins: [Call: [String: Int]] = [:]
    private var missed: [MissedCall] = []
    private var listeners: Set<String> = []
    private var tasks: [Task<Void, Never>] = []

    init(_ command: Command, script: Script?) throws {
        name = command["client"]
        tokens = Tokens(client: name)
        var configuration = Client.Configuration(urls: command.list("urls").compactMap(URL.init(string:)))
        if !command["user"].isEmpty { configuration.user = command["user"] }
        if !command["device"].isEmpty { configuration.device = command["device"] }
        if command.flag("tokens") {
            configuration.token = { [tokens] in try await tokens.ask(refused: false) }
            configuration.freshToken = { [tokens] in try await tokens.ask(refused: true) }
        }
        if !command["name"].isEmpty { configuration.name = command["name"] }
        configuration.picture = URL(string: command["picture"])
        configuration.callWaiting = command.flag("callWaiting")
        configuration.joinable = command.flag("joinable")
        configuration.groups = command.flag("groups")
        if command.flag("tunnel") { configuration.transport = Tunneled() }
        if let script {
            configuration.clock = script
            configuration.transport = Script.Network(script: script, client: name)
        }
        clock = configuration.clock
        client = try Client(configuration)

        read(client.connectionChanges) {
            $0.tell("connection", ["state": $1.state.rawValue, "code": $1.error?.code.rawValue])
        }
        read(client.turnedAway) { $0.tell("turnedAway", ["caller": $1.peer]) }
        if command.flag("messages") {
            read(client.messages) { $0.tell("message", ["from": $1.sender, "text": $1.text]) }
        }
        if command.flag("joinCrossing") {
            read(client.joinCrossing()) { device, crossing in
                let own = device.invitations.first { $0.value == crossing.own }?.key
                device.tell("joined", ["ref": device.adopt(crossing.incoming), "own": own])
            }
        }
        listen(command["listen"])
    }

    func stop() {
        for task in tasks { task.cancel() }
    }

    /// Returns the fields of the result.
    func handle(_ command: Command) async throws -> Fields {
        let ref = command["ref"]
        switch command["do"] {
        case "listen": listen(command["listen"])
        case "token": tokens.answer(command)
        case "login":
            try await client.login()
            return ["user": client.user]
        case "logout": await client.logout()
        case "suspend": client.suspend()
        case "resume": client.resume()
        case "networkChanged": client.networkChanged()
        case "invite", "inviteGroup", "call": return try start(command)
        case "expect": return ["ref": adopt(try client.expect(Push(command.object("push"))))]
        case "accept":
            try (calls[ref]?.invitation ?? find(ref, in: invitations)).accept(response: command["response"])
        case "refuse": try find(ref, in: invitations).refuse(response: command["response"])
        case "cancel": try groups[ref]?.cancel() ?? find(ref, in: invitations).cancel()
        case "hangUp": try find(ref, in: calls).hangUp(text: command["text"])
        case "add":
            let call = try find(ref, in: calls)
            let (callee, consulted) = (command["callee"], command.flag("consulted"))
            let adding = try call.beginAdd(callee, content: command["content"], consulted: consulted)
            return try await adding.result(in: call).fields
        case "transfer":
            let call = try find(ref, in: calls)
            try await call.beginTransfer(command["callee"], content: command["content"]).result(in: call)
        case "takeBack":
            let call = try find(ref, in: calls)
            try await call.beginTakeBack().result(in: call)
        case "returned":
            let returned = try find(ref, in: calls).returned
            return ["from": returned?.from, "reason": returned?.reason]
        case "iceConfiguration": return ["relayOnly": try await find(ref, in: calls).iceConfiguration().relayOnly]
        case "cancelAdd": try find(ref, in: calls).cancelAdd(command["callee"])
        case "send" where !command["user"].isEmpty:
            return ["delivered": try await find(ref, in: calls).send(command["text"], to: command["user"]).isDelivered]
        case "reportMedia" where !command["user"].isEmpty:
            try find(ref, in: calls).reportMedia(isConnected: command.flag("on"), from: command["user"])
        case "reportMedia": try find(ref, in: calls).reportMedia(isConnected: command.flag("on"))
        case "hold": try find(ref, in: calls).hold(command.flag("on"))
        case "mute": try find(ref, in: calls).mute(command.flag("on"))
        case "setCameraOff": try find(ref, in: calls).setCameraOff(command.flag("on"))
        case "reportMicrophone":
            try find(ref, in: calls).reportMicrophone(Call.MicrophoneState(rawValue: command["state"]) ?? .ok)
        case "reportMicrophoneSilence":
            try find(ref, in: calls).reportMicrophoneSilence(Call.MicrophoneSilence(rawValue: command["silence"]))
        case "reportStats":
            var stats = Call.Stats(
                received: command.number("received"), lost: command.number("lost"),
                outgoingLoss: command.number("outgoingLoss"), roundTrip: command.time("roundTripMs"),
                isRelayed: command.flag("relayed"))
            stats.concealed = command.number("concealed")
            stats.isOutgoingLossRepeated = command.flag("outgoingLossRepeated")
            try find(ref, in: calls).reportStats(stats, from: command["user"].isEmpty ? nil : command["user"])
        case "members": return ["members": try find(ref, in: calls).members.map(\.fields)]
        case "join": follow(try await client.join(command["id"]), as: ref)
        case "send": return ["delivered": try await find(ref, in: calls).send(command["text"]).isDelivered]
        default: return try await request(command)
        }
        return [:]
    }

    private func request(_ command: Command) async throws -> Fields {
        let time = Duration.milliseconds(command.number("ms"))
        let registration = PushRegistration(
            app: command["app"], token: command["token"], sandbox: command.flag("sandbox"))
        switch command["do"] {
        case "sendMessage":
            return ["delivered": try await client.sendMessage(command["text"], to: command["user"])]
        case "presence":
            let details = try await client.presence(command.list("users"))
            return [
                "presence": details.mapValues {
                    ["online": $0.isOnline, "inCall": $0.isInCall, "doNotDisturb": $0.hasDoNotDisturb]
                        .mapValues { $0.map { $0 ? "yes" : "no" } ?? "unknown" }
                }
            ]
        case "online":
            let online = try await client.online(command.list("users"))
            return ["online": Dictionary(command.list("users").map { ($0, online[$0]) }) { $1 }]
        case "setBusy": try client.setBusy(for: time, response: command["response"])
        case "setDoNotDisturb": try await client.setDoNotDisturb(for: time, response: command["response"])
        case "doNotDisturb":
            let state = try await client.doNotDisturb()
            return ["remainingMs": state?.remaining.milliseconds ?? 0, "response": state?.response]
        case "ongoingCalls": return ["calls": try await client.ongoingCalls().map(\.fields)]
        case "missedCalls":
            missed = try await client.missedCalls()
            return ["calls": missed.map(\.fields)]
        case "markMissedCallsSeen": try await client.markMissedCallsSeen(missed)
        case "deleteCalls": try await client.deleteCalls([command["id"]])
        case "clearCallLog": try await client.clearCallLog(until: missed[0].endedAt)
        case "recentCalls":
            let page = try await client.recentCalls(next: command["next"].isEmpty ? nil : command["next"])
            return ["calls": page.calls.map(\.fields), "next": page.next]
        case "registerPush": try await client.registerPush(registration)
        case "unregisterPush": try await client.unregisterPush(registration.app.isEmpty ? nil : registration)
        default: throw AdapterError(description: "unknown command \(command["do"])")
        }
        return [:]
    }

    private func start(_ command: Command) throws -> Fields {
        let (ref, callees) = (command["ref"], command.list("callees"))
        let (video, content, channel) = (command.flag("video"), command["content"], command["channelId"])
        let (expire, noResponse) = (command.time("expireMs"), command.time("noResponseMs"))
        switch command["do"] {
        case "invite":
            let invitation = try client.invite(
                command["callee"], video: video, content: content, channelID: channel, expire: expire,
                noResponse: noResponse)
            follow(invitation, as: ref)
        case "inviteGroup":
            let group = try client.inviteGroup(
                callees, open: command.flag("open"), video: video, content: content, channelID: channel, expire: expire,
                noResponse: noResponse)
            follow(group, as: ref)
        default:
            let call =
                if command.flag("open") {
                    try client.callOpen(
                        callees, video: video, content: content, channelID: channel, expire: expire,
                        noResponse: noResponse)
                } else if callees.count == 1 {
                    try client.call(
                        callees[0], video: video, content: content, channelID: channel, expire: expire,
                        noResponse: noResponse)
                } else {
                    try client.call(
                        callees, video: video, content: content, channelID: channel, expire: expire,
                        noResponse: noResponse)
                }
            if let same = calls.first(where: { $0.value == call }) { return ["same": same.key] }
            follow(call, as: ref)
        }
        return [:]
    }

    private func listen(_ kind: String) {
        guard listeners.insert(kind).inserted else { return }
        if kind == "call" {
            read(client.incomingCalls) { $0.tellIncoming($1.invitation.status, ref: $0.adopt($1)) }
        } else if kind == "invitation" {
            read(client.incomingInvitations) { $0.tellIncoming($1.status, ref: $0.adopt($1)) }
        }
    }

    private func tellIncoming(_ invitation: Invitation.Status, ref: String) {
        tell(
            "incoming",
            [
                "ref": ref, "id": invitation.invitationID, "callUuid": invitation.callUUID?.uuidString.lowercased(),
                "peer": invitation.peer, "content": invitation.content, "channelId": invitation.channelID,
            ] + invitation.looks)
    }

    /// Returns the ref of something that has arrived.
    private func adopt(_ invitation: Invitation) -> String {
        let ref = "in:" + (invitation.invitationID ?? "")
        if invitations[ref] != invitation { follow(invitation, as: ref) }
        return ref
    }

    private func adopt(_ call: Call) -> String {
        if let known = calls.first(where: { $0.value == call }) { return known.key }
        let ref = "in:" + (call.invitationID ?? "")
        if calls[ref] == nil || call.end == nil { follow(call, as: ref) }
        return ref
    }

    private func follow(_ invitation: Invitation, as ref: String) {
        invitations[ref] = invitation
        var state: Invitation.State?
        read(invitation.updates) { device, status in
            let about = status.looks + ["ref": ref, "id": status.invitationID]
            if status.state != state { device.tell("state", about + ["state": status.state.rawValue]) }
            state = status.state
            guard let outcome = status.outcome else { return }
            device.tell(
                "outcome", about + outcome.fields + ["peer": status.peer, "direction": status.direction.rawValue])
        }
    }

    private func follow(_ group: GroupInvitation, as ref: String) {
        groups[ref] = group
        for member in group.invitations { follow(member, as: ref + "/" + member.peer) }
        Task {
            guard let status = await (group.ended ?? group.invitations.last)?.status, let outcome = status.outcome
            else {
                return
            }
            let about =
                status.looks + ["ref": ref, "id": status.invitationID, "peer": status.peer, "direction": "outgoing"]
            tell("outcome", about + outcome.fields)
        }
    }

    private func follow(_ call: Call, as ref: String) {
        calls[ref] = call
        let messages = read(call.messages) {
            $0.tellPeerJoins(of: call, ref: ref)
            $0.tell("message", ["ref": ref, "from": $1.sender, "text": $1.text])
        }
        var last: Call.Status?
        read(call.updates) { device, status in
            defer { last = status }
            let about = status.looks + ["ref": ref, "id": status.invitationID]
            if status.state != last?.state { device.tell("state", about + ["state": status.state.rawValue]) }
            if let outcome = status.outcome, last?.outcome == nil {
                let sides: Fields = ["peer": status.peer, "direction": status.direction.rawValue]
                device.tell("outcome", about + outcome.fields + sides)
            }
            if status.peerState != last?.peerState {
                device.tell("peer", ["ref": ref, "state": status.peerState?.rawValue])
            }
            device.tellPeerJoins(of: call, ref: ref)
            device.tellMembers(status, of: call, ref: ref)
            if status.state == .active { device.tellChanged(status, ref: ref) }
            guard let end = status.end else { return }
            await messages.value
            let cause: Fields = ["reason": end.reason.rawValue, "by": end.by.rawValue, "text": end.text]
            let flags: Fields = [
                "moved": end.isMoved, "timeLimit": end.isTimeLimit, "nobodyCame": end.nobodyCame,
                "noMedia": end.noMedia,
            ]
            device.tell("ended", cause + flags + ["ref": ref, "talkMs": end.talkTime.milliseconds])
        }
    }

    private func tellPeerJoins(of call: Call, ref: String) {
        while peerJoins[call, default: 0] < call.peerJoins {
            peerJoins[call, default: 0] += 1
            tell("peerJoined", ["ref": ref])
        }
    }

    private func tellMembers(_ status: Call.Status, of call: Call, ref: String) {
        guard let id = status.groupID, status.end == nil else { return }
        tell("members", ["ref": ref, "groupId": id, "open": status.isOpen, "members": status.members.map(\.fields)])
        for member in status.members where member.joins > memberJoins[call]?[member.user] ?? 0 {
            memberJoins[call, default: [:]][member.user] = member.joins
            tell("memberJoined", ["ref": ref, "user": member.user])
        }
    }

    private func tellChanged(_ status: Call.Status, ref: String) {
        let remainingMs = status.endsAt.map { Int($0.timeIntervalSince(clock.date) * 1000) }
        let flags: Fields = [
            "held": status.isHeld, "peerHeld": status.isPeerHeld, "joinable": status.isJoinable,
            "muted": status.isMuted, "cameraOff": status.isCameraOff, "microphone": status.microphone.rawValue,
            "microphoneSilence": status.microphoneSilence?.rawValue,
            "quality": status.quality.rawValue, "qualityReason": status.qualityReason?.rawValue,
        ]
        let group: Fields = ["canAdd": status.canAdd, "roomUrl": status.room?.url, "roomToken": status.room?.token]
        tell("changed", flags + group + ["ref": ref, "media": status.media?.rawValue, "remainingMs": remainingMs])
    }

    @discardableResult
    private func read<Element: Sendable>(
        _ stream: AsyncStream<Element>, _ body: @escaping @Loop (Device, Element) async -> Void
    ) -> Task<Void, Never> {
        let task = Task {
            for await element in stream { await body(self, element) }
        }
        tasks.append(task)
        return task
    }

    private func tell(_ event: String, _ fields: Fields) {
        emit(event, fields + ["client": name])
    }

    private func find<Value>(_ ref: String, in table: [String: Value]) throws -> Value {
        guard let value = table[ref] else { throw AdapterError(description: "unknown ref \(ref)") }
        return value
    }
}

/// A token function that asks the runner.
@Loop
private final class Tokens {
    private static var lastAsk = 0

    private let client: String
    private var waiting: [Int: CheckedContinuation<String, any Error>] = [:]

    init(client: String) {
        self.client = client
    }

    func ask(refused: Bool) async throws -> String {
        Self.lastAsk += 1
        let ask = Self.lastAsk
        emit("token", ["client": client, "ask": ask, "refused": refused])
        return try await withCheckedThrowingContinuation { waiting[ask] = $0 }
    }

    func answer(_ command: Command) {
        let error = command["error"].isEmpty ? nil : AdapterError(description: command["error"])
        waiting.removeValue(forKey: command.number("ask"))?.resume(
            with: error.map { .failure($0) } ?? .success(command["token"]))
    }
}
