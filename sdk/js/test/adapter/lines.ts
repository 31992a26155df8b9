/** The lines that the adapter reads and writes (sdk/conformance/README.md). */

import type { MediaStats, MicrophoneSilence, MicrophoneState, Push } from "../../src/index.js";

/** A command of the runner. An absent field is zero or empty. */
export interface Command extends MediaStats {
  n: number;
  do: string;
  client?: string;
  urls?: string[];
  user?: string;
  device?: string;
  name?: string;
  picture?: string;
  video?: boolean;
  tokens?: boolean;
  listen?: string;
  messages?: boolean;
  callWaiting?: boolean;
  joinable?: boolean;
  groups?: boolean;
  state?: MicrophoneState;
  silence?: MicrophoneSilence;
  id?: string;
  on?: boolean;
  joinCrossing?: boolean;
  scripted?: boolean;
  tunnel?: boolean;
  ask?: number;
  token?: string;
  error?: string;
  ref?: string;
  callee?: string;
  callees?: string[];
  open?: boolean;
  consulted?: boolean;
  content?: string;
  channelId?: string;
  expireMs?: number;
  noResponseMs?: number;
  push?: Push;
  response?: string;
  text?: string;
  users?: string[];
  ms?: number;
  next?: string;
  app?: string;
  sandbox?: boolean;
  socket?: number;
  code?: number;
  request?: number;
  status?: number;
  body?: string;
}

export type Fields = Record<string, unknown>;

export type Emit = (event: string, fields?: Fields) => void;

export const emit: Emit = (event, fields) => {
  process.stdout.write(JSON.stringify({ event, ...fields }) + "\n");
};
