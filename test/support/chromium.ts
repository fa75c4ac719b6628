/** Starts the machine's Chromium, for tests and benchmarks of the console. */
import { spawnSync } from "node:child_process";
import { type Browser, chromium } from "playwright-core";

export const CHROMIUM = ["chromium", "chromium-browser", "google-chrome"]
  .map((name) => spawnSync("sh", ["-c", `command -v ${name}`], { encoding: "utf8" }).stdout.trim())
  .find((path) => path !== "");

/** The browser resolves `*.test` and `testhost` to this machine, and no other name. Neither is a secure context. */
const HOST_RULES = "MAP *.test 127.0.0.1, MAP testhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE localhost";

const FLAGS = [
  "--no-proxy-server",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--disable-quic",
  "--no-first-run",
];

/** `address` is the only one that pages can reach. A test in its own network namespace may name one of that network. */
export function launchChromium(address = "127.0.0.1"): Promise<Browser> {
  const args = [`--host-resolver-rules=${HOST_RULES}, EXCLUDE ${address}`, ...FLAGS];
  return chromium.launch({ executablePath: CHROMIUM ?? "chromium", args });
}
