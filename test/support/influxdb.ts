import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { expect, onTestFinished } from "vitest";

/** Starts the `influxd` on the PATH for the current test, and returns its URL. */
export async function startInflux(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "influxdb-"));
  const [http, backup] = [await freePort(), await freePort()];
  const settings = `reporting-disabled = true
bind-address = "127.0.0.1:${backup}"
[meta]
dir = "${directory}/meta"
[data]
dir = "${directory}/data"
wal-dir = "${directory}/wal"
[monitor]
store-enabled = false
[http]
bind-address = "127.0.0.1:${http}"
`;
  writeFileSync(join(directory, "conf"), settings);
  const server: ChildProcess = spawn("influxd", ["run", "-config", join(directory, "conf")], { stdio: "ignore" });
  const exited = once(server, "exit");
  onTestFinished(async () => {
    server.kill("SIGKILL");
    await exited;
  });
  const url = `http://127.0.0.1:${http}`;
  await eventually("InfluxDB listens", () => {
    expect(server.exitCode).toBeNull();
    return fetch(`${url}/ping`).then(Boolean, () => false);
  });
  return url;
}
