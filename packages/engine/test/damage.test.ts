import { copyFileSync, readdirSync, readFileSync, renameSync, rmSync, truncateSync } from "node:fs";
import { basename, join } from "node:path";
import { hasCode, RingtideError } from "@ringtide/common";
import { SEED } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { lastOfDevice } from "../../../test/support/device-reads.ts";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import type { FileIdentity } from "../src/api.ts";
import { range, rowsOf } from "./support/blocks.ts";
import { HastyClock } from "./support/clocks.ts";
import { CrashingPorts, OPENING_CHANGES } from "./support/crashing-ports.ts";
import { flipByte, regionsOf } from "./support/damage.ts";
import { ALWAYS, expectedRows, insert, rows, rowsFrom, scan, useDirectories, useHosts } from "./support/fixtures.ts";
import type { Host, HostOptions } from "./support/host.ts";
import { overriding } from "./support/overriding.ts";
import { SeededRandom } from "./support/random.ts";

const start = useHosts();
const directory = useDirectories();
const { signal } = new AbortController();
const DEVICES = ["root.sg.d", "root.sg.e"];
const CORRUPT = expect.objectContaining({ code: "DISK_CORRUPT" });

/** Writes three files that each contain both devices: rows 0 to 299 of one, 0 to 89 of the other. */
async function filled(options: HostOptions = {}): Promise<Host> {
  const host = await start({ blockRows: 40, ...options });
  for (let i = 0; i < 3; i++) {
    insert(host, rowsFrom(i * 100, 100), rowsFrom(i * 30, 30, "root.sg.e"));
    await host.flushMemtable();
  }
  return host;
}

function pathOf(host: Host, file: number): string {
  return join(host.filesDirectory, host.engine.files()[file]?.name ?? "");
}

/** Copies a file before it is damaged. */
function keptCopy(host: Host, file: number): string {
  const path = pathOf(host, file);
  const copy = join(directory(), basename(path));
  copyFileSync(path, copy);
  return copy;
}

function noteDamage(host: Host): FileIdentity[] {
  const noted: FileIdentity[] = [];
  host.engine.onDamage((file) => noted.push(file));
  return noted;
}

/**
 * Runs every kind of read. Each must be correct, or fail with DISK_CORRUPT and the file's name. Returns the failure
 * count.
 */
async function readAll(host: Host, name: string): Promise<number> {
  let failures = 0;
  const right = async (read: () => Promise<unknown>, expected: unknown) => {
    try {
      expect(await read()).toEqual(expected);
    } catch (error) {
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
      expect(error.details).toMatchObject({ file: name });
      failures++;
    }
  };
  for (const [device, count] of [
    ["root.sg.d", 300],
    ["root.sg.e", 90],
  ] as const) {
    await right(async () => rows(host, device), expectedRows(0, count));
    await right(async () => lastOfDevice(host.engine, device, ["s"]), [{ time: BigInt(count - 1), value: count - 1 }]);
    for (const useStatistics of [undefined, () => true]) {
      const request = { device, measurement: "s", range: ALWAYS, signal, ...(useStatistics && { useStatistics }) };
      await right(async () => {
        let points = 0;
        for await (const piece of host.engine.pieces(request))
          points += piece.kind === "points" ? piece.batch.rows : piece.statistics.count;
        return points;
      }, count);
    }
  }
  return failures;
}

describe.each(["header", "blocks", "index", "directory", "trailer"] as const)(
  "a byte changed in the %s of a file",
  (region) => {
    it(`is never served, is reported once, and is repaired from an intact copy; seed ${SEED}`, async () => {
      const host = await filled();
      const random = new SeededRandom(SEED);
      const path = pathOf(host, 1);
      const { index: _, order: _order, points: __, ...identity } = { ...host.engine.files()[1] };
      const copy = keptCopy(host, 1);
      const [from, to] = regionsOf(path)[region];
      for (let round = 0; round < 5; round++) {
        const isOpen = round % 2 === 1;
        if (!isOpen) await host.stop();
        flipByte(path, from + random.below(to - from));
        if (!isOpen) await host.open();
        const noted = noteDamage(host);
        // What opening and earlier reads loaded is still in memory, so damage there goes unnoticed. Any other damage is
        // found by the read that meets it.
        if (region === "blocks") host.engine.clearCache();
        const failures = await readAll(host, basename(path));
        const isMet = region === "blocks" || (region === "index" && !isOpen);
        if (isMet) expect(failures).toBeGreaterThan(0);
        else expect(failures).toBe(isOpen ? 0 : 8);
        await host.engine.verify(signal);
        expect(host.engine.damagedFiles()).toEqual([identity]);
        expect(noted).toEqual(isOpen || isMet ? [identity] : []);
        expect(await readAll(host, basename(path))).toBe(8);
        // Install a second copy: the file is hard-linked, so later damage would change the saved copy too.
        const good = join(directory(), "good");
        copyFileSync(copy, good);
        await host.engine.replaceFile(basename(path), good);
        expect(host.engine.damagedFiles()).toEqual([]);
        expect(await readAll(host, basename(path))).toBe(0);
        await host.engine.verify(signal);
        expect(host.engine.damagedFiles()).toEqual([]);
      }
      await host.restart();
      expect(await readAll(host, "")).toBe(0);
      expect(readdirSync(host.filesDirectory).length).toBe(3);
    });
  },
);

describe("a file of the manifest", () => {
  it.each<[string, (path: string) => void]>([
    ["missing", (path) => rmSync(path)],
    ["cut", (path) => truncateSync(path, 100)],
    ["empty", (path) => truncateSync(path, 0)],
    ["another one", (path) => copyFileSync(path.replace(/\d(?=\.tsfile$)/, "2"), path)],
  ])("that is %s when the engine opens makes reads fail, but not writes and flushes", async (_name, damage) => {
    const host = await filled();
    const path = pathOf(host, 1);
    const copy = keptCopy(host, 1);
    await host.stop();
    damage(path);
    await host.open();
    expect(host.engine.damagedFiles().map(({ name }) => name)).toEqual([basename(path)]);
    expect(await readAll(host, basename(path))).toBe(8);
    insert(host, rowsFrom(1000, 10), rowsFrom(0, 10, "root.sg.new"));
    await host.flushMemtable();
    expect(host.engine.files().length).toBe(4);
    await expect(rows(host, "root.sg.new")).rejects.toEqual(CORRUPT);
    await expect(host.engine.exportSnapshot(directory())).rejects.toMatchObject({
      code: "DISK_CORRUPT",
      details: { file: basename(path) },
    });
    await host.engine.replaceFile(basename(path), copy);
    expect(await rows(host)).toEqual([...expectedRows(0, 300), ...expectedRows(1000, 10)]);
    expect(await rows(host, "root.sg.new")).toEqual(expectedRows(0, 10));
    expect((await host.engine.exportSnapshot(directory())).files.length).toBe(5);
  });

  it("that disappears while it is open is reported by an export and by verify", async () => {
    for (const find of [
      async (host: Host) => expect(host.engine.exportSnapshot(directory())).rejects.toEqual(CORRUPT),
      async (host: Host) => host.engine.verify(signal),
    ]) {
      const host = await filled();
      const noted = noteDamage(host);
      const path = pathOf(host, 0);
      renameSync(path, join(directory(), "away"));
      await find(host);
      expect(noted.map(({ name }) => name)).toEqual([basename(path)]);
    }
  });

  it("that cannot be read keeps the deletions that may affect it", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 300));
    await host.flushMemtable();
    const [path, copy] = [pathOf(host, 0), keptCopy(host, 0)];
    host.apply({ kind: "deleteData", patterns: ["root.sg.d"], from: 10n, to: 19n });
    await host.stop();
    truncateSync(path, 10);
    await host.open();
    for (let i = 0; i < 2; i++) await host.flushMemtable();
    await host.engine.replaceFile(basename(path), copy);
    const left = [...expectedRows(0, 10), ...expectedRows(20, 280)];
    expect(await rows(host)).toEqual(left);
    await host.flushMemtable();
    await host.restart();
    expect(await rows(host)).toEqual(left);
  });
});

it("treats a sector that cannot be read like any other damage", async () => {
  const real = unsyncedDisk();
  let fails = false;
  const disk = overriding(real, {
    open: async (path, mode) => {
      const file = await real.open(path, mode);
      return overriding(file, {
        read: async (into, position) => {
          if (fails) throw new RingtideError("DISK_IO", "EIO");
          return file.read(into, position);
        },
      });
    },
  });
  for (const find of [
    async (host: Host) => expect(readAll(host, basename(pathOf(host, 0)))).resolves.toBeGreaterThan(0),
    async (host: Host) => host.engine.verify(signal),
    async (host: Host) => host.restart(),
  ]) {
    const host = await start({ disk });
    insert(host, rowsFrom(0, 300), rowsFrom(0, 90, "root.sg.e"));
    await host.flushMemtable();
    fails = true;
    await find(host);
    fails = false;
    expect(host.engine.damagedFiles().length).toBe(1);
    await host.engine.replaceFile(basename(pathOf(host, 0)), keptCopy(host, 0));
    expect(await readAll(host, "")).toBe(0);
  }
});

describe("replacing a file", () => {
  it("accepts only an exact copy of the file in the manifest", async () => {
    const host = await filled();
    const path = pathOf(host, 1);
    const names = readdirSync(host.filesDirectory);
    const copy = keptCopy(host, 1);
    flipByte(copy, 50);
    for (const wrong of [copy, pathOf(host, 0), join(directory(), "none")])
      await expect(host.engine.replaceFile(basename(path), wrong)).rejects.toEqual(CORRUPT);
    await expect(host.engine.replaceFile("none", copy)).rejects.toMatchObject({ code: "DISK_NOT_FOUND" });
    expect(host.engine.damagedFiles()).toEqual([]);
    expect(readdirSync(host.filesDirectory)).toEqual(names);
    await host.engine.replaceFile(basename(path), path);
    expect(readdirSync(host.filesDirectory)).toEqual(names);
    expect(await readAll(host, "")).toBe(0);
  });

  it("lets reads in progress end with the right result or DISK_CORRUPT", async () => {
    const host = await filled({ maxBatchRows: 10 });
    const copies = range(0, 3).map((file) => keptCopy(host, file));
    const running = range(0, 4).map(() => scan(host));
    const begun = await Promise.all(running.map(async (one, i) => rowsOf(i < 2 ? [(await one.next()).value] : [])));
    const ends = running.map(async (one, i) => {
      const got = begun[i] ?? [];
      for await (const batch of one) got.push(...rowsOf([batch]));
      return got;
    });
    for (const copy of copies) await host.engine.replaceFile(basename(copy), copy);
    for (const end of await Promise.allSettled(ends)) {
      if (end.status === "fulfilled") expect(end.value).toEqual(expectedRows(0, 300));
      else expect(end.reason).toEqual(CORRUPT);
    }
    expect(host.engine.damagedFiles()).toEqual([]);
    expect(await readAll(host, "")).toBe(0);
  });

  it.each([false, true])("survives a crash at any call (loses unsynced names: %s)", async (losesNames) => {
    const host = await filled();
    const copy = keptCopy(host, 1);
    let outcomes = "";
    for (let changes = 0; !outcomes.endsWith("."); changes++) {
      await host.stop();
      const ports = new CrashingPorts(OPENING_CHANGES + changes, { losesNames });
      rmSync(join(host.filesDirectory, basename(copy)), { force: true });
      await host.open(ports);
      const isReplaced = await host.engine.replaceFile(basename(copy), copy).then(
        () => true,
        () => false,
      );
      outcomes += isReplaced ? "." : "x";
      await host.stop();
      ports.crash();
      await host.open();
      const isDamaged = host.engine.damagedFiles().length > 0;
      expect(await readAll(host, basename(copy))).toBe(isDamaged ? 8 : 0);
      if (isReplaced) expect(isDamaged).toBe(false);
    }
    expect(outcomes).toMatch(/^x{4,}\.$/);
  });
});

describe("verifying", () => {
  it("respects the rate limit, and ends when its signal aborts", async () => {
    const clock = new HastyClock();
    const host = await start({ clock });
    const noise = range(0, 60_000).map((i) => Math.sin(i));
    for (let at = 0; at < noise.length; at += 1000) insert(host, rowsFrom(at, 1000));
    await host.flushMemtable();
    const bytes = host.engine.files().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const before = clock.monotonicMs();
    await host.engine.verify(signal, { bytesPerSecond: bytes / 20 });
    expect(clock.monotonicMs() - before).toBeGreaterThanOrEqual(20_000 - 1);
    const reason = new Error("enough");
    await expect(host.engine.verify(AbortSignal.abort(reason))).rejects.toBe(reason);
    const abort = new AbortController();
    clock.onWait = () => abort.abort(reason);
    await expect(host.engine.verify(abort.signal, { bytesPerSecond: 1 })).rejects.toBe(reason);
    const { engine } = host;
    const slow = engine.verify(signal, { bytesPerSecond: 1 });
    const refused = expect(slow).rejects.toMatchObject({ code: "SHUTTING_DOWN" });
    clock.onWait = () => undefined;
    await host.stop();
    await refused;
  });
});

it("damages regions that together cover a whole data file", async () => {
  const host = await filled();
  const { header, blocks, index, directory: devices, trailer } = regionsOf(pathOf(host, 0));
  expect([header[0], header[1], blocks[1], index[1], devices[1], trailer[1]]).toEqual([
    0,
    blocks[0],
    index[0],
    devices[0],
    trailer[0],
    readFileSync(pathOf(host, 0)).length,
  ]);
  expect(DEVICES.map((device) => host.engine.schema.ofDevice(device).length)).toEqual([1, 1]);
});
