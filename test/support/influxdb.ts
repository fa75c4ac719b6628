import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";
import { atExit } from "../robustness/support/at-exit.ts";

export interface InfluxDb {
  readonly url: string;
  readonly stop: () => Promise<void>;
}

/** Settings in the form of environment variables, such as INFLUXDB_HTTP_AUTH_ENABLED. */
type Variables = Readonly<Record<string, string>>;

/** Starts InfluxDB for the current test, and returns its URL. */
export async function startInflux(variables: Variables = {}): Promise<string> {
  const { url, stop } = await startEmptyInfluxDb(variables);
  onTestFinished(stop);
  return url;
}

/** Starts the `influxd` on the PATH, on loopback and without data. */
export async function startEmptyInfluxDb(variables: Variables = {}): Promise<InfluxDb> {
  const directory = mkdtempSync(join(tmpdir(), "influxdb-"));
  const [http, backup] = [await freePort(), await freePort()];
  const settings = `reporting-disabled = true
bind-address = "127.0.0.1:${backup}"
[meta]
dir = "${directory}/meta"
[data]
dir = "${directory}/data"
wal-dir = "${directory}/wal"
query-log-enabled = false
[coordinator]
query-timeout = "20s"
[monitor]
store-enabled = false
[http]
bind-address = "127.0.0.1:${http}"
log-enabled = false
`;
  writeFileSync(join(directory, "conf"), settings);
  // Inherited variables named INFLUXDB_… would override the settings.
  const env = { PATH: process.env["PATH"], ...variables };
  const child = spawn("influxd", ["run", "-config", join(directory, "conf")], {
    env,
    stdio: ["ignore", "ignore", "pipe"],
  });
  const exited = once(child, "exit");
  const remove = (): void => {
    child.kill("SIGKILL");
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  };
  const cancel = atExit(remove);
  let log = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    log = log.slice(-10_000) + text;
  });
  await eventually("InfluxDB listens", () => child.exitCode !== null || log.includes("Listening for signals"));
  if (child.exitCode !== null) throw new Error(`influxd has exited:\n${log}`);
  const stop = async (): Promise<void> => {
    cancel();
    remove();
    await exited;
  };
  return { url: `http://127.0.0.1:${http}`, stop };
}
