import { Client } from "ringfleet";
import AgoraRTM, { createInstance } from "ringfleet/rtm";

if (new Client("ws://localhost:8080").connection !== "disconnected" || AgoraRTM.createInstance !== createInstance)
  throw new Error("the ES modules are not what they say");
