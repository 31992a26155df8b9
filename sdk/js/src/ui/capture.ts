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
