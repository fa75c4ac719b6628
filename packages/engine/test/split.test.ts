import { rmSync } from "node:fs";
import { join } from "node:path";
import { slotOf } from "@ringtide/common";
import { amount, seeds } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import type { SlotRun } from "../src/api.ts";
import { encodeCommand } from "../src/commands/commands.ts";
import type { Engine } from "../src/engine.ts";
import { encodeCompaction } from "../src/store/records.ts";
import { compareDevice } from "./support/compare.ts";
import { CrashingPorts } from "./support/crashing-ports.ts";
import { expectedRows, insert, rows, rowsFrom, useHosts } from "./support/fixtures.ts";
import { hostStateAt } from "./support/host.ts";
import { Model } from "./support/model.ts";
import { SeededRandom } from "./support/random.ts";
import { randomCommand } from "./support/workload.ts";

const start = useHosts();

const BOUNDS = [0, 3000, 6000, 10_000];
const PARTS = [16, 1001, 1002].map((group, i) => {
  const slots: SlotRun = [BOUNDS[i] as number, BOUNDS[i + 1] as number];
  return { group, slots: [slots] };
});

function ownerOf(device: string): number {
  const slot = slotOf(device, { name: "device-hash", slotCount: 10_000, salt: 2333 });
  return PARTS.findIndex(({ slots: [[, to] = [0, 0]] }) => slot < to);
}

/** Drops the other parts' data from the files of a part, as its leader would. */
async function clean(part: Engine): Promise<void> {
  let index = part.appliedIndex;
  for (const file of part.filesToClean())
    part.compact(++index, encodeCompaction({ inputs: [file], encoderVersion: 2 }));
  part.flushMemtable(++index, hostStateAt(index), { encoderVersion: 2, digestVersion: 1 });
  await part.settled();
  await part.compacted();
}

describe.each(seeds(amount(1, 10)))("a split under random data, seed %i", (seed) => {
  it("gives each part its own devices with all their rows, before and after the files are cleaned", async () => {
    const random = new SeededRandom(seed);
    const model = new Model();
    const host = await start({ blockRows: 32, maxBatchRows: 24 });
    for (let step = 0; step < 150; step++) {
      const command = randomCommand(random, model);
      if (host.apply(command).ok) model.apply(command);
      if (random.chance(8)) await host.flushMemtable();
    }
    await host.flushMemtable();
    const index = host.engine.appliedIndex;
    const parts = await host.split(PARTS);
    const compare = async () => {
      for (const device of model.devices())
        for (const [at, part] of parts.entries())
          if (at === ownerOf(device)) await compareDevice(part, model, device, random);
          else expect(part.schema.ofDevice(device), `${device} in part ${at}`).toEqual([]);
    };
    expect(parts.map(({ epoch, checkpointIndex }) => [epoch, checkpointIndex])).toEqual(
      PARTS.map(() => [index, index]),
    );
    expect(parts.some((part) => part.filesToClean().length > 0)).toBe(true);
    await compare();
    for (const part of parts) await clean(part);
    expect(parts.flatMap((part) => part.filesToClean())).toEqual([]);
    await compare();
    for (const part of parts) await part.close();
  });
});

it("counts the files that have to be cleaned also while the storage closes, for the status of the node", async () => {
  const host = await start();
  insert(host, rowsFrom(0, 20));
  await host.flushMemtable();
  for (const part of await host.split(PARTS)) {
    const closed = part.close();
    expect(part.filesToClean()).toHaveLength(1);
    await closed;
    expect(part.filesToClean()).toHaveLength(1);
  }
});

it("keeps the requests in all parts, and refuses commands for the old epoch", async () => {
  const host = await start();
  const request = { session: 1, sequence: 1, acknowledged: 0, retry: false };
  const command = { kind: "insertBlocks", blocks: [rowsFrom(0, 3)] } as const;
  host.apply(command, request);
  await host.flushMemtable();
  const parts = await host.split(PARTS);
  for (const part of parts) {
    expect(part.isNew(request)).toBe(false);
    expect(part.apply(3, encodeCommand({ ...request, sequence: 2 }, command))).toMatchObject({
      code: "SLOT_NOT_OWNED",
    });
    expect(part.isNew({ ...request, sequence: 2 })).toBe(true);
    expect(part.apply(4, encodeCommand({ ...request, retry: true }, command, 2))).toMatchObject({ ok: true });
    await part.close();
  }
});

it("makes no part of slots that the group has lost in an earlier split", async () => {
  const host = await start();
  insert(host, rowsFrom(0, 20));
  await host.flushMemtable();
  const own = PARTS.slice(0, 1);
  for (const part of await host.split(own)) await part.close();
  await host.open();
  await host.flushMemtable();
  const epoch = host.engine.appliedIndex;
  const parts = await host.split(PARTS);
  expect(parts.map((part) => [part.epoch, part.checkpointIndex])).toEqual([
    [epoch, epoch],
    [0, 0],
    [0, 0],
  ]);
  for (const part of parts) await part.close();
});

it("leaves the whole group or all its parts after a crash at any moment", async () => {
  const host = await start();
  insert(host, rowsFrom(0, 20));
  await host.flushMemtable();
  let outcomes = "";
  for (let changes = 0; !outcomes.endsWith("."); changes++) {
    const ports = new CrashingPorts(changes, { losesNames: true });
    const parts = await host.split(PARTS, ports).catch(() => undefined);
    for (const part of parts ?? []) await part.close();
    outcomes += parts === undefined ? "x" : ".";
    await host.stop();
    ports.crash();
    await host.open();
    if (host.engine.epoch > 0) break; // the split was done, though perhaps not all parts were opened
    expect(await rows(host)).toEqual(expectedRows(0, 20));
  }
  expect(outcomes).toMatch(/^x{4,}\.?$/);
  const parts = await host.split(PARTS);
  const devices = parts.map(({ schema }) => schema.deviceCount);
  expect(devices.reduce((sum, count) => sum + count, 0)).toBe(1);
  for (const part of parts) await part.close();
});

it("a file that is missing does not keep a group from splitting: its parts get it from other replicas", async () => {
  const host = await start();
  insert(host, rowsFrom(0, 20));
  await host.flushMemtable();
  const [file] = host.engine.files();
  rmSync(join(host.filesDirectory, file?.name ?? ""));
  const parts = await host.split(PARTS);
  expect(parts.map((part) => part.damagedFiles().map(({ name }) => name))).toEqual(PARTS.map(() => [file?.name]));
  for (const part of parts) await part.close();
});
