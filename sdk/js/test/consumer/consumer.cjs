const { Client } = require("ringfleet");
const AgoraRTM = require("ringfleet/rtm");

if (new Client("ws://localhost:8080").connection !== "disconnected" || AgoraRTM.ConnectionState.ABORTED !== "ABORTED")
  throw new Error("the CommonJS modules are not what they say");
