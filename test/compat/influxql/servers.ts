import { spawnSync } from "node:child_process";
import { eventually } from "@ringtide/testkit/testing";
import { type InfluxDb, startEmptyInfluxDb } from "../../support/influxdb.ts";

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

/** Starts `influxd` on loopback with the data in one shard per policy, so that no result depends on shard boundaries. */
export async function startInfluxDb(data: Data): Promise<InfluxDb> {
  const server = await startEmptyInfluxDb();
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
