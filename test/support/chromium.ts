/** Starts the machine's Chromium, for tests and benchmarks of the console. */
import { spawnSync } from "node:child_process";
import { hash, X509Certificate } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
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

interface LaunchOptions {
  /** A wrapper command that execs the browser, such as `ip netns exec NAME`. */
  readonly through?: readonly string[];
  /** A server's certificate in PEM form. The browser accepts it, and verifies all others as usual. */
  readonly trusts?: string;
}

/** `address` is the only one that pages can reach. A test in its own network namespace may name one of that network. */
export function launchChromium(address = "127.0.0.1", { through, trusts }: LaunchOptions = {}): Promise<Browser> {
  const args = [`--host-resolver-rules=${HOST_RULES}, EXCLUDE ${address}`, ...FLAGS];
  if (trusts !== undefined) {
    const key = new X509Certificate(trusts).publicKey.export({ type: "spki", format: "der" });
    args.push(`--ignore-certificate-errors-spki-list=${hash("sha256", key, "base64")}`);
  }
  const program = CHROMIUM ?? "chromium";
  return chromium.launch({ executablePath: through === undefined ? program : scriptOf([...through, program]), args });
}

/** Playwright takes only the path of a program. */
function scriptOf(command: readonly string[]): string {
  const path = join(mkdtempSync(join(tmpdir(), "ringtide-chromium-")), "chromium");
  writeFileSync(path, `#!/bin/sh\nexec ${command.map((word) => `'${word}'`).join(" ")} "$@"\n`, { mode: 0o755 });
  return path;
}
