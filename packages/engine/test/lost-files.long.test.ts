import { readdirSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { wrapDisk } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { DataType, NEWEST_ENCODER_VERSION, openBlock } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import type { SalvageReport } from "../src/api.ts";
import { encodeCommand } from "../src/commands/commands.ts";
import { checkManifest } from "../src/snapshot/manifest.ts";
import { RangeReader } from "../src/snapshot/range-reader.ts";
import { block, range } from "./support/blocks.ts";
import { HastyClock } from "./support/clocks.ts";
import { CrashingPorts } from "./support/crashing-ports.ts";
import { flipByte, regionsOf } from "./support/damage.ts";
import { DEVICE, expectedRows, insert, rows, rowsFrom, useDirectories, useHosts } from "./support/fixtures.ts";
import { GROUP, type Host, type HostOptions, SLOT_STRATEGY } from "./support/host.ts";

const start = useHosts();
const directory = useDirectories();
const { signal } = new AbortController();
const OTHER = "root.sg.e";

/** Writes three files that each contain both devices: rows 0 to 299 of one, 0 to 89 of the other. */
async function filled(options: HostOptions = {}): Promise<Host> {
  const host = await start({ blockRows: 40, ...options });
  for (let i = 0; i < 3; i++) {
    insert(host, rowsFrom(i * 100, 100), rowsFrom(i * 30, 30, OTHER));
    await host.flushMemtable();
  }
  return host;
}

function pathOf(host: Host, file = 1): string {
  return join(host.filesDirectory, host.engine.files()[file]?.name ?? "");
}

/** Stages the salvaged file on the hosts, and appends the entry that installs it. */
async function acceptLoss([first, ...others]: readonly [Host, ...Host[]], file = 1): Promise<SalvageReport> {
  const { name = "", index = 0, digest = "" } = { ...first.engine.files()[file] };
  const made = { directory: directory(), name: "made" };
  const shown = await first.engine.salvager.salvage(name, [], undefined, signal);
  const report = await first.engine.salvager.salvage(name, [], made, signal);
  expect({ ...report, file: undefined }).toEqual(shown);
  for (const host of [first, ...others]) {
    if (report.file !== undefined)
      await host.engine.salvager.keepSalvaged(name, join(made.directory, made.name), report.file);
    replaceFile(host, index, digest, report);
  }
  return report;
}

function replaceFile(host: Host, index: number, digest: string, { file: by }: SalvageReport): void {
  expect(host.append(encodeCommand(undefined, { kind: "replaceFile", file: { index, digest }, by }))).toMatchObject({
    ok: true,
  });
}

/** Returns a device's original rows, without those that the report lists as lost. */
function left(all: ReturnType<typeof expectedRows>, { losses }: SalvageReport, device: string) {
  const mine = losses.filter((loss) => loss.device === device);
  return all.filter(
    ([time]) => !mine.some(({ rows: lost }) => lost && lost.from <= (time as bigint) && (time as bigint) <= lost.to),
  );
}

/** Both devices have all rows but those that the report names. */
async function expectLeft(host: Host, report: SalvageReport): Promise<void> {
  expect(report.points - report.wholePoints).toBeGreaterThan(0);
  expect(await rows(host)).toEqual(left(expectedRows(0, 300), report, DEVICE));
  expect(await rows(host, OTHER)).toEqual(left(expectedRows(0, 90), report, OTHER));
}

async function expectWhole(host: Host): Promise<void> {
  await host.engine.verify(signal);
  expect(host.engine.damagedFiles()).toEqual([]);
}

describe.each(["header", "blocks", "index", "directory", "trailer"] as const)(
  "a byte changed in the %s of a file",
  (region) => {
    it("loses only the rows that were reported", async () => {
      const host = await filled();
      const { index: wholeIndex } = { index: regionsOf(pathOf(host))[region] };
      flipByte(pathOf(host), Math.floor((wholeIndex[0] + wholeIndex[1]) / 2));
      await host.restart();
      await host.engine.verify(signal);
      expect(host.engine.damagedFiles()).toHaveLength(1);
      const report = await acceptLoss([host]);
      await host.flushMemtable();
      await expectWhole(host);
      expect(report.losses).toHaveLength(region === "blocks" || region === "index" ? 1 : 0);
      const lostAll = (device: string) =>
        report.losses.some((loss) => loss.device === device && loss.rows === undefined);
      for (const [device, step] of [
        [DEVICE, 100],
        [OTHER, 30],
      ] as const) {
        const all = expectedRows(0, 3 * step);
        const expected = lostAll(device) ? [...all.slice(0, step), ...all.slice(2 * step)] : left(all, report, device);
        expect(await rows(host, device)).toEqual(expected);
      }
      expect(report.points - report.wholePoints).toBe(
        report.losses.length === 0 ? 0 : 390 - (await rows(host)).length - (await rows(host, OTHER)).length,
      );
      const before = [await rows(host), await rows(host, OTHER), await host.records()];
      await host.restart();
      await expectWhole(host);
      expect([await rows(host), await rows(host, OTHER), await host.records()]).toEqual(before);
    });
  },
);

it("keeps the rows of all other files when one is gone", async () => {
  const host = await filled();
  rmSync(pathOf(host));
  await host.restart();
  const report = await acceptLoss([host]);
  expect(report).toMatchObject({ points: 130, wholePoints: 0, losses: [], file: undefined });
  await host.flushMemtable();
  await expectWhole(host);
  expect(host.engine.files()).toHaveLength(2);
  expect(await rows(host)).toEqual([...expectedRows(0, 100), ...expectedRows(200, 100)]);
});

it("keeps the verifiable parts of a truncated file", async () => {
  const host = await filled();
  const { directory: places } = regionsOf(pathOf(host));
  truncateSync(pathOf(host), places[1] - 20);
  await host.restart();
  const report = await acceptLoss([host]);
  expect(report.wholePoints).toBeGreaterThan(0);
  await host.flushMemtable();
  await expectWhole(host);
  const count = (await rows(host)).length + (await rows(host, OTHER)).length;
  expect(count).toBe(390 - report.points + report.wholePoints);
});

it("leaves replicas identical, and one that is missing the new file fetches it", async () => {
  const hosts = [await filled(), await filled()] as const;
  const [first, second] = hosts;
  for (const host of hosts) {
    flipByte(pathOf(host), 60);
    await host.engine.verify(signal);
  }
  const { name = "", index = 0, digest = "" } = { ...first.engine.files()[1] };
  const report = await acceptLoss([first]);
  replaceFile(second, index, digest, report);
  for (const host of hosts) await host.flushMemtable();
  const [made] = first.engine.files().filter((file) => file.index === index);
  expect(made?.name).not.toBe(name);
  expect(second.engine.damagedFiles()).toMatchObject([{ name: made?.name, digest: report.file?.digest }]);
  await second.engine.replaceFile(made?.name ?? "", join(first.filesDirectory, made?.name ?? ""));
  await expectWhole(second);
  for (const host of hosts) await host.flushMemtable();
  expect(await second.records()).toEqual(await first.records());
  expect(second.engine.stateDigests).toEqual(first.engine.stateDigests);
});

it("carries over to snapshots and splits", async () => {
  const host = await filled();
  flipByte(pathOf(host), 60);
  await host.engine.verify(signal);
  const report = await acceptLoss([host]);
  await host.flushMemtable();
  const at = join(directory(), "snapshot");
  const manifest = checkManifest(JSON.parse(JSON.stringify(await host.engine.exportSnapshot(at))), GROUP);
  const other = await filled();
  await other.stop();
  await other.install(at, manifest);
  other.follow(host);
  await other.open();
  await expectLeft(other, report);
  await expectWhole(other);
  const parts = await other.split([
    { group: GROUP, slots: [[0, 0]] },
    { group: GROUP + 1, slots: [[0, SLOT_STRATEGY.slotCount]] },
  ]);
  for (const part of parts) {
    expect(part.files().map(({ name }) => name)).toEqual(host.engine.files().map(({ name }) => name));
    expect(part.damagedFiles()).toEqual([]);
    await part.close();
  }
});

it("carries over to change ranges", async () => {
  const host = await start({ blockRows: 40 });
  insert(host, rowsFrom(0, 200));
  const news = [{ id: 1, has: undefined, note: undefined }];
  host.append({ close: { feedPosition: 9, news, flushedMs: 0, gone: [] } });
  const end = { index: host.log.length, name: 9 };
  await host.engine.settled();
  flipByte(pathOf(host, 0), 60);
  await host.engine.verify(signal);
  const at = join(directory(), "range");
  await expect(host.engine.exportRange(1, end, at)).rejects.toMatchObject({ code: "DISK_CORRUPT" });
  const { wholePoints } = await acceptLoss([host], 0);
  await host.flushMemtable();
  await host.engine.exportRange(1, end, at);
  const reader = await RangeReader.open({
    ...{ disk: unsyncedDisk(), clock: systemClock, group: GROUP, directory: at },
    ...{ slotStrategy: SLOT_STRATEGY, encoderVersion: NEWEST_ENCODER_VERSION },
  });
  const items = await Array.fromAsync(reader.items());
  const rowsIn = items.flatMap((item) => (item.kind === "rows" ? [openBlock(item.block).rows] : []));
  expect(rowsIn.reduce((sum, count) => sum + count, 0)).toBe(wholePoints);
  expect(wholePoints).toBeLessThan(200);
});

it("voids a compaction that waited for the file, and later ones use the new file", async () => {
  const host = await filled({ clock: new HastyClock() });
  const files = host.engine.files().map(({ index }) => index);
  flipByte(pathOf(host), 60);
  await host.engine.verify(signal);
  host.append({ compact: files });
  await host.flushMemtable();
  expect(host.engine.pendingCompactions).toBe(1);
  const report = await acceptLoss([host]);
  await host.flushMemtable();
  await host.engine.compacted();
  expect(host.engine.files()).toHaveLength(3);
  await expectLeft(host, report);
  await host.compact(files);
  expect(host.engine.files()).toHaveLength(1);
  await expectLeft(host, report);
});

it("voids a compaction that reads an intact copy while the file is replaced", async () => {
  const disk = unsyncedDisk();
  const isReplaced = Promise.withResolvers<void>();
  let waitingFor = "";
  const merging = await filled({
    clock: new HastyClock(),
    disk: wrapDisk(disk, {
      open: async (path, mode) => {
        if (path === waitingFor) await isReplaced.promise;
        return disk.open(path, mode);
      },
    }),
  });
  const damaged = await filled();
  const files = merging.engine.files().map(({ index }) => index);
  waitingFor = pathOf(merging, 2);
  merging.append({ compact: files });
  await merging.flushMemtable();
  flipByte(pathOf(damaged, 2), 60);
  await damaged.engine.verify(signal);
  const { index = 0, digest = "" } = { ...damaged.engine.files()[2] };
  replaceFile(merging, index, digest, await acceptLoss([damaged], 2));
  await merging.flushMemtable();
  isReplaced.resolve();
  await merging.engine.compacted();
  expect(merging.engine.files()).toHaveLength(3);
});

it("changes the digest of a replica that had already compacted an intact copy", async () => {
  const [damaged, merged] = [await filled(), await filled()];
  const files = damaged.engine.files().map(({ index }) => index);
  flipByte(pathOf(damaged), 60);
  await damaged.engine.verify(signal);
  for (const host of [damaged, merged]) {
    host.append({ compact: files });
    await host.flushMemtable();
  }
  await merged.engine.compacted();
  const { index = 0, digest = "" } = { ...damaged.engine.files()[1] };
  const report = await acceptLoss([damaged]);
  replaceFile(merged, index, digest, report);
  for (const host of [damaged, merged]) await host.flushMemtable();
  const [ofDamaged, ofMerged] = [damaged, merged].map((host) => host.engine.stateDigests.at(-1));
  expect(ofMerged?.index).toBe(ofDamaged?.index);
  expect(ofMerged?.digest).not.toBe(ofDamaged?.digest);
  expect(await rows(merged)).toEqual(expectedRows(0, 300));
});

it("does not restore deleted points, and reports where older values become visible", async () => {
  const host = await start({ blockRows: 40 });
  insert(
    host,
    rowsFrom(0, 100, DEVICE, () => -1),
  );
  await host.flushMemtable();
  host.apply({ kind: "deleteData", patterns: [DEVICE], from: 0n, to: 49n });
  insert(host, rowsFrom(0, 100));
  await host.flushMemtable();
  const { blocks } = regionsOf(pathOf(host));
  for (let at = blocks[0]; at < blocks[1]; at += 8) flipByte(pathOf(host), at);
  await host.engine.verify(signal);
  const report = await acceptLoss([host]);
  expect(report.losses).toEqual([
    { device: DEVICE, rows: { measurements: ["s"], from: 0n, to: 99n, points: 100 }, showsOlder: true },
  ]);
  await host.flushMemtable();
  await expectWhole(host);
  expect(await rows(host)).toEqual(range(50, 50).map((time) => [BigInt(time), -1]));
});

it("takes another copy's columns, and loses single columns", async () => {
  const host = await start({ blockRows: 40 });
  const times = range(0, 40).map(BigInt);
  insert(
    host,
    block(
      DEVICE,
      times,
      ["s", DataType.DOUBLE, range(0, 40).map(Math.sin)],
      ["t", DataType.INT64, times.map((one) => one * one)],
    ),
  );
  await host.flushMemtable();
  flipByte(pathOf(host, 0), regionsOf(pathOf(host, 0)).blocks[1] - 1);
  await host.engine.verify(signal);
  const report = await acceptLoss([host], 0);
  expect(report.losses).toMatchObject([
    { rows: { measurements: ["t"], from: 0n, to: 39n, points: 40 }, showsOlder: false },
  ]);
  await host.flushMemtable();
  expect((await rows(host)).length).toBe(40);
});

it("survives a crash at any moment", async () => {
  let changes = 0;
  for (let isWhole = false; !isWhole; changes++) {
    const host = await filled();
    flipByte(pathOf(host), 60);
    await host.engine.verify(signal);
    const report = await acceptLoss([host]);
    await host.stop();
    const ports = new CrashingPorts(changes, { losesNames: true });
    // Only the removal of old files may fail unnoticed.
    await Promise.allSettled([host.open(ports).then(() => host.flushMemtable())]);
    await Promise.allSettled([host.stop()]);
    isWhole = ports.made.length < changes;
    ports.crash();
    await host.open();
    if (host.log.at(-1) !== "close") await host.flushMemtable();
    await host.engine.settled();
    await expectLeft(host, report);
    await expectWhole(host);
    expect(host.engine.files()).toHaveLength(3);
    expect(readdirSync(host.filesDirectory)).toHaveLength(3);
    await host.destroy();
  }
  expect(changes).toBeGreaterThan(8);
});
