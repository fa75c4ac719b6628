import { closeSync, openSync, readdirSync, readFileSync, readSync, writeSync } from "node:fs";
import { basename, join } from "node:path";
import { addressOf, killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, type LossReport, operate, tabletFromArrays } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, filesEverywhere, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";

const DEVICES = Array.from({ length: 20 }, (_, i) => `root.line.m${i}`);
const ROWS = 500;
/** The devices in a full pack. Each has one series, so damage loses all their rows. */
const PACK_MEMBERS = 8;

const valueAt = (time: number) => Math.sin(time) * 1e6;

async function started(nodes: number): Promise<LocalClusterState> {
  const state = await startTestCluster({ nodes, flags: { compaction_files: "1000" } });
  onTestFinished(() => endTestCluster(state));
  const session = await connect({ addresses: rpcAddresses(state) });
  for (const device of DEVICES) {
    const times = Array.from({ length: ROWS }, (_, i) => i);
    const values = times.map(valueAt);
    await session.insert(tabletFromArrays({ device, times, columns: [{ name: "v", type: "DOUBLE", values }] }));
  }
  await session.execute("FLUSH");
  await session.close();
  await filesEverywhere(rpcAddresses(state));
  return state;
}

/** The data files of a node, the largest first. */
function filesOf(state: LocalClusterState, node: number): readonly string[] {
  const groups = join(state.nodes[node]?.dataDirectory ?? "", "groups");
  const names = readdirSync(groups, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".tsfile"));
  return names.map((name) => join(groups, name)).sort((a, b) => readFileSync(b).length - readFileSync(a).length);
}

/** Flips a bit in the first pack. */
function damage(path: string): void {
  const file = openSync(path, "r+");
  const byte = new Uint8Array(1);
  readSync(file, byte, 0, 1, 1000);
  byte[0] = (byte[0] ?? 0) ^ 1;
  writeSync(file, byte, 0, 1, 1000);
  closeSync(file);
}

function nodetool(state: LocalClusterState, ...args: readonly string[]) {
  const { host, port } = addressOf(rpcAddresses(state)[0] ?? "");
  return runScript("nodetool.sh", ["-h", host, "-p", String(port), "repair", "--accept-loss", ...args]);
}

/** The number of rows of each device. */
async function counts(state: LocalClusterState): Promise<Readonly<Record<string, number>>> {
  const session = await connect({ addresses: rpcAddresses(state) });
  const found: Record<string, number> = {};
  try {
    for (const device of DEVICES) {
      const rows = await (await session.execute(`SELECT v FROM ${device}`)).toArray();
      for (const [i, row] of rows.entries()) expect(row.values[0]).toBe(valueAt(i));
      found[device] = rows.length;
    }
    return found;
  } finally {
    await session.close();
  }
}

const without = (lost: readonly string[]) =>
  Object.fromEntries(DEVICES.map((device) => [device, lost.includes(device) ? 0 : ROWS]));

it.each([1, 3])("on %i nodes, accepting a loss removes the reported rows and keeps all others", async (count) => {
  const state = await started(count);
  const [path = ""] = filesOf(state, 0);
  const file = basename(path);
  const copies = () => state.nodes.flatMap((_, node) => filesOf(state, node).filter((name) => basename(name) === file));
  // The replicas do not flush at the same moment.
  await eventually("all replicas have the file", async () => copies().length === count, { limitMs: 30_000 });
  for (const copy of copies()) damage(copy);
  const shown = await nodetool(state, path);
  const lost = DEVICES.filter((name) => shown.out.includes(`${name} `));
  expect(lost).toHaveLength(PACK_MEMBERS);
  expect(shown).toMatchObject({ code: 1, out: expect.stringContaining(`${PACK_MEMBERS * ROWS} of them are lost`) });
  expect(shown.out).toContain("1970-01-01T00:00:00.499Z");
  await expect(counts(state)).rejects.toMatchObject({ code: "DISK_CORRUPT" });
  const accepted = await nodetool(state, file, "--yes");
  expect(accepted).toMatchObject({ code: 0, out: expect.stringContaining("done") });
  expect(await counts(state)).toEqual(without(lost));
  expect(await nodetool(state, file, "--yes")).toMatchObject({
    code: 1,
    err: expect.stringContaining("no replica has a data file"),
  });
  for (let node = 0; node < count; node++) await killNode(state.directory, node + 1);
  for (let node = 0; node < count; node++) await restartNode(state.directory, node + 1);
  await eventually(
    "the cluster answers",
    async () =>
      counts(state).then(
        () => true,
        () => false,
      ),
    { limitMs: 30_000 },
  );
  expect(await counts(state)).toEqual(without(lost));
});

it("killing the node while it accepts a loss leaves the old file or the new one", { timeout: 300_000 }, async () => {
  const state = await started(1);
  const [path = ""] = filesOf(state, 0);
  damage(path);
  const address = addressOf(rpcAddresses(state)[0] ?? "");
  const order = { do: "acceptLoss", file: basename(path), losesOthers: false } as const;
  const { lossId, groups } = await operate<LossReport>(address, order);
  for (let delayMs = 0; ; delayMs += 8) {
    const answer = operate(address, { ...order, lossId }).then(
      () => "done",
      (error: unknown) => asRingtideError(error).code,
    );
    await new Promise((resolve) => setTimeout(resolve, delayMs));
    await killNode(state.directory, 1);
    const outcome = await answer;
    await restartNode(state.directory, 1);
    const names = () => filesOf(state, 0).map((name) => basename(name));
    if (outcome === "done" || !names().includes(order.file)) break;
    const isThere = () =>
      operate<LossReport>(address, order).then(
        (again) => again.lossId === lossId,
        (error: unknown) => asRingtideError(error).code === "DISK_NOT_FOUND",
      );
    await eventually("the node says the same as before, or has the new file", isThere, { limitMs: 30_000 });
    if (!names().includes(order.file)) break;
  }
  await eventually(
    "the node answers",
    async () =>
      counts(state).then(
        () => true,
        () => false,
      ),
    { limitMs: 30_000 },
  );
  expect(await counts(state)).toEqual(without(groups.flatMap(({ losses }) => losses.map(({ device }) => device))));
});
