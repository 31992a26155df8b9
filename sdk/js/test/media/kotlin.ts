/** The Kotlin SDK on the JVM, with webrtc-java. The phone's source is sdk/kotlin/phone. */

import { run, spawnPhone, type Platform } from "./platform.js";

const target = "sdk/kotlin/phone/target";
const java = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", `${target}/classes:${target}/dependency/*`];

export default {
  secure: true,
  build: () => run("sdk/kotlin/build"),
  start(site) {
    const args = [...java, "com.ringfleet.phone.MainKt", site.url, site.user, site.caFile];
    return Promise.resolve(spawnPhone("java", args, (line) => site.output(line)));
  },
} satisfies Platform;
