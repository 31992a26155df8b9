const { Client } = require("ringfleet");
const AgoraRTM = require("ringfleet/rtm");
const { signToken } = require("ringfleet/server");

void signToken("alice", { secret: "s".repeat(32) });
if (new Client("ws://localhost:8080").connection !== "disconnected" || AgoraRTM.ConnectionState.ABORTED !== "ABORTED")
  throw new Error("the CommonJS modules are not what they say");
