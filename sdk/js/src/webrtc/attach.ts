/**
 * Ties one connection to one member of a call: its negotiation, the reports about its media, and hold.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import { negotiate } from "./negotiation.js";
import type { Settings } from "./negotiation.js";
import { watchAdditions, watchReplacements } from "./senders.js";
import { setSilent, trackOf, trackToSend } from "./silence.js";
import { statsReader } from "./stats.js";

/** How often the statistics and the state of a connection are read. Closing it fires no event. */
const checkMs = 2_000;

/** Returns the function that closes the connection and adds its tracks to `tracks`. */
export function attach(
  call: Call,
  connection: RTCPeerConnection,
  tracks: Set<MediaStreamTrack | null>,
  settings: Settings & { readonly checkInputs: (changing: boolean) => void },
) {
  /** Which encodings of each sender were active before the hold. A track's `enabled` stays the app's mute. */
  const paused = new Map<RTCRtpSender, boolean[]>();
  let wasHeld = false;
  let holding = Promise.resolve();
  /** Whether the other side may connect before the call is active. */
  let reachableEarly = false;

  const onHold = () =>
    call.held ||
    (reachableEarly && call.state !== "active") ||
    call.members.some(({ user, held }) => held && user === settings.user());

  const applyHold = async () => {
    for (const sender of connection.getSenders()) {
      await setSilent(sender, onHold());
      const [parameters, before, pauses] = [sender.getParameters(), paused.get(sender), onHold()];
      const active = parameters.encodings.map((encoding) => encoding.active !== false);
      if (pauses ? !active.includes(true) : !before) continue;
      parameters.encodings.forEach((encoding, i) => (encoding.active = !pauses && before?.[i] !== false));
      if (pauses) paused.set(sender, before ?? active);
      // If a negotiation gets in the way, the next check tries again.
      await sender.setParameters(parameters).then(
        () => pauses || paused.delete(sender),
        // react-native-webrtc returns the same object next time, which must not look paused.
        () => parameters.encodings.forEach((encoding, i) => (encoding.active = active[i])),
      );
    }
  };

  const followHold = () => {
    wasHeld ||= onHold();
    if (wasHeld) holding = holding.then(applyHold).catch(settings.onError);
  };

  const pause = async () => {
    reachableEarly = true;
    followHold();
    await holding;
    const isPaused = (sender: RTCRtpSender) => sender.getParameters().encodings.every(({ active }) => active === false);
    return connection.getSenders().every(isPaused);
  };

  const connected = () => connection.signalingState !== "closed" && connection.connectionState === "connected";

  let cancelSecondLook: (() => void) | undefined;
  /** An app may enable its new track right after the change, so the inputs are checked once more. */
  const followChange = () => {
    settings.checkInputs(true);
    cancelSecondLook?.();
    cancelSecondLook = settings.after(0, () => settings.checkInputs(true));
  };

  const watched = new Set<RTCRtpSender>();
  const checkSenders = () => {
    const senders = connection.signalingState === "closed" ? [] : connection.getSenders();
    for (const sender of senders.filter((each) => !watched.has(each))) {
      watched.add(sender);
      watchReplacements(sender, (track) => trackToSend(track, onHold()), followChange);
    }
    followHold();
  };
  watchAdditions(connection, () => {
    checkSenders();
    followChange();
  });

  const check = () => {
    call.reportMedia(connected(), settings.user());
    checkSenders();
    settings.checkInputs(false);
  };

  const readStats = statsReader(connection);
  const reportStats = async () => {
    const stats = await readStats().catch(() => undefined); // a call works without statistics
    if (stats) call.reportStats(stats, settings.user());
  };

  const events = ["connectionstatechange", "signalingstatechange"];
  events.forEach((event) => connection.addEventListener(event, check));
  const unlisten = call.on("change", followHold);
  let cancelPoll: () => void;
  const poll = () => {
    cancelPoll = settings.after(checkMs, poll);
    check();
    if (connected()) void reportStats();
  };
  poll();
  const stop = negotiate(call, connection, { ...settings, pause });
  return () => {
    unlisten();
    cancelPoll();
    cancelSecondLook?.();
    events.forEach((event) => connection.removeEventListener(event, check));
    connection.getSenders().forEach((sender) => tracks.add(trackOf(sender)));
    stop();
    call.reportMedia(false, settings.user());
  };
}
