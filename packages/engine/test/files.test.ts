import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type RingtideError, utf8Bytes } from "@ringtide/common";
import { openLevelKv } from "@ringtide/common/node";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { scanDevice, statisticsOfDevice } from "../../../test/support/device-reads.ts";
import type { TimeRange } from "../src/api.ts";
import { block, collect, range, rowsOf } from "./support/blocks.ts";
import { CrashingPorts, OPENING_CHANGES } from "./support/crashing-ports.ts";
import { ALWAYS, DEVICE, expectedRows, insert, rows, rowsFrom, scan, useHosts } from "./support/fixtures.ts";
import { type Host, hostStateAt } from "./support/host.ts";

const { signal } = new AbortController();
const start = useHosts();

describe("flushing a memtable", () => {
  it("moves the checkpoint, frees memory and calls the listeners, also when there is nothing to write", async () => {
    const host = await start();
    await host.flushMemtable();
    expect(host.engine).toMatchObject({ checkpointIndex: 1, memtableBytes: 0, oldestIndexInMemory: 0 });
    expect(host.engine.files()).toEqual([]);
    insert(host, rowsFrom(0, 100));
    insert(host, rowsFrom(50, 100));
    expect(host.engine.oldestIndexInMemory).toBe(2);
    expect(host.engine.memtableBytes).toBeGreaterThan(200);
    host.append("close");
    insert(host, rowsFrom(200, 10));
    expect(host.engine.oldestIndexInMemory).toBe(2);
    await host.engine.settled();
    expect(host.engine).toMatchObject({ checkpointIndex: 4, oldestIndexInMemory: 5 });
    expect(host.engine.files()).toMatchObject([{ points: 150 }]);
    expect(host.engine.checkpointIndex).toBe(4);
    expect(await rows(host)).toEqual([...expectedRows(0, 150), ...expectedRows(200, 10)]);
  });

  it("copies blocks that overlap no other unchanged, and joins small neighbors", async () => {
    const host = await start({ blockRows: 1000 });
    const noise = range(0, 500).map((i) => Math.sin(i));
    const noisy = block(DEVICE, range(0, 500).map(BigInt), ["s", DataType.DOUBLE, noise]);
    const blocks = [noisy, rowsFrom(500, 500), ...range(0, 50).map((i) => rowsFrom(1000 + i * 10, 10))];
    for (const one of blocks) insert(host, one);
    await host.flushMemtable();
    const file = readFileSync(join(host.filesDirectory, host.engine.files()[0]?.name ?? ""));
    expect(file.includes(Buffer.from(noisy.block.subarray(-1000)))).toBe(true);
    const pieces = await collect(
      host.engine.pieces({ device: DEVICE, measurement: "s", range: ALWAYS, useStatistics: () => true, signal }),
    );
    expect(pieces.map((piece) => (piece.kind === "statistics" ? piece.statistics.count : 0))).toEqual([500, 500, 500]);
    expect((await rows(host)).slice(500)).toEqual(expectedRows(500, 1000));
  });

  it("stores the host's state with the checkpoint, which is empty in stores of earlier versions", async () => {
    const host = await start();
    expect(host.engine.checkpointState).toEqual(new Uint8Array(0));
    insert(host, rowsFrom(0, 10));
    await host.flushMemtable();
    expect(host.engine.checkpointState).toEqual(hostStateAt(2));
    await host.restart();
    expect(host.engine.checkpointState).toEqual(hostStateAt(2));
    await host.stop();
    const kv = await openLevelKv(join(host.directory, "kv"));
    await kv.write([{ op: "delete", key: Buffer.concat([utf8Bytes("group/16/"), Uint8Array.of(6)]) }], { sync: true });
    await kv.close();
    await host.open();
    expect(host.engine).toMatchObject({ checkpointIndex: 2, checkpointState: new Uint8Array(0) });
    expect(await rows(host)).toEqual(expectedRows(0, 10));
    expect(() => host.engine.flushMemtable(3, new Uint8Array(70_000), { encoderVersion: 2, digestVersion: 1 })).toThrow(
      expect.objectContaining({ code: "INTERNAL" }),
    );
  });

  it("happens one memtable at a time", async () => {
    const host = await start();
    for (let i = 0; i < 4; i++) {
      insert(host, rowsFrom(i * 50, 100));
      host.append("close");
    }
    await host.engine.settled();
    expect(host.engine.files().length).toBe(4);
    expect(await rows(host)).toEqual(expectedRows(0, 250));
  });
});

describe("reads", () => {
  it("see the state at their call, whatever is applied and flushed while they run", async () => {
    const host = await start({ maxBatchRows: 10 });
    insert(host, rowsFrom(0, 30));
    await host.flushMemtable();
    insert(host, rowsFrom(30, 30));
    const before = [scan(host), scan(host)] as const;
    await before[1].next();
    host.apply({ kind: "deleteData", patterns: ["root.**"], ...ALWAYS });
    insert(host, rowsFrom(60, 30));
    await host.flushMemtable();
    expect(rowsOf(await collect(before[0]))).toEqual(expectedRows(0, 60));
    expect(rowsOf(await collect(before[1]))).toEqual(expectedRows(10, 50));
    expect(await rows(host)).toEqual(expectedRows(60, 30));
  });

  it("skip blocks that are not needed, unless another one overlaps them", async () => {
    const host = await start();
    for (const from of [0, 1000, 2000]) insert(host, rowsFrom(from, 1000));
    await host.flushMemtable();
    insert(
      host,
      rowsFrom(1500, 1, DEVICE, () => 9999),
    );
    const scanned = scanDevice(host.engine, {
      device: DEVICE,
      measurements: ["s"],
      range: ALWAYS,
      descending: false,
      signal,
      needsBlock: (_, statisticsOf) => Number(statisticsOf(0)?.max ?? Number.POSITIVE_INFINITY) >= 2500,
    });
    const times = rowsOf(await collect(scanned)).map(([time]) => Number(time));
    expect(times).toEqual(range(1000, 2000));
  });

  it("return statistics for the spans within the range, corrected for other versions and deletions", async () => {
    const host = await start();
    for (const from of [0, 1000, 2000, 3000]) insert(host, rowsFrom(from, 1000));
    await host.flushMemtable();
    insert(host, rowsFrom(1500, 1));
    host.apply({ kind: "deleteData", patterns: ["root.**"], from: 2100n, to: 2200n });
    const asked: bigint[] = [];
    const useStatistics = (first: bigint) => asked.push(first) > 0;
    const request = { device: DEVICE, measurement: "s", range: { from: 0n, to: 3998n }, useStatistics, signal };
    const pieces = await collect(host.engine.pieces(request));
    expect(asked).toEqual([0n, 1000n, 2000n]);
    expect(pieces.map(({ kind }) => kind)).toEqual(["statistics", "statistics", "statistics", "points"]);
    expect(pieces.map((piece) => (piece.kind === "points" ? piece.batch.rows : piece.statistics.count))).toEqual([
      1000, 1000, 899, 999,
    ]);
  });

  it("give the statistics of a whole range at once when no point has to be read", async () => {
    const host = await start();
    for (const from of [0, 1000]) insert(host, rowsFrom(from, 1000));
    await host.flushMemtable();
    const counts = async (range: TimeRange) =>
      (await statisticsOfDevice(host.engine, { device: DEVICE, measurements: ["s"], range })).map((parts) =>
        parts?.map(({ statistics }) => statistics.count),
      );
    expect(await counts(ALWAYS)).toEqual([[2000]]);
    expect(await counts({ from: 1000n, to: 5000n })).toEqual([[1000]]);
    expect(await counts({ from: 1n, to: 5000n })).toEqual([undefined]);
    host.apply({ kind: "deleteData", patterns: ["root.**"], from: 5n, to: 5n });
    expect(await counts(ALWAYS)).toEqual([[1999]]);
  });

  it("return null for a missing series, and stop when their signal aborts", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 10));
    const partly = { device: DEVICE, measurements: ["s", "none"], range: ALWAYS, descending: false };
    expect(rowsOf(await collect(scanDevice(host.engine, partly)))).toEqual(
      expectedRows(0, 10).map((row) => [...row, null]),
    );
    const reason = new Error("enough");
    const stopped = { device: DEVICE, measurements: ["s"], range: ALWAYS, descending: true };
    await expect(collect(scanDevice(host.engine, { ...stopped, signal: AbortSignal.abort(reason) }))).rejects.toBe(
      reason,
    );
  });

  it("are refused after the engine was closed", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 10));
    await host.flushMemtable();
    const late = scan(host);
    await host.stop();
    await expect(collect(late)).rejects.toMatchObject({ code: "SHUTTING_DOWN" });
  });
});

it("an engine may be closed twice, as by a node that stops during the installation of a snapshot", async () => {
  const host = await start();
  insert(host, rowsFrom(0, 10));
  await host.flushMemtable();
  const { engine } = host;
  await Promise.all([engine.close(), engine.close()]);
  await engine.close();
  await host.stop();
});

describe("a crash", () => {
  it("at any moment of a flush loses nothing, and the replayed flush writes the same file", async () => {
    const whole = await start();
    const load = (host: Host) => {
      for (let i = 0; i < 5; i++) insert(host, rowsFrom(i * 60, 100), rowsFrom(0, 10, `root.sg.e${i}`));
      host.apply({ kind: "deleteData", patterns: [DEVICE], from: 10n, to: 19n });
    };
    load(whole);
    await whole.flushMemtable();
    const files = whole.engine.files();
    expect(files.length).toBe(1);
    const kept = await rows(whole);
    let outcomes = "";
    for (let changes = 0; changes < 20; changes++) {
      const failures: RingtideError[] = [];
      const ports = new CrashingPorts(OPENING_CHANGES + changes, { losesNames: changes % 2 === 1 });
      const host = await start({ onFailure: (error) => failures.push(error) });
      await host.stop();
      await host.open(ports);
      load(host);
      host.append("close");
      const failed = await host.engine.settled().then(
        () => false,
        () => true,
      );
      outcomes += failed ? "x" : ".";
      expect(failures.map(({ code }) => code)).toEqual(failed ? ["DISK_IO"] : []);
      expect(await rows(host)).toEqual(kept);
      await host.stop();
      ports.crash();
      await host.open();
      await host.engine.settled();
      expect(readdirSync(host.filesDirectory)).toEqual(files.map(({ name }) => name));
      expect(host.engine.files()).toEqual(files);
      expect(await rows(host)).toEqual(kept);
    }
    expect(outcomes).toMatch(/^x{3,}\.+$/);
  });

  it("leaves no file that is missing in the manifest", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 10));
    await host.flushMemtable();
    const names = readdirSync(host.filesDirectory);
    await host.stop();
    for (const name of ["16-0000000000000099.tsfile", "16-0000000000000100.tsfile.tmp"])
      writeFileSync(join(host.filesDirectory, name), "leftover");
    await host.open();
    expect(readdirSync(host.filesDirectory)).toEqual(names);
  });
});
