import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { ChunkWitness } from "../../support/chunk-witness.ts";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { Link } from "../../support/link.ts";
import { type Finished, runScript } from "../../support/scripts.ts";

/* Tests of the sync client over links that are slow, lossy or broken. */

let source: LocalClusterState;
let target: LocalClusterState;
let from: Session;
let to: Session;
beforeAll(async () => {
  source = await startTestCluster({ nodes: 1 });
  // The target has one node, because the sync client would connect to other nodes directly, bypassing the link.
  target = await startTestCluster({ nodes: 1 });
  from = await connect({ addresses: [source.nodes[0]?.rpc ?? ""] });
  to = await connect({ addresses: [target.nodes[0]?.rpc ?? ""] });
});
afterAll(async () => {
  for (const session of [from, to]) await session?.close();
  for (const state of [source, target]) await endTestCluster(state);
});

/** Rows per block. The link must carry at least one block between two outages. */
const BLOCK_ROWS = 4000;

const random = new SeededRandom(SEED);

/** Writes incompressible rows of about 8 bytes each. */
async function write(device: string, rows: number): Promise<void> {
  const step = BLOCK_ROWS;
  for (let at = 0; at < rows; at += step) {
    const times = Array.from({ length: step }, (_, i) => at + i);
    const values = times.map(() => random.unit() * 1e9);
    await from.insert(tabletFromArrays({ device, times, columns: [{ name: "s", type: "DOUBLE", values }] }));
  }
}

async function linkTo(options: Parameters<typeof Link.to>[1]): Promise<Link> {
  const link = await Link.to(addressOf(target.nodes[0]?.sync ?? "").port, options);
  onTestFinished(() => link.close());
  return link;
}

function send(link: Pick<Link, "port">, ...more: string[]): Promise<Finished> {
  return runScript("start-sync-client.sh", [
    ...["--server_port", `${link.port}`, "--target_path", "root", "--home", source.directory, "--once"],
    ...["--data_dirs", source.nodes[0]?.dataDirectory ?? "", ...more],
  ]);
}

async function countOf(device: string): Promise<unknown> {
  return (await (await to.execute(`SELECT count(s) FROM ${device}`)).toArray())[0]?.values[0];
}

it("uses 90% of a 10 Mbit/s link", async () => {
  const bytesPerSecond = 1_248_000;
  await write("root.fast.d", 1_400_000);
  const link = await linkTo({ bytesPerSecond, delayMs: 20 });
  const run = send(link);
  await expect.poll(() => link.sentBytes, { timeout: 20_000 }).toBeGreaterThan(1_000_000);
  // Other tests compete for the CPUs, so take the best of several seconds.
  let best = 0;
  for (let second = 0; second < 4; second++) {
    const [sinceMs, sinceBytes] = [performance.now(), link.sentBytes];
    await new Promise((done) => setTimeout(done, 1000));
    best = Math.max(best, ((link.sentBytes - sinceBytes) / (performance.now() - sinceMs)) * 1000);
  }
  expect(best / bytesPerSecond).toBeGreaterThan(0.9);
  expect(await run).toMatchObject({ code: 0 });
  expect(await countOf("root.fast.d")).toBe(1_400_000n);
});

/** Sending these rows over this link takes a little over 3x `breakMs`. */
const BREAKING = {
  bytesPerSecond: amount(60_000, 12_500),
  breakMs: amount(4000, 30_000),
  rows: amount(48_000, 144_000),
};

it("resends nothing that was acknowledged, over a slow link that breaks repeatedly", async () => {
  const { bytesPerSecond, breakMs, rows } = BREAKING;
  await write("root.slow.d", rows);
  const link = await linkTo({ bytesPerSecond, delayMs: 100 });
  const witness = await ChunkWitness.before(link.port);
  onTestFinished(() => witness.close());
  let breaks = 0;
  const breaking = setInterval(() => {
    link.break();
    breaks++;
    setTimeout(() => link.mend(), 300);
  }, breakMs);
  onTestFinished(() => clearInterval(breaking));
  const sinceMs = performance.now();
  expect(await send(witness)).toMatchObject({ code: 0 });
  const seconds = Math.round((performance.now() - sinceMs) / 1000);
  console.log(
    `${bytesPerSecond} bytes/s, a break every ${breakMs / 1000} s: ${rows} rows in ${seconds} s and ${breaks} breaks, ` +
      `${witness.acknowledged.size} blocks acknowledged, ${link.sentBytes} bytes sent`,
  );
  expect(breaks).toBeGreaterThan(1);
  expect(await countOf("root.slow.d")).toBe(BigInt(rows));
  expect(witness).toMatchObject({ repeated: [], problem: undefined });
  expect(witness.acknowledged.size).toBeGreaterThanOrEqual(rows / BLOCK_ROWS);
  // Up to 2 s of traffic is in flight at each break. Before its first response, the client uses an initial window.
  const windows = 128 * 1024 + breaks * 2 * bytesPerSecond;
  expect(link.sentBytes).toBeLessThan(1.05 * 8 * rows + windows);
}, 600_000);

it("finishes over a link that loses 20% of its packets", async () => {
  await write("root.lossy.d", 32_000);
  const link = await linkTo({ bytesPerSecond: 125_000, delayMs: 20, loss: 0.2 });
  expect(await send(link)).toMatchObject({ code: 0 });
  expect(await countOf("root.lossy.d")).toBe(32_000n);
});
