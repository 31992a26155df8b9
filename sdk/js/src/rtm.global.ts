/**
 * The entry for script tags. It defines the globals of agora-rtm-sdk and of ar-rtm-sdk, which has the same interface.
 * If the tag's data-address is the address of a node, `createInstance` ignores the app id, which the media SDK may
 * need.
 *
 * @module
 */

import AgoraRTM, { createInstance } from "./rtm.js";
import type { RtmConfig } from "./rtm.js";

const { document } = globalThis as { document?: Document };
const { address } = (document && document.currentScript && document.currentScript.dataset) || {};
const global = address
  ? { ...AgoraRTM, createInstance: (_appId: string, config?: RtmConfig) => createInstance(address, config) }
  : AgoraRTM;
Object.assign(globalThis, { AgoraRTM: global, ArRTM: global });
