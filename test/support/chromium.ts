/** Starts the machine's Chromium, for tests and benchmarks of the console. */
import { spawnSync } from "node:child_process";
import { type Browser, chromium } from "playwright-core";

export const CHROMIUM = ["chromium", "chromium-browser", "google-chrome"]
  .map((name) => spawnSync("sh", ["-c", `command -v ${name}`], { encoding: "utf8" }).stdout.trim())
  .find((path) => path !== "");

/** The browser resolves `*.test` and `testhost` to this machine, and no other name. Neither is a secure context. */
const FLAGS = [
  "--host-resolver-rules=MAP *.test 127.0.0.1, MAP testhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
  "--no-proxy-server",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--disable-quic",
  "--no-first-run",
];

export function launchChromium(): Promise<Browser> {
  return chromium.launch({ executablePath: CHROMIUM ?? "chromium", args: FLAGS });
}
