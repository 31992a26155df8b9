import { Client, RingfleetError } from "ringfleet";
import type { IncomingInvitation, Outcome } from "ringfleet";
import "ringfleet/ui";
import AgoraRTM from "ringfleet/rtm";
import type { LocalInvitation, RtmClient, RtmStatusCode } from "ringfleet/rtm";
import { createApi } from "ringfleet/server";
import { connect } from "ringfleet/webrtc";

const client = new Client("ws://localhost:8080", { user: "alice" });
client.on("invitation", (call: IncomingInvitation) => {
  void call.accept("coming");
});

export async function ring(): Promise<string> {
  const call = client.invite("bob", { content: "lunch?" });
  const end: Outcome = await call.ended;
  switch (end.outcome) {
    case "accepted":
    case "refused":
      return end.response;
    case "canceled":
      return end.reason;
    case "failed":
      return end.code;
  }
}

export const videoCall = () => connect(client.call("bob"), new RTCPeerConnection());

export const dial = () => document.querySelector("ringfleet-call")?.dial("bob", { video: true }).ended;

export const codeOf = (error: unknown) => (error instanceof RingfleetError ? error.code : "");

const rtm: RtmClient = AgoraRTM.createInstance("ws://localhost:8080");
const invitation: LocalInvitation = rtm.createLocalInvitation("bob");
invitation
  .on("LocalInvitationAccepted", (response) => response.trim())
  .on("LocalInvitationFailure", (reason) => reason);
export const ended = (state: RtmStatusCode.ConnectionState) => state === AgoraRTM.ConnectionState.ABORTED;

// @ts-expect-error there is no such event
client.on("invited", () => undefined);

const api = createApi("http://localhost:9190");
export const stage = async () => (await api.getInvitation({ invitationId: "1" })).invitation?.stage;
// @ts-expect-error there is no such field
export const misspelled = () => api.sendInvitation({ calee: "bob" });
