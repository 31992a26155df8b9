import { RTCView } from "@livekit/react-native-webrtc";
import { useState, useSyncExternalStore } from "react";
import type { ReactElement } from "react";
import { Alert, Button, Text, TextInput, View } from "react-native";
import { client, phone } from "./phone";

const screen = { flex: 1, justifyContent: "center", gap: 8, padding: 48 } as const;

export function App(): ReactElement {
  const { call, muted, speaker, localVideo, remoteVideo } = useSyncExternalStore(phone.subscribe, phone.getState);
  if (!call) return <Dialer />;
  // The other side can add users, who then get the camera and the microphone, so the screen names all members.
  const members = call.members.filter((member) => member.state !== "left");
  const names = members.map((member) => member.name || member.user).join(", ") || call.peerName || call.peer;
  return (
    <View style={screen}>
      <Text>
        {names}: {call.peerHeld ? "on hold" : call.state === "active" ? call.media : call.state}
      </Text>
      {call.members.some((member) => member.muted) && <Text>The other side is muted</Text>}
      {call.qualityReason && <Text>Poor sound: {call.qualityReason}</Text>}
      {remoteVideo && <RTCView streamURL={remoteVideo} style={{ flex: 3 }} />}
      {localVideo && <RTCView streamURL={localVideo} style={{ flex: 1 }} />}
      {call.direction === "incoming" && call.state === "ringing" && (
        <Button title="Answer" onPress={() => call.accept()} />
      )}
      <Button title={muted ? "Unmute" : "Mute"} onPress={() => phone.setMuted(!muted)} />
      <Button title={speaker ? "Earpiece" : "Speaker"} onPress={() => phone.setSpeaker(!speaker)} />
      <Button title={call.held ? "Resume" : "Hold"} onPress={() => call.hold(!call.held)} />
      {call.video && (
        <Button title={localVideo ? "Camera off" : "Camera on"} onPress={() => phone.setCamera(!localVideo)} />
      )}
      {localVideo && <Button title="Other camera" onPress={() => phone.switchCamera()} />}
      <Button title="Hang up" onPress={() => call.hangUp()} />
    </View>
  );
}

function Dialer(): ReactElement {
  const [user, setUser] = useState("bob");
  const dial = (video: boolean) => {
    try {
      client.call(user, { video });
    } catch (error) {
      Alert.alert("No call", String(error));
    }
  };
  return (
    <View style={screen}>
      <TextInput placeholder="Whom to call" autoCapitalize="none" value={user} onChangeText={setUser} />
      <Button title="Call" onPress={() => dial(false)} />
      <Button title="Video call" onPress={() => dial(true)} />
    </View>
  );
}
