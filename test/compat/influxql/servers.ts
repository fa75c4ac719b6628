import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { atExit } from "../../robustness/support/at-exit.ts";

export const DATABASE = "compat";

/** Line protocol with times in milliseconds, by retention policy. */
export type Data = Readonly<Record<string, readonly string[]>>;

export interface Request {
  readonly text: string;
  /** Parameters other than `q` and `db`, such as `epoch`. */
  readonly parameters: Readonly<Record<string, string>>;
}

export interface Response {
  /** 0 if the connection failed or was closed in the middle of the body. */
  readonly status: number;
  readonly body: string;
}

/** Sends a statement to `/query`, as a form. */
export async function ask(url: string, { text, parameters }: Request): Promise<Response> {
  const target = `${url}/query?${new URLSearchParams({ db: DATABASE, ...parameters })}`;
  try {
    const response = await fetch(target, { method: "POST", body: new URLSearchParams({ q: text }) });
    return { status: response.status, body: await response.text() };
  } catch (error) {
    return { status: 0, body: String(error instanceof Error ? (error.cause ?? error) : error) };
  }
}

async function administer(url: string, text: string): Promise<void> {
  const { status, body } = await ask(url, { text, parameters: {} });
  if (status !== 200 || body.includes('"error"')) throw new Error(`${url}: ${text} gave ${status} ${body}`);
}

async function write(url: string, policy: string, lines: readonly string[]): Promise<void> {
  const target = `${url}/write?db=${DATABASE}&rp=${policy}&precision=ms`;
  await eventually(`${url} accepts writes`, async () => {
    const response = await fetch(target, { method: "POST", body: lines.join("\n") });
    const body = await response.text();
    if (response.status !== 204 && response.status !== 503) throw new Error(`${target}: ${response.status} ${body}`);
    return response.status === 204;
  });
}

export async function loadRingtide(url: string, data: Data): Promise<void> {
  await administer(url, `CREATE DATABASE ${DATABASE}`);
  for (const [policy, lines] of Object.entries(data)) await write(url, policy, lines);
}

export const hasInfluxDb = (): boolean => spawnSync("influxd", ["version"]).status === 0;

export interface InfluxDb {
  readonly url: string;
  stop(): Promise<void>;
}

/** Starts `influxd` on loopback with the data in one shard per policy, so that no result depends on shard boundaries. */
export async function startInfluxDb(data: Data): Promise<InfluxDb> {
  const server = await startEmpty();
  await administer(server.url, `CREATE DATABASE ${DATABASE}`);
  for (const [policy, lines] of Object.entries(data)) {
    const named = `RETENTION POLICY "${policy}" ON ${DATABASE}`;
    if (policy !== "autogen") await administer(server.url, `CREATE ${named} DURATION INF REPLICATION 1`);
    await administer(server.url, `ALTER ${named} SHARD DURATION 15000w`);
    await write(server.url, policy, lines);
    // The shard keeps its range, and SHOW RETENTION POLICIES prints the default again.
    await administer(server.url, `ALTER ${named} SHARD DURATION 1w`);
  }
  return server;
}

async function startEmpty(): Promise<InfluxDb> {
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
  // Variables named INFLUXDB_… would override the settings.
  const env = { PATH: process.env["PATH"] };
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
