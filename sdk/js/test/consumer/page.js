import { Client } from "ringfleet";
import "ringfleet/ui";
import AgoraRTM from "ringfleet/rtm";

const client = new Client("ws://localhost:8080", { user: "alice" });
const invitation = AgoraRTM.createInstance("ws://localhost:8080").createLocalInvitation("bob");
if (client.connection !== "disconnected" || invitation.state !== "IDLE") throw new Error("the bundle is broken");
