import { addressOf } from "@ringtide/cli";
import { connect, fetchStatus, operate, type PendingReport, type Session } from "@ringtide/client";
import { eventually, letTimePass } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { Seeds } from "../../support/seeds.ts";
import { Writer } from "../../support/writers.ts";

const SITES = ["a", "a", "a", "b", "b", "c"];
const NODES = [...SITES.keys()];
/** Longer than a node takes to consider itself isolated. */
const OUTAGE_MS = 4000;

async function countRows(session: Session, sql: string): Promise<number> {
  return (await (await session.execute(sql, { consistency: "strong" })).toArray()).length;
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
  const processes = NODES.map(start);
  await atRest();
  const writers = [1, 2, 3].map((number) => new Writer(`root.plant.d${number}`, NODES.map(rpcOf)));
  for (const writer of writers) await writer.start();

  for (const site of new Set(SITES)) {
    const lost = NODES.filter((node) => SITES[node] === site);
    for (const node of lost) processes[node]?.child.kill("SIGKILL");
    await letTimePass(OUTAGE_MS);
    const sinceMs = performance.now();
    for (const node of NODES.filter((one) => !lost.includes(one))) {
      await changeSchema(rpcOf(node), `root.without_${site}_at_${node}`);
      expect(await seeds.page(node, "/ready?writes")).toMatch(/^200 /);
    }
    await eventually("all writers go on", async () => writers.every((writer) => writer.acknowledgedSentMs > sinceMs));
    const pauseMs = Math.max(...writers.map((writer) => writer.takePause()));
    console.log(`without site ${site}: the longest pause of a writer was ${Math.round(pauseMs)} ms`);
    for (const node of lost) processes[node] = start(node);
    await atRest();
  }

  const session = await connect({ addresses: NODES.map(rpcOf) });
  for (const writer of writers) {
    await writer.stop();
    expect(await countRows(session, `SELECT v FROM ${writer.device}`)).toBe(writer.acknowledged.size);
  }
  await session.close();
});
