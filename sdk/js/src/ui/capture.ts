/**
 * Asks the browser for tracks, and interprets its errors.
 *
 * @module
 */

/**
 * The part of `navigator.mediaDevices` that the element uses. Without `getDisplayMedia` it offers no sharing, and
 * without `enumerateDevices` no choice of devices.
 */
export type MediaSources = Pick<MediaDevices, "getUserMedia"> &
  Partial<Pick<MediaDevices, "getDisplayMedia" | "enumerateDevices">>;

export const inputs = ["microphone", "camera"] as const;
export type Input = (typeof inputs)[number];

/** The id of the device for each input that is wanted. An empty id means the default device. */
export type InputIds = Partial<Record<Input, string>>;

/** A dismissed prompt counts as denied, because browsers report both with the same error. */
export type Failure = "Denied" | "Missing" | "Busy";

export function failureOf(error: unknown): Failure {
  const { name } = Object(error) as Error;
  if (name === "NotAllowedError" || name === "SecurityError") return "Denied";
  return name === "NotFoundError" || name === "OverconstrainedError" ? "Missing" : "Busy";
}

export async function permissionOf(name: Input): Promise<PermissionState> {
  try {
    return (await navigator.permissions.query({ name })).state;
  } catch {
    return "prompt"; // older browsers do not know these permissions
  }
}

/** The id must be exact, because a browser may ignore an ideal id. */
function constraint(id: string | undefined, byDefault: MediaTrackConstraints | true) {
  if (id === undefined) return false;
  return id ? { deviceId: { exact: id } } : byDefault;
}

/** Opens the inputs with one prompt. The default device replaces a device that is gone, and a busy microphone. */
export async function capture(media: MediaSources, wanted: InputIds, facingMode = "user") {
  let attempts = [wanted];
  for (const input of inputs) if (wanted[input]) attempts = attempts.flatMap((ids) => [ids, { ...ids, [input]: "" }]);
  for (;;) {
    const ids = attempts.shift()!;
    try {
      const [audio, video] = [constraint(ids.microphone, true), constraint(ids.camera, { facingMode })];
      return { ids, stream: await media.getUserMedia({ audio, video }) };
    } catch (error) {
      // The default camera may show what the user did not choose to show.
      if (failureOf(error) === "Busy") attempts = attempts.filter(({ camera }) => camera === ids.camera);
      if (!attempts.length || failureOf(error) === "Denied") throw error;
    }
  }
}

/** With this constraint, the browser removes the page's own sound from the sound of the system. */
interface OwnAudio {
  restrictOwnAudio?: boolean;
}

/** Asks for a screen. The browser's picker offers only sound that does not contain the voices of the call. */
export function captureScreen(media: MediaSources): Promise<MediaStream> {
  const system = navigator.mediaDevices as Partial<MediaDevices> | undefined;
  const supported = system?.getSupportedConstraints?.() as OwnAudio | undefined;
  const options = {
    video: true,
    // The filters for a voice would damage music.
    audio: { restrictOwnAudio: true, echoCancellation: false, noiseSuppression: false, autoGainControl: false },
    systemAudio: supported?.restrictOwnAudio ? "include" : "exclude",
    selfBrowserSurface: "exclude",
  };
  return media.getDisplayMedia!(options).catch((error: unknown) => {
    // An app's wrapper may add options that contradict these, such as preferCurrentTab.
    if (error instanceof TypeError) return media.getDisplayMedia!({ video: true });
    throw error;
  });
}

/** Whether the sound of a screen may contain the call's voices. A browser may ignore the options of the request. */
export function mayEcho(screen: MediaStreamTrack, sound: MediaStreamTrack): boolean {
  return screen.getSettings().displaySurface !== "browser" && !(sound.getSettings() as OwnAudio).restrictOwnAudio;
}
