/** /live on a real node. packages/server/test/live.long.test.ts covers the events and privileges. */

import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { hasChromium, NODE_DOWN, openConsole } from "../console/support.ts";
import { send, urlOf } from "./support.ts";

const LAST = "SELECT LAST * FROM root.p";
const EVENT_SOURCE = { accept: "text/event-stream" };

let cluster: LocalClusterState;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1 });
  await run("INSERT INTO root.p.d(time, s) VALUES (1, 1.5)");
});

afterAll(() => endTestCluster(cluster));

const liveUrl = (q = LAST, others = {}): string => `${urlOf(cluster)}/live?${new URLSearchParams({ q, ...others })}`;

async function run(sql: string): Promise<void> {
  expect(await send(`${urlOf(cluster)}/sql`, sql)).toMatchObject({ status: 200, text: "" });
}

async function open(url = liveUrl()): Promise<IncomingMessage> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => get(url, resolve).on("error", reject));
  onTestFinished(() => void response.destroy());
  return response;
}

/** Returns the values of the first event of /live, and those of `watch`. */
async function snapshots(sql: string): Promise<unknown[][]> {
  let received = "";
  for await (const chunk of await open(liveUrl(sql, { zone: "+01:00" }))) {
    received += String(chunk);
    if (received.includes("\n\n")) break;
  }
  const sent = JSON.parse(/^data: (.*)$/m.exec(received)?.[1] ?? received) as { value: unknown }[];
  const { value: event } = await (await watch(sql)).next();
  return [sent, event?.kind === "snapshot" ? event.rows : []].map((rows) => rows.map(({ value }) => value));
}

async function watch(sql: string) {
  const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  return session.watch(sql);
}

it("gives values the types of /sql and of the client's results", async () => {
  for (const [at, type] of ["INT64", "FLOAT", "TEXT", "DATE", "TIMESTAMP", "BLOB"].entries())
    await run(`CREATE TIMESERIES root.types.d.s${at} WITH DATATYPE=${type}`);
  await run(
    "INSERT INTO root.types.d(time, s0, s1, s2, s3, s4, s5) VALUES (1, 9007199254740993, 0.1, '12', '2026-03-01', 5, X'CAFE')",
  );
  expect(await snapshots("SELECT LAST *, s0 FROM root.types.d")).toEqual([
    ["9007199254740993", 0.1, "12", "2026-03-01", "1970-01-01T01:00:00.005+01:00", "0xcafe"],
    [9007199254740993n, 0.1, "12", "2026-03-01", 5n, Uint8Array.of(0xca, 0xfe)],
  ]);
});

it.each([
  ["DELETE FROM root.p.d.s", {}, "only SELECT LAST"],
  ["SELECT s FROM root.p.d", {}, "only SELECT LAST"],
  [LAST, { every_ms: "99" }, "from 100 to 3600000"],
  [LAST, { format: "csv" }, "not a parameter of /live"],
  [LAST, { zone: "Mars" }, "not a time zone"],
])("refuses %s with %j, so that an EventSource gives up", async (q, others, message) => {
  const answer = await send(liveUrl(q, others), undefined, EVENT_SOURCE);
  expect(answer).toMatchObject({ status: 400, text: expect.stringContaining(message) });
});

it("takes 16,384 series, and refuses more", async () => {
  const lines = Array.from({ length: 4097 }, (_, host) => `m,host=h${host} a=1,b=2,c=3,d=4`);
  expect((await send(`${urlOf(cluster)}/write?db=many`, lines.join("\n"))).status).toBe(204);
  const all = "SELECT LAST * FROM root.many";
  expect((await snapshots(`${all} LIMIT 16384`)).map(({ length }) => length)).toEqual([16_384, 16_384]);
  expect(await send(liveUrl(all))).toMatchObject({ status: 400, text: expect.stringContaining("16,384 series") });
  await expect((await watch(all)).next()).rejects.toThrow("16,384 series");
});

it("serves 64 streams beside other requests, and tells a further EventSource to retry", async () => {
  const head = async (): Promise<number> => (await fetch(liveUrl(), { method: "HEAD" })).status;
  expect(await head()).toBe(200);
  const streams: IncomingMessage[] = [];
  while (streams.length < 64) streams.push((await open()).resume());
  expect(new Set(streams.map(({ statusCode }) => statusCode))).toEqual(new Set([200]));
  expect(await head()).toBe(503);
  const refused = await send(liveUrl(), undefined, EVENT_SOURCE);
  expect(refused).toMatchObject({
    status: 200,
    text: expect.stringMatching(/^retry: 1000\nevent: error\n.*OVERLOADED/),
  });
  expect((await send(`${urlOf(cluster)}/ready`)).status).toBe(200);
  await run("INSERT INTO root.p.d(time, s) VALUES (1, 1.5)");
  streams[0]?.destroy();
  await expect.poll(head).toBe(200);
});

it.skipIf(!hasChromium)("a browser's EventSource recovers after a restart", async () => {
  const page = await openConsole(cluster, { expectedErrors: [NODE_DOWN, /status of 503/] });
  await page.evaluate(`window.seen = [];
    const source = new EventSource(${JSON.stringify(liveUrl(LAST, { every_ms: "100" }))});
    for (const name of ["snapshot", "change"])
      source.addEventListener(name, ({ data }) => seen.push(name + " " + JSON.parse(data)[0].value));`);
  const seen = () => expect.poll(() => page.evaluate("seen"));
  await seen().toEqual(["snapshot 1.5"]);
  await killNode(cluster.directory, 1);
  cluster = await restartNode(cluster.directory, 1);
  await seen().toEqual(["snapshot 1.5", "snapshot 1.5"]);
  await run("INSERT INTO root.p.d(time, s) VALUES (2, 2.5)");
  await seen().toEqual(["snapshot 1.5", "snapshot 1.5", "change 2.5"]);
});

it("ends with an error event when the node stops", async () => {
  const received = text(await open());
  process.kill(Number(cluster.nodes[0]?.pid), "SIGTERM");
  expect(await received).toMatch(/event: error\ndata: \{"error":\{"code":"SHUTTING_DOWN".*\n\n$/);
});
