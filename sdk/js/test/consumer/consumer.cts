import ringfleet = require("ringfleet");
import AgoraRTM = require("ringfleet/rtm");

const client: ringfleet.Client = new ringfleet.Client("ws://localhost:8080", { user: "alice" });
export const state: string = client.connection;
export const rtm: AgoraRTM.RtmClient = AgoraRTM.createInstance("ws://localhost:8080");
