import { addressOf } from "@ringtide/cli";
import { connect, fetchStatus, operate, type PendingReport, type Session } from "@ringtide/client";
import { eventually, letTimePass } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { Script } from "../../support/scripts.ts";
import { Seeds } from "../../support/seeds.ts";
import { Writer } from "../../support/writers.ts";

const SITES = ["a", "a", "a", "b", "b", "c"];
const NODES = [...SITES.keys()];
/** Longer than a node takes to consider itself isolated. */
const OUTAGE_MS = 4000;

async function countRows(session: Session, sql: string): Promise<number> {
  return (await (await session.execute(sql, { consistency: "strong" })).toArray()).length;
}

function untilAllWrite(writers: readonly Writer[]): Promise<void> {
  const sinceMs = performance.now();
  return eventually("all writers go on", async () => writers.every((writer) => writer.acknowledgedSentMs > sinceMs));
}

/** Creates a storage group, and writes to enough new devices to reach every data group. */
async function changeSchema(address: string, storageGroup: string): Promise<void> {
  const session = await connect({ addresses: [address] });
  await session.execute(`CREATE DATABASE ${storageGroup}`);
  for (let i = 0; i < 20; i++) await session.execute(`INSERT INTO ${storageGroup}.d${i}(time, v) VALUES (1, 1)`);
  expect(await countRows(session, `SELECT v FROM ${storageGroup}.* ALIGN BY DEVICE`)).toBe(20);
  await session.close();
}

it("sites of 3 + 2 + 1 nodes lose each site in turn, while writes and schema changes go on", async () => {
  const seeds = await Seeds.of(SITES.map(() => "127.0.0.1"));
  const rpcOf = (node: number) => `127.0.0.1:${seeds.portsOf(node).rpc}`;
  const start = (node: number) => seeds.start(node, { flags: { location: `${SITES[node]}`, default_replica_num: 3 } });
  const atRest = async () => {
    for (const node of NODES) await seeds.says(node, "200 ");
    const first = addressOf(rpcOf(0));
    await expect.poll(async () => (await fetchStatus(first)).nodes.map(({ location }) => location)).toEqual(SITES);
    await expect.poll(async () => (await operate<PendingReport>(first, { do: "pending" })).pending).toEqual([]);
  };
  const processes = new Map<number, Script>();
  const allWriters: Writer[] = [];
  let lost = NODES;
  for (const site of new Set(SITES)) {
    const startMs = performance.now();
    for (const node of lost) processes.set(node, start(node));
    await atRest();
    console.log(`${lost.length} nodes started, at rest after ${Math.round(performance.now() - startMs)} ms`);
    const writers = [1, 2, 3].map((number) => new Writer(`root.plant.${site}${number}`, NODES.map(rpcOf)));
    allWriters.push(...writers);
    for (const writer of writers) await writer.start();
    await untilAllWrite(writers);

    lost = NODES.filter((node) => SITES[node] === site);
    const left = NODES.filter((node) => SITES[node] !== site);
    for (const node of lost) processes.get(node)?.child.kill("SIGKILL");
    await letTimePass(OUTAGE_MS);
    await Promise.all(left.map((node) => changeSchema(rpcOf(node), `root.without_${site}_at_${node}`)));
    for (const node of left) expect(await seeds.page(node, "/ready?writes")).toMatch(/^200 /);
    await untilAllWrite(writers);
    const pauseMs = Math.max(...writers.map((writer) => writer.takePause()));
    console.log(`without site ${site}: the longest pause of a writer was ${Math.round(pauseMs)} ms`);
    for (const writer of writers) await writer.stop();
  }

  const session = await connect({ addresses: NODES.map(rpcOf) });
  for (const writer of allWriters) {
    expect(await countRows(session, `SELECT v FROM ${writer.device}`)).toBe(writer.acknowledged.size);
  }
  await session.close();
});
