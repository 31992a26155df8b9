/**
 * Every text that the element shows or announces.
 *
 * @module
 */

const pairTexts = {
  // Labels and buttons
  call: "Call with {name}",
  accept: "Accept",
  audioOnly: "Audio only",
  decline: "Decline",
  hangUp: "Hang up",
  close: "Close",
  dismiss: "Dismiss",
  mute: "Mute",
  unmute: "Unmute",
  startCamera: "Turn camera on",
  stopCamera: "Turn camera off",
  flipCamera: "Switch camera",
  startSharing: "Share screen",
  stopSharing: "Stop sharing",
  hold: "Hold",
  resume: "Resume",
  fullScreen: "Full screen",
  exitFullScreen: "Exit full screen",
  allowSound: "Turn on sound",

  // States
  incomingAudio: "Incoming call",
  incomingVideo: "Incoming video call",
  calling: "Calling…",
  calleeOffline: "Waiting for {name} to come online…",
  ringing: "Ringing…",
  connecting: "Connecting…",
  connected: "Connected",
  held: "On hold",
  peerHeld: "{name} put you on hold",
  reconnecting: "Reconnecting…",
  noMedia: "No audio or video. Still trying…",
  unsupported: "The app of {name} has no audio or video",
  peerMuted: "Muted",

  // Endings
  ended: "Call ended",
  hungUp: "You hung up",
  peerHungUp: "{name} hung up",
  loggedOut: "You were logged out",
  lost: "The connection was lost",
  moved: "The call continues on another device",
  timeLimit: "The time limit was reached",
  mediaFailed: "Audio and video could not be set up",
  declined: "Declined",
  busy: "Busy",
  canceled: "Canceled",
  missed: "Missed call",
  noAnswer: "No answer",
  unreachable: "Not reachable",
  answeredElsewhere: "Answered elsewhere",
  declinedElsewhere: "Declined on another device",
  offline: "You are not connected",
  forbidden: "You cannot call {name}",
  tooManyCalls: "Too many calls. Try again later.",
  failed: "The call failed",

  // Notices
  permission: "Allow access if your browser asks for the microphone or camera.",
  insecure: "The microphone and camera need a page with HTTPS.",
  cameraDenied: "The camera is blocked, so you send audio only.",
  cameraMissing: "No camera was found, so you send audio only.",
  cameraBusy: "The camera is in use or not working, so you send audio only.",
  microphoneDenied: "The microphone is blocked. {name} cannot hear you.",
  microphoneMissing: "No microphone was found. {name} cannot hear you.",
  microphoneBusy: "The microphone is in use or not working. {name} cannot hear you.",
  sharing: "You are sharing your screen.",
  sharingFailed: "The screen could not be shared.",
  serverAway: "Reconnecting to the server…",
  peerAway: "{name} is reconnecting…",
};

const groupTexts = {
  add: "Add somebody",
  addUser: "User to add",
  addRing: "Ring",
  addCancel: "Cancel",
  memberPresent: "{name} is in the call",
  memberInvited: "{name} is invited",
  memberLeft: "{name} has left",
  moreMembers: "and {name} more",
  waitingForOthers: "Waiting for the others…",
  addDeclined: "{name} declined.",
  addBusy: "{name} is busy.",
  addNoAnswer: "{name} did not answer.",
  addUnreachable: "{name} is not reachable.",
  addUnsupported: "{name} cannot be added, because an app does not support group calls.",
  addPresent: "{name} is already in the call or invited.",
  addFull: "The call is full.",
  addRemoved: "{name} is not allowed in this call.",
  addInvalid: "“{name}” is not a user whom you can add.",
  addFailed: "{name} could not be added.",
};

const transferTexts = {
  cancelAdd: "Cancel the call to {name}",
  transfer: "Transfer",
  transferUser: "Transfer to",
  transferNow: "Transfer now",
  askFirst: "Ask first",
  connect: "Connect",
  connectWith: "Connect with {name}",
  endAndAccept: "End and accept",
  endAndAudioOnly: "End and accept, audio only",
  transferring: "Transferring to {name}…",
  beingTransferred: "You are being transferred…",
  transferred: "Transferred to {name}",
  transferUnsupported: "This call cannot be transferred to {name}, because an app or the server does not support that.",
  transferFailed: "The call could not be transferred to {name}.",
  takeBack: "Take back",
  takeBackFrom: "Take back the call with {name}",
  takingBack: "Taking the call back…",
  takeBackAccepted: "Too late: {name} has taken the call",
  takeBackEnded: "Too late: nobody is waiting any more",
  takeBackUnsupported: "This server cannot take a transfer back",
  takeBackFailed: "The call could not be taken back",
  returned: "Still waiting: {name} did not answer",
  returnedDeclined: "Still waiting: {name} declined",
  returnedBusy: "Still waiting: {name} is busy",
  returnedUnreachable: "Still waiting: {name} cannot be reached",
  returnedTakenBack: "Still waiting: you took the call back from {name}",
  nobodyCame: "Nobody came to the call",
};

const deviceTexts = {
  devices: "Devices",
  microphone: "Microphone",
  speaker: "Speaker",
  ringer: "Ring on",
  camera: "Camera",
  defaultDevice: "System default",
  level: "Microphone level",
  devicesUnlisted: "The browser lists your devices only while this page may use a microphone.",
  retry: "Try again",
  deviceFailed: "That device does not work, so the default device is used.",
  microphoneChanged: "Your microphone is now {name}",
  cameraLost: "The camera was disconnected.",
  peerMicrophoneWaiting: "Has not allowed the microphone yet",
  peerMicrophoneMissing: "Has no working microphone",
  peerMicrophoneBlocked: "Has a blocked microphone",
  peerMicrophoneSystemMuted: "Microphone muted by their device",
  peerMicrophoneNoSignal: "Microphone gives no sound",
  microphoneSystemMuted: "Your device has muted the microphone. Check its mute key or sound settings.",
  microphoneNoSignal: "Your microphone gives no sound. Check its mute switch, or choose another one.",
  speakingMuted: "You are muted.",
  remindMuted: "Tell me if I speak while muted",
  speakerReset: "Your browser has switched to the default speaker.",
  restoreSpeaker: "Switch back",
  sharingSound: "Its sound is shared, even if you mute.",
  soundNotShared: "The sound is not shared, because it would echo. Share a tab instead.",
  unheard: "Nobody can hear you. Check your microphone.",
  incomingLoss: "Poor connection. The sound may break up.",
  outgoingLoss: "Poor connection. You may be hard to hear.",
  delay: "Slow connection. The sound is delayed.",
};

const pageTexts = {
  silence: "Silence the ring",
  silenced: "Silenced. You can still answer.",
  missedFrom: "Missed call from {name}",
  minimize: "Minimize",
  restore: "Show the call",
  endsIn: "The call ends in {name}",
  endsSoon: "The call ends in less than a minute.",
  displaced: "You logged in on another tab or device",
  ringsElsewhere: "Your calls now ring on another tab or device.",
  useHere: "Use here",
  callWaits: "Your call with {name} is waiting for you.",
  continueHere: "Continue here",
  dialEmpty: "Enter the user whom you want to call.",
  dialSelf: "You cannot call yourself.",
  dialInvalid: "“{name}” is not a valid user id.",
  promptFailed: "That did not work.",
};

/**
 * The English texts. In a state, an ending or a notice, `{name}` stands for the other user's name. It is a number in
 * `moreMembers`, a device in `microphoneChanged`, and a time in `endsIn`.
 */
export const defaultTexts: typeof pairTexts & typeof groupTexts & OptionalTexts = {
  ...pairTexts,
  ...groupTexts,
  ...transferTexts,
  ...deviceTexts,
  ...pageTexts,
};

/** These keys are optional in all types, so that a translation of the type `typeof defaultTexts` may lack them. */
type OptionalTexts = Partial<typeof transferTexts & typeof deviceTexts & typeof pageTexts>;

/** A text that a translation lacks is shown in English. */
export type CallTexts = typeof pairTexts & Partial<typeof groupTexts> & OptionalTexts;
export type TextKey = keyof CallTexts;

/** Returns a text with the name in it. */
export type Translate = (key: TextKey, name?: string) => string;

/** Prepares a name for a sentence, so that neither its length nor its writing direction displaces the other words. */
export function embed(name: string): string {
  const short = name.replace(/[\u2066-\u2069]/g, "").replace(/^(.{30}).{2,}/su, "$1…");
  return /[\u0590-\uffff]/.test(name) ? `\u2068${short}\u2069` : short;
}

export const translator =
  (texts: Partial<CallTexts>): Translate =>
  (key, name = "") =>
    (texts[key] ?? defaultTexts[key]!).replace(/\{name\}/g, () => embed(name));

/** Formats a duration like 1:05 or 1:01:05. */
export function duration(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  const parts = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  return parts
    .map((n) => String(n).padStart(2, "0"))
    .join(":")
    .replace(/^(00:)?0?/, "");
}
