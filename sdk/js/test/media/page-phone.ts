/** The part of the browser's phone that runs in the page. */

import { Client } from "../../src/index.js";
import type { Call } from "../../src/index.js";
import { connect } from "../../src/webrtc.js";
import { listen, tone } from "./tones.js";

export function start(url: string, user: string, hz: number): void {
  const client = new Client(url, { user, joinable: true });
  /** Whether this side leaves ICE restarts to the other side. */
  let passive = false;

  const talk = (call: Call) => {
    const sound = tone(hz);
    connect(call, () => {
      const connection = new RTCPeerConnection();
      connection.addTrack(sound.getTracks()[0]!, sound);
      connection.ontrack = ({ track }) => listen(new MediaStream([track]), (heard) => console.log(`hears ${heard}`));
      const restart = connection.restartIce.bind(connection);
      connection.restartIce = () => {
        if (!passive) restart();
      };
      Object.assign(window, { connection, restart });
      return connection;
    });
    void call.ended.then(() => console.log("ended"));
  };

  const command = (line: string) => {
    const [verb, peer] = line.split(" ");
    if (verb === "call") talk(client.call(peer!));
    else if (verb === "passive") passive = true;
    else if (verb === "hangup") void client.calls[0]!.hangUp();
    else client.calls[0]!.hold(verb === "hold");
  };

  Object.assign(window, { command });
  client.on("rejoined", talk);
  client.on("call", (call) => {
    void call.accept();
    talk(call);
  });
  void client.login().then(() => console.log("ready"));
}
