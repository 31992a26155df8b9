/** The events about members. `EventKind` lacks their kinds, so that a switch over all its cases keeps compiling. */

import type { EventData, WebhookEvent } from "./events.js";

/** A user has joined or left a group call. */
export interface MemberEvent extends Omit<WebhookEvent, "type"> {
  type: "com.ringfleet.invitation.member_joined" | "com.ringfleet.invitation.member_left";
  data: EventData & { call_id: string; member: string; stay: number };
}

/** Returns the event if it is a `member_joined` or a `member_left`. */
export function memberEvent(event: WebhookEvent | MemberEvent): MemberEvent | undefined {
  const { type } = event;
  return type === "com.ringfleet.invitation.member_joined" || type === "com.ringfleet.invitation.member_left"
    ? event
    : undefined;
}
