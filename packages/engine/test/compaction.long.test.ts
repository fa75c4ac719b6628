import { copyFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { RingtideError } from "@ringtide/common";
import { openLevelKv } from "@ringtide/common/node";
import { amount } from "@ringtide/testkit/testing";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { collect, rowsOf } from "./support/blocks.ts";
import { HastyClock } from "./support/clocks.ts";
import { CrashingPorts, OPENING_CHANGES } from "./support/crashing-ports.ts";
import { flipByte, regionsOf } from "./support/damage.ts";
import { DEVICE, expectedRows, insert, rows, rowsFrom, scan, useDirectories, useHosts } from "./support/fixtures.ts";
import type { Host, HostOptions } from "./support/host.ts";
import { PausedCompaction } from "./support/paused-compaction.ts";

const start = useHosts();
const directory = useDirectories();
const OTHER = "root.sg.e";

type Region = readonly [from: number, to: number];

/** Writes files of 100 rows each, with consecutive time ranges. */
async function withFiles(count: number, options: HostOptions = {}): Promise<Host> {
  const host = await start({ blockRows: 1000, ...options });
  for (let i = 0; i < count; i++) {
    insert(host, rowsFrom(i * 100, 100), rowsFrom(i * 10, 10, OTHER));
    await host.flushMemtable();
  }
  return host;
}

function indexes(host: Host): number[] {
  return host.engine.files().map(({ index }) => index);
}

describe("a compaction", () => {
  it("combines several files into one, which keeps their position in the file order", async () => {
    const host = await withFiles(4);
    const [first = 0, second = 0, third = 0, last = 0] = indexes(host);
    host.apply({ kind: "deleteData", patterns: [DEVICE], from: 0n, to: 9n });
    await host.compact([second, third]);
    expect(host.engine.files()).toMatchObject([{ index: first }, { points: 220 }, { index: last }]);
    expect(readdirSync(host.filesDirectory)).toEqual(
      host.engine
        .files()
        .map(({ name }) => name)
        .sort(),
    );
    expect(await rows(host)).toEqual(expectedRows(10, 390));
    expect(await rows(host, OTHER)).toEqual(expectedRows(0, 40));
    await host.compact(indexes(host));
    expect(host.engine.files()).toMatchObject([{ points: 430 }]);
    await host.restart();
    expect(await rows(host)).toEqual(expectedRows(10, 390));
  });

  it("keeps the newest version of a point, also if the compaction of older files ends after a newer file was written", async () => {
    const host = await withFiles(2);
    const times = (from: bigint, value: bigint) =>
      host.apply({
        kind: "insertRows",
        rows: [{ device: DEVICE, time: from, measurements: ["s"], values: [{ kind: "integer", value }] }],
      });
    times(5n, 1000n);
    await host.flushMemtable();
    times(5n, 2000n);
    await host.flushMemtable();
    await host.compact(indexes(host).slice(0, 3));
    expect((await rows(host))[5]).toEqual([5n, 2000]);
    await host.compact(indexes(host));
    expect((await rows(host))[5]).toEqual([5n, 2000]);
  });

  it("removes deleted points and series from the files, and then the records of these deletions", async () => {
    const host = await withFiles(3);
    host.apply({ kind: "deleteData", patterns: [DEVICE], from: 50n, to: 249n });
    host.apply({ kind: "deleteSeries", patterns: [OTHER] });
    await host.flushMemtable();
    await host.compact(indexes(host));
    expect(host.engine.files()).toMatchObject([{ points: 100 }]);
    expect(await deletionsIn(host)).toBe(0);
    expect(await rows(host)).toEqual([...expectedRows(0, 50), ...expectedRows(250, 50)]);
  });

  it("knows the oldest point written after an entry, in files and in memory", async () => {
    const host = await withFiles(3);
    const [first = 0, , third = 0] = indexes(host);
    const { engine } = host;
    expect([0, first, third].map((index) => engine.oldestTimeAfter(index))).toEqual([0n, 10n, undefined]);
    insert(host, rowsFrom(150, 20), rowsFrom(130, 1));
    expect(engine.oldestTimeAfter(third)).toBe(130n);
    host.append("close");
    expect(engine.oldestTimeAfter(third)).toBe(130n);
    expect(engine.oldestTimeAfter(host.log.length)).toBeUndefined();
    await engine.settled();
    expect(engine.oldestTimeAfter(third)).toBe(130n);
  });

  it("makes no file when all points are deleted", async () => {
    const host = await withFiles(2);
    host.apply({ kind: "deleteData", patterns: ["root.**"], from: MIN_TIME, to: MAX_TIME });
    await host.compact(indexes(host));
    expect(readdirSync(host.filesDirectory)).toEqual([]);
    expect(await rows(host)).toEqual([]);
  });

  it("is void when one of its files is gone", async () => {
    const host = await withFiles(3);
    const [first = 0, second = 0, third = 0] = indexes(host);
    host.append({ compact: [first, second] });
    await host.compact([second, third]);
    expect(host.engine.files()).toMatchObject([{ points: 220 }, { index: third }]);
    expect(host.engine.pendingCompactions).toBe(0);
  });

  it("does not disturb reads that hold the old files", async () => {
    const host = await withFiles(3, { blockRows: 50, maxBatchRows: 10 });
    const release = host.engine.hold();
    const before = scan(host);
    const first = await before.next();
    await host.compact(indexes(host));
    expect([first.value?.rows, ...rowsOf(await collect(before))]).toEqual([10, ...expectedRows(10, 290)]);
    release();
    expect(await rows(host)).toEqual(expectedRows(0, 300));
  });

  // With blocks of 800 rows, the 100 rows of DEVICE are a block of their own, and the only pack has those of OTHER.
  it.each([
    { part: "block", offsetIn: ([from]: Region) => from + 5, damaged: DEVICE, intact: OTHER, intactRows: 20 },
    { part: "pack", offsetIn: ([, to]: Region) => to - 1, damaged: OTHER, intact: DEVICE, intactRows: 200 },
  ])("waits for the repair of a file with a damaged $part", async ({ offsetIn, damaged, intact, intactRows }) => {
    const whole = await withFiles(2, { blockRows: 800 });
    const host = await withFiles(2, { blockRows: 800, clock: new HastyClock() });
    const { name = "" } = host.engine.files()[0] ?? {};
    const path = join(host.filesDirectory, name);
    flipByte(path, offsetIn(regionsOf(path).blocks));
    const found = new Promise((resolve) => host.engine.onDamage(resolve));
    host.append({ compact: indexes(host) });
    await host.flushMemtable();
    expect(await found).toMatchObject({ name });
    expect(host.engine.pendingCompactions).toBe(1);
    // Reads fail only where they need the damaged part.
    expect(await rows(host, intact)).toEqual(expectedRows(0, intactRows));
    await expect(rows(host, damaged)).rejects.toMatchObject({ code: "DISK_CORRUPT" });
    await host.engine.replaceFile(name, join(whole.filesDirectory, name));
    await host.engine.compacted();
    expect(host.engine.files()).toMatchObject([{ points: 220 }]);
    expect(await rows(host)).toEqual(expectedRows(0, 200));
    expect(await rows(host, OTHER)).toEqual(expectedRows(0, 20));
  });

  it("removes an old file also if it was repaired during the compaction", async () => {
    const whole = await withFiles(2);
    const compaction = new PausedCompaction();
    const host = await withFiles(2, compaction.options);
    const { name = "" } = host.engine.files()[0] ?? {};
    host.append({ compact: indexes(host) });
    await host.flushMemtable();
    await compaction.meanwhile(async () => {
      await host.engine.replaceFile(name, join(whole.filesDirectory, name));
      expect(host.engine.pendingCompactions).toBe(1);
    });
    await host.engine.compacted();
    expect(host.engine.files()).toMatchObject([{ points: 220 }]);
    expect(readdirSync(host.filesDirectory)).toEqual(host.engine.files().map((file) => file.name));
  });

  it("makes an installation fail that relies on a file which the compaction removed", async () => {
    const source = await withFiles(2);
    const place = directory();
    const manifest = await source.engine.exportSnapshot(place);
    const host = await withFiles(2);
    const checked = await host.checkSnapshot(place, manifest);
    expect(checked.map(({ name }) => name)).toEqual(["state"]);
    await host.compact(indexes(host));
    await host.stop();
    await expect(host.install(place, manifest, {}, checked)).rejects.toMatchObject({ code: "DISK_NOT_FOUND" });
    await host.open();
    expect(await rows(host)).toEqual(expectedRows(0, 200));
  });

  it("is part of a snapshot while it is pending", async () => {
    const compaction = new PausedCompaction();
    const source = await withFiles(3, compaction.options);
    source.append({ compact: indexes(source) });
    await source.flushMemtable();
    const place = directory();
    const manifest = await compaction.meanwhile(() => source.engine.exportSnapshot(place));
    const copy = await start({ blockRows: 1000 });
    await copy.stop();
    await copy.install(place, manifest);
    copy.follow(source);
    await copy.open();
    await copy.engine.compacted();
    expect(copy.engine.files()).toMatchObject([{ points: 330 }]);
    expect(await rows(copy)).toEqual(expectedRows(0, 300));
  });
});

/** The number of deletions that the store has for the replica. */
async function deletionsIn(host: Host): Promise<number> {
  await host.stop();
  const count = await countDeletions(host);
  await host.open();
  return count;
}

async function countDeletions(host: Host): Promise<number> {
  const kv = await openLevelKv(join(host.directory, "kv"));
  try {
    const prefix = Buffer.from("group/16/");
    const found = await collect(
      kv.entries({ from: Buffer.concat([prefix, Uint8Array.of(4)]), to: Buffer.concat([prefix, Uint8Array.of(5)]) }),
    );
    return found.length;
  } finally {
    await kv.close();
  }
}

describe("a deletion that a later one covers", () => {
  const deleteUpTo = (to: bigint, ...hosts: readonly Host[]) => {
    for (const host of hosts) host.apply({ kind: "deleteData", patterns: ["root.**"], from: MIN_TIME, to });
  };

  it("is dropped at the next checkpoint: repeated deletions leave one per device", async () => {
    const host = await withFiles(1);
    for (let round = 1; round <= 6; round++) {
      deleteUpTo(BigInt(round), host);
      if (round % 2 === 0) deleteUpTo(BigInt(round), host);
      if (round % 3 > 0) await host.flushMemtable();
    }
    host.apply({ kind: "deleteData", patterns: [`${DEVICE}.s`], from: 3n, to: 8n });
    await host.flushMemtable();
    expect(await deletionsIn(host)).toBe(3);
    expect(await rows(host)).toEqual(expectedRows(9, 91));
    expect(await rows(host, OTHER)).toEqual(expectedRows(7, 3));
  });

  it("is kept for a compaction between the two in the log, until that has run", async () => {
    const whole = await withFiles(2);
    const host = await withFiles(2, { clock: new HastyClock() });
    const { name = "" } = host.engine.files()[0] ?? {};
    const path = join(host.filesDirectory, name);
    const copy = join(directory(), name);
    copyFileSync(path, copy);
    flipByte(path, regionsOf(path).blocks[1] - 1);
    const both = [whole, host];
    deleteUpTo(4n, ...both);
    for (const one of both) one.append({ compact: indexes(one) });
    deleteUpTo(6n, ...both);
    // The compaction becomes pending with this checkpoint, and is still pending at the next two.
    for (const one of both) await one.flushMemtable();
    await whole.engine.compacted();
    expect(await deletionsIn(host)).toBe(4);
    for (const to of [7n, 8n]) {
      deleteUpTo(to, ...both);
      for (const one of both) await one.flushMemtable();
      expect(await deletionsIn(host)).toBe(4);
    }
    const files = whole.engine.files();
    expect(files).toMatchObject([{ points: 210 }]);
    await host.engine.replaceFile(name, copy);
    await host.engine.compacted();
    expect(host.engine.files()).toEqual(files);
    deleteUpTo(9n, host);
    await host.flushMemtable();
    expect(await deletionsIn(host)).toBe(2);
    expect(await rows(host)).toEqual(expectedRows(10, 190));
  });
});

describe("a crash", () => {
  it("at any moment of a compaction leaves the old files or the new one, and a repeated compaction makes the same file", async () => {
    const whole = await withFiles(3);
    const inputs = indexes(whole);
    whole.apply({ kind: "deleteData", patterns: [DEVICE], from: 90n, to: 109n });
    await whole.compact(inputs);
    const files = whole.engine.files();
    const kept = await rows(whole);
    expect(kept.length).toBe(280);
    let outcomes = "";
    const apart = amount(3, 1); // covers both lost and preserved directory entries
    for (let changes = 0; changes < 24; changes += apart) {
      const failures: RingtideError[] = [];
      const host = await withFiles(3, { onFailure: (error) => failures.push(error) });
      const ports = new CrashingPorts(OPENING_CHANGES + changes, { losesNames: changes % 2 === 1 });
      await host.stop();
      await host.open(ports);
      host.apply({ kind: "deleteData", patterns: [DEVICE], from: 90n, to: 109n });
      host.append({ compact: inputs });
      host.append("close");
      const failed = await host.engine
        .settled()
        .then(() => host.engine.compacted())
        .then(
          () => false,
          () => true,
        );
      outcomes += failed ? "x" : ".";
      expect(failures.length > 0).toBe(failed);
      await host.stop();
      ports.crash();
      await host.open();
      await host.engine.settled();
      await host.engine.compacted();
      expect(host.engine.files()).toEqual(files);
      expect(readdirSync(host.filesDirectory)).toEqual(files.map(({ name }) => name));
      expect(await rows(host)).toEqual(kept);
    }
    expect(outcomes).toMatch(apart === 1 ? /^x{6,}\.+$/ : /^x{2,}\.+$/);
  });
});
