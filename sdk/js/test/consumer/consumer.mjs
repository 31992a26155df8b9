import { Client } from "ringfleet";
import "ringfleet/ui";
import AgoraRTM, { createInstance } from "ringfleet/rtm";
import { signToken } from "ringfleet/server";

await signToken("alice", { secret: "s".repeat(32) });
if (new Client("ws://localhost:8080").connection !== "disconnected" || AgoraRTM.createInstance !== createInstance)
  throw new Error("the ES modules are not what they say");
