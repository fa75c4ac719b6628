import { addressOf } from "@ringtide/cli";
import { connect, fetchStatus, operate, type PendingReport, type Session } from "@ringtide/client";
import { eventually, letTimePass } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { nodesOn } from "../../support/nodes.ts";
import { Writer } from "../../support/writers.ts";

const SITES = ["a", "a", "a", "b", "b", "c"];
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
  const { nodes } = await nodesOn(SITES.map(() => "127.0.0.1"));
  const addresses = nodes.map(({ rpc }) => rpc);
  const siteOf = ({ number }: NodeProcess) => `${SITES[number - 1]}`;
  const atRest = async () => {
    for (const node of nodes) await node.reportsReadiness("200 ");
    const first = addressOf(addresses[0] ?? "");
    await expect.poll(async () => (await fetchStatus(first)).nodes.map(({ location }) => location)).toEqual(SITES);
    await expect.poll(async () => (await operate<PendingReport>(first, { do: "pending" })).pending).toEqual([]);
  };
  const allWriters: Writer[] = [];
  let lost = nodes;
  for (const site of new Set(SITES)) {
    const startMs = performance.now();
    for (const node of lost) node.startWith({ settings: { location: siteOf(node), default_replica_num: "3" } });
    await atRest();
    console.log(`${lost.length} nodes started, at rest after ${Math.round(performance.now() - startMs)} ms`);
    const writers = [1, 2, 3].map((number) => new Writer(`root.plant.${site}${number}`, addresses));
    allWriters.push(...writers);
    for (const writer of writers) await writer.start();
    await untilAllWrite(writers);

    lost = nodes.filter((node) => siteOf(node) === site);
    const left = nodes.filter((node) => siteOf(node) !== site);
    await Promise.all(lost.map((node) => node.kill()));
    await letTimePass(OUTAGE_MS);
    await Promise.all(left.map((node) => changeSchema(node.rpc, `root.without_${site}_at_${node.number}`)));
    for (const node of left) expect(await node.page("/ready?writes")).toMatch(/^200 /);
    await untilAllWrite(writers);
    const pauseMs = Math.max(...writers.map((writer) => writer.takePause()));
    console.log(`without site ${site}: the longest pause of a writer was ${Math.round(pauseMs)} ms`);
    for (const writer of writers) await writer.stop();
  }

  const session = await connect({ addresses: addresses });
  for (const writer of allWriters) {
    expect(await countRows(session, `SELECT v FROM ${writer.device}`)).toBe(writer.acknowledged.size);
  }
  await session.close();
});
