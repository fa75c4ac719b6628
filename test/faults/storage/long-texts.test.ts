import { globSync, readFileSync } from "node:fs";
import { type LocalClusterState, restartNode } from "@ringtide/cli";
import { tabletFromArrays } from "@ringtide/client";
import { amount, eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { restoreCluster, succeeded } from "../../support/backups.ts";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { LINK_ADDRESS, Sites, TARGET } from "../../support/sites.ts";
import { Sql } from "../../support/sql.ts";

const MIB = 1024 * 1024;
const BUDGET_MIB = 384;
/** What the manual allows a node on top of its budget. */
const RUNTIME_MIB = 200;
const DEVICE = "root.logs.d";

const textAt = (time: number): string => `${time}`.padEnd(900_000, "x");
const connectTo = (state: LocalClusterState): Promise<Sql> => Sql.connect({ addresses: rpcAddresses(state) });

async function startNode(flags: Readonly<Record<string, string>> = {}): Promise<LocalClusterState> {
  const state = await startTestCluster({ nodes: 1, flags: { memory_budget_bytes: `${BUDGET_MIB * MIB}`, ...flags } });
  onTestFinished(() => endTestCluster(state));
  return state;
}

async function writeTexts(sql: Sql, count: number): Promise<void> {
  for (let time = 0; time < count; time++) {
    const columns = [{ name: "s", type: "TEXT", values: [textAt(time)] }] as const;
    await sql.session.insert([tabletFromArrays({ device: DEVICE, times: [time], columns })]);
  }
  await sql.run("FLUSH");
}

async function expectTexts({ session }: Sql, device: string, count: number): Promise<void> {
  let rows = 0;
  for await (const { values } of await session.execute(`SELECT s FROM ${device}`))
    expect(values[0] === textAt(rows++), `text ${rows}`).toBe(true);
  expect(rows).toBe(count);
}

function peakMemoryMib({ nodes: [node] }: LocalClusterState): number {
  return Number(/VmHWM:\s+(\d+) kB/.exec(readFileSync(`/proc/${node?.pid}/status`, "utf8"))?.[1]) / 1024;
}

it("a node writes, compacts and reads texts of 0.9 MB within its memory", async () => {
  const count = amount(300, 500);
  // Only FULL MERGE compacts, and at full speed.
  let state = await startNode({ compaction_files: "1000", compaction_bytes_per_second: `${1024 * MIB}` });
  const expectPeak = (step: string, limitMib: number): void => {
    console.log(`${step}: ${peakMemoryMib(state).toFixed()} MiB`);
    expect.soft(peakMemoryMib(state), step).toBeLessThan(limitMib);
  };
  const restart = async (): Promise<Sql> => {
    state = await restartNode(state.directory, 1);
    return connectTo(state);
  };
  await writeTexts(await connectTo(state), count);
  expectPeak("write and flush", BUDGET_MIB + RUNTIME_MIB);
  const files = () => globSync(`${state.nodes[0]?.dataDirectory}/groups/*/*.tsfile`);
  const inputs = files();
  await (await restart()).run("FULL MERGE");
  await eventually("the files are compacted", () => !inputs.some((path) => files().includes(path)));
  expectPeak("compaction", BUDGET_MIB + RUNTIME_MIB);
  const sql = await restart();
  const rows = await sql.rows(`SELECT s FROM ${DEVICE} WHERE time = 7`);
  expect(rows.map(([time, text]) => [time, text === textAt(7)])).toEqual([[7, true]]);
  expect((await sql.rows(`SELECT count(s) FROM ${DEVICE}`)).flat().map(Number)).toEqual([count]);
  expectPeak("one row and count", BUDGET_MIB);
  await expectTexts(sql, DEVICE, count);
  expectPeak("all rows", BUDGET_MIB + RUNTIME_MIB);
});

it("a backup and sync copy such texts whole", async () => {
  const count = 12;
  const [source, target] = [
    await startNode(),
    await startNode({ cluster_name: "far", ip_white_list: `${LINK_ADDRESS}/32` }),
  ];
  await writeTexts(await connectTo(source), count);
  const sites = await Sites.between(source, target);
  onTestFinished(() => sites.end());
  await succeeded(sites.run(1, "--once"));
  await expectTexts(await connectTo(target), DEVICE.replace("root", TARGET), count);
  const store = `${target.directory}/backup`;
  await succeeded(runScript("backup.sh", ["--to", store, "-h", ...rpcAddresses(source)]));
  const restored = await restoreCluster({ nodes: 1, words: ["--from", store] });
  onTestFinished(() => endTestCluster(restored));
  await expectTexts(await connectTo(restored), DEVICE, count);
});
