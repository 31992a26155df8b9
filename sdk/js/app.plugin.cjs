// The config plugin for Expo (docs/apps/react-native.md). Its options are those of expo-callkit-telecom.
const { mkdirSync, writeFileSync } = require("node:fs");
const { createRequire } = require("node:module");
const { basename, dirname, join, resolve } = require("node:path");

/** @typedef {import("expo/config-plugins").ConfigPlugin<Record<string, unknown> & { sounds?: string[] }>} Plugin */

/** The manifest of expo-callkit-telecom has the permissions for Telecom, the devices and notifications. */
const permissions = [
  "ACCESS_NETWORK_STATE",
  "FOREGROUND_SERVICE_MICROPHONE",
  "MODIFY_AUDIO_SETTINGS",
  "WAKE_LOCK", // for the headless task
];

const service = {
  "android:name": "com.asterinet.react.bgactions.RNBackgroundActionsTask",
  "android:foregroundServiceType": "phoneCall|microphone",
};

/** The lowest version of Android that Jetpack's Telecom library supports. */
const minSdk = 26;

/**
 * Writes one period of the ringback tone of ITU-T E.180 as a WAV file: 425 Hz for 1 s, and 4 s of silence.
 *
 * @param {string} file
 */
function writeRingback(file) {
  const [rate, header] = [8000, 44];
  const wav = Buffer.alloc(header + 5 * rate * 2);
  wav.write("RIFF....WAVEfmt ....................data");
  wav.writeUInt32LE(wav.length - 8, 4);
  // The size of the format, PCM with one channel, samples and bytes per second, and 2 bytes or 16 bits per sample.
  [16, 0x1_0001, rate, rate * 2, 0x10_0002].forEach((value, i) => wav.writeUInt32LE(value, 16 + 4 * i));
  wav.writeUInt32LE(wav.length - header, 40);
  for (let i = 0; i < rate; i++) wav.writeInt16LE(8000 * Math.sin((2 * Math.PI * 425 * i) / rate), header + 2 * i);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, wav);
}

/** @type {Plugin} */
module.exports = (config, options = {}) => {
  const root = resolve(config._internal?.projectRoot ?? ".");
  /** @type {typeof import("expo/config-plugins")} */
  const expo = createRequire(join(root, "package.json"))("expo/config-plugins");

  const ringback = join(root, ".expo", "ringback.wav");
  writeRingback(ringback);
  const settings = {
    // The node ends calls. These timeouts in seconds matter only if the JavaScript has crashed.
    incomingCallTimeout: 600,
    outgoingCallTimeout: 3600,
    defaultDialtone: basename(ringback),
    ...options,
    sounds: [ringback, ...(options.sounds ?? [])],
  };
  config = expo.withPlugins(config, [["expo-callkit-telecom", settings]]);

  config = expo.AndroidConfig.Permissions.withPermissions(
    config,
    permissions.map((name) => `android.permission.${name}`),
  );
  config = expo.withAndroidManifest(config, (mod) => {
    const app = expo.AndroidConfig.Manifest.getMainApplicationOrThrow(mod.modResults);
    const others = app.service?.filter(({ $ }) => $["android:name"] !== service["android:name"]) ?? [];
    app.service = [...others, { $: service }];
    return mod;
  });
  return expo.withGradleProperties(config, (mod) => {
    const key = "android.minSdkVersion";
    if (!mod.modResults.some((item) => item.type === "property" && item.key === key))
      mod.modResults.push({ type: "property", key, value: `${minSdk}` });
    return mod;
  });
};
