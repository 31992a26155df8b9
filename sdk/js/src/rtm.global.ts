/**
 * For script tags: the global of agora-rtm-sdk, and that of ar-rtm-sdk, which has the same interface. With the address
 * of a node as the tag's data-address, `createInstance` ignores the app id, which the media SDK may need.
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
