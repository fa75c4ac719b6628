import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import type { Report } from "@ringtide/bulk/influxdb";
import { freePort } from "@ringtide/testkit/testing";
import { expect, onTestFinished } from "vitest";
import { startInflux } from "../../support/influxdb.ts";
import { runScript } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { send } from "../http/support.ts";
import { InfluxClient } from "../influxql/support.ts";

export const hasInflux = spawnSync("influxd", ["version"]).status === 0;
if (!hasInflux && process.env["INFLUXDB"] === "required") throw new Error("influxd is not on the PATH");
if (!hasInflux) console.warn("SKIPPED: import-influxdb; it needs influxd 1.6 on the PATH");

export const SCRIPT = "import-influxdb.sh";
export const WEEK_MS = 7 * 24 * 3_600_000;

export interface Pair {
  readonly influx: InfluxClient;
  readonly ringtide: InfluxClient;
}

export async function startPair(database: string, variables: Readonly<Record<string, string>> = {}): Promise<Pair> {
  const [url, cluster] = await Promise.all([startInflux(variables), sharedCluster({ nodes: 1 })]);
  return { influx: new InfluxClient(url, database), ringtide: new InfluxClient(cluster, database) };
}

export function argumentsOf({ influx, ringtide }: Pair, ...flags: readonly string[]): readonly string[] {
  return [influx.url, "--to", ringtide.url, ...flags];
}

export async function runImport(pair: Pair, flags: readonly string[] = [], exitCode = 0): Promise<Report> {
  const { code, out, err } = await runScript(SCRIPT, argumentsOf(pair, "--json", ...flags));
  expect([code, out[0]], err).toEqual([exitCode, "{"]);
  return JSON.parse(out) as Report;
}

export function copiedPoints({ policies }: Report): number {
  return policies.reduce((sum, policy) => sum + policy.copiedPoints, 0);
}

/** Compares long integers by their digits. */
export async function expectEqualAnswers({ influx, ringtide }: Pair, ...statements: readonly string[]): Promise<void> {
  for (const statement of statements) {
    const answer = async (client: InfluxClient): Promise<unknown> => {
      const { text } = await client.ask(statement, { epoch: "ns" });
      expect(text.includes('"values"'), `${statement}: ${text.slice(0, 300)}`).toBe(true);
      return JSON.parse(text.replaceAll(/(?<=[[,])-?\d{16,}(?=[,\]])/g, '"$&"'));
    };
    expect(await answer(ringtide), statement).toEqual(await answer(influx));
  }
}

/** Returns true if it has handled the response itself. */
type Fault = (path: string, body: string, response: ServerResponse) => boolean;

export async function throughProxy(
  { url, database }: InfluxClient,
  fault: Fault,
  rewrite = (answer: string): string => answer,
): Promise<InfluxClient> {
  const forward = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { url: path = "", headers } = request;
    const body = await text(request);
    if (fault(path, body, response)) return;
    const answer = await send(url + path, body, { "content-type": headers["content-type"] ?? "" });
    response.writeHead(answer.status).end(rewrite(answer.text));
  };
  const server = createServer((request, response) => void forward(request, response).catch(() => response.destroy()));
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return new InfluxClient(`http://127.0.0.1:${port}`, database);
}
