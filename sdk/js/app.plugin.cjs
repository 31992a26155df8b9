// The config plugin for Expo (docs/apps/react-native.md). Its options are those of expo-callkit-telecom.
const { execFileSync } = require("node:child_process");
const { existsSync, mkdirSync, readFileSync, writeFileSync } = require("node:fs");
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

/** An app that targets this API level (Android 17) needs a permission for the local network. Other apps have access. */
const localNetworkSdk = 37;

/**
 * With scenes, Expo starts React Native only when a scene connects (ExpoAppSceneDelegate.swift), and a launch for a VoIP
 * push may have no scene. A start at every launch would lose the URL that has opened the app, so this waits for a call.
 * A scene that connects later uses the same host (RCTRootViewFactory.mm).
 */
const launcher = `
/// Added by ringfleet: starts the JavaScript for a call if the app has no window.
final class RingfleetLauncher: NSObject, CXCallObserverDelegate {
  static let shared = RingfleetLauncher()
  private let observer = CXCallObserver()

  func watchCalls() {
    observer.setDelegate(self, queue: .main)
  }

  func callObserver(_ callObserver: CXCallObserver, callChanged call: CXCall) {
    MainActor.assumeIsolated {
      guard let app = UIApplication.shared.delegate as? AppDelegate, app.window == nil else { return }
      guard let factory = app.reactNativeFactory else { return }
      factory.rootViewFactory.initializeReactHost(
        launchOptions: nil,
        bundleConfiguration: factory.bundleConfiguration,
        devMenuConfiguration: factory.devMenuConfiguration ?? RCTDevMenuConfiguration.default())
    }
  }
}
`;

/**
 * Throws if the iOS app links expo-updates, which cannot start without a window, even if it is disabled. Its `bundleURL`
 * unwraps a controller that only a root view creates, and a root view needs a window
 * (ExpoUpdatesReactDelegateHandler.swift).
 *
 * @param {string} root the folder of the app
 * @param {string} expo the folder of that package
 */
function refuseUpdates(root, expo) {
  const command = [join(expo, "bin", "autolinking"), "resolve", "--platform", "apple", "--json"];
  /** @type {{ modules: { packageName: string }[] }} */
  const { modules } = JSON.parse(execFileSync(process.execPath, command, { cwd: root, encoding: "utf8" }));
  if (!modules.some(({ packageName }) => packageName === "expo-updates")) return;
  throw new Error(
    "ringfleet: with scenes and expo-updates, a call would crash the closed iOS app. " +
      'Remove expo-updates, list it in "expo.autolinking.ios.exclude" of package.json, ' +
      'or build with Xcode 26 and without "enableSceneSupport"',
  );
}

/**
 * Returns the source of the app delegate with the launcher.
 *
 * @param {string} source
 */
function addLauncher(source) {
  if (source.includes("RingfleetLauncher")) return source;
  const assignment = /^( *)reactNativeFactory = factory$/m;
  if (!assignment.test(source))
    throw new Error('ringfleet: AppDelegate.swift needs the line "reactNativeFactory = factory" of Expo\'s template');
  return `import CallKit\n${source.replace(assignment, "$1RingfleetLauncher.shared.watchCalls()\n$&")}${launcher}`;
}

/**
 * Returns the API level that the app targets: the option of expo-build-properties, or React Native's default.
 *
 * @param {import("expo/config").ExpoConfig} config
 * @param {string} reactNative the folder of that package
 */
function targetSdk(config, reactNative) {
  const properties = config.plugins?.find((plugin) => plugin[0] === "expo-build-properties")?.[1];
  const catalog = join(reactNative, "gradle", "libs.versions.toml");
  const versions = existsSync(catalog) ? readFileSync(catalog, "utf8") : "";
  return Number(properties?.android?.targetSdkVersion ?? /^targetSdk = "(\d+)"/m.exec(versions)?.[1]);
}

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
  const appRequire = createRequire(join(root, "package.json"));
  /** @type {typeof import("expo/config-plugins")} */
  const expo = appRequire("expo/config-plugins");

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

  // This runs last, because expo-build-properties may come before or after this plugin.
  config = expo.withFinalizedMod(config, [
    "ios",
    (mod) => {
      const { path, contents } = expo.IOSConfig.Paths.getAppDelegate(mod.modRequest.projectRoot);
      const usesScenes = contents.includes("ExpoReactNativeFactoryProvider");
      if (!usesScenes) return mod;
      refuseUpdates(root, dirname(appRequire.resolve("expo/package.json")));
      writeFileSync(path, addLauncher(contents));
      return mod;
    },
  ]);

  const target = targetSdk(config, dirname(appRequire.resolve("react-native/package.json")));
  const needed = target >= localNetworkSdk ? [...permissions, "ACCESS_LOCAL_NETWORK"] : permissions;
  config = expo.AndroidConfig.Permissions.withPermissions(
    config,
    needed.map((name) => `android.permission.${name}`),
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
