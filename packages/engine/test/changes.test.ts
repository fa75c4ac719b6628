import { PathPattern, slotOf } from "@ringtide/common";
import { DataType, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { Command, LogPosition } from "../src/api.ts";
import { encodeRanges } from "../src/deleted-times.ts";
import { block, collect, range, rowsOf } from "./support/blocks.ts";
import { insert, rowsFrom, useHosts } from "./support/fixtures.ts";
import { type Host, SLOT_STRATEGY } from "./support/host.ts";
import { issue, remove } from "./support/removals.ts";

const start = useHosts();

const HOUR = 3_600_000n;
const A = "root.sg.a";
const B = "root.sg.b";
const ALL = [new PathPattern("root.**")];
const { signal } = new AbortController();

async function startNamed(marksBytes = 0): Promise<Host> {
  const host = await start();
  issue(host, { kind: "nameHistory", name: 7 });
  host.engine.changes.keepMarks(marksBytes);
  return host;
}

function writeRows(host: Host, device: string, ...times: readonly bigint[]): void {
  const values = [{ kind: "integer", value: 1n }] as const;
  host.apply({ kind: "insertRows", rows: times.map((time) => ({ device, time, measurements: ["s"], values })) });
}

function spansSince({ engine: { changes } }: Host, since: LogPosition, patterns = ALL) {
  return collect(changes.spans({ after: since.index, upTo: changes.now().index, patterns, signal }));
}

async function kindsSince({ engine: { changes } }: Host, since: LogPosition): Promise<readonly string[]> {
  const deletions = await collect(changes.deletions(since.index, changes.now().index, ALL));
  return deletions.flatMap(({ kind, devices }) => devices.map(({ path }) => `${kind} ${path}`));
}

function deletion(pattern: string, from: bigint, to: bigint): Extract<Command, { kind: "deleteData" }> {
  return { kind: "deleteData", patterns: [pattern], from, to };
}

describe("spans", () => {
  it("from marks have only the rows since the position, also after a flush", async () => {
    const host = await startNamed(1 << 20);
    writeRows(host, A, 100n * HOUR);
    writeRows(host, B, 100n * HOUR);
    const since = host.engine.changes.now();
    writeRows(host, A, HOUR, 100n * HOUR + 1n, 100n * HOUR + 2n);
    await host.flushMemtable();
    const spans = [
      { from: HOUR, to: HOUR },
      { from: 100n * HOUR + 1n, to: 100n * HOUR + 2n },
    ];
    expect(await spansSince(host, since)).toEqual([{ id: 1, device: A, spans, isExact: true }]);
  });

  it("are not exact if a mark has begun before a position that another replica gave", async () => {
    const host = await startNamed(1 << 20);
    writeRows(host, A, -1000n);
    const since = { index: host.engine.appliedIndex, history: 7 };
    writeRows(host, A, -999n);
    for (const time of [-999n, -998n]) writeRows(host, B, time);
    expect(await spansSince(host, since)).toMatchObject([
      { device: A, isExact: false },
      { device: B, spans: [{ from: -999n, to: -998n }], isExact: true },
    ]);
  });

  it("from a file do not include the history between a late row and a current one", async () => {
    const host = await startNamed();
    const since = host.engine.changes.now();
    writeRows(host, A, -HOUR, 100n * HOUR);
    await host.flushMemtable();
    const [{ spans = [] } = {}] = await spansSince(host, since);
    expect(spans.map(({ from, to }) => [from, to])).toEqual([-HOUR, 100n * HOUR].map((time) => [time, time]));
  });

  it("from a file begin after the rows that were deleted up to the new position", async () => {
    const host = await startNamed();
    const since = host.engine.changes.now();
    writeRows(host, A, 1n, 2n, 3n, 4n);
    writeRows(host, B, 1n);
    await host.flushMemtable();
    await remove(host, deletion("root.sg.*", MIN_TIME, 1n));
    await remove(host, deletion(A, 2n, 2n));
    const upTo = host.engine.changes.now().index;
    await remove(host, deletion(A, 3n, 3n));
    expect(await collect(host.engine.changes.spans({ after: since.index, upTo, patterns: ALL, signal }))).toMatchObject(
      [{ device: A, spans: [{ from: 3n, to: 4n }] }],
    );
  });

  it("keep a row until all its series are deleted, and one that was written after a deletion", async () => {
    const host = await startNamed();
    const since = host.engine.changes.now();
    insert(host, block(A, [5n], ["s", DataType.DOUBLE, [1]], ["other", DataType.DOUBLE, [1]]));
    writeRows(host, B, 1n);
    await remove(host, deletion("root.sg.*.s", MIN_TIME, 9n));
    writeRows(host, B, 2n);
    expect(await spansSince(host, since)).toMatchObject([
      { device: A, spans: [{ from: 5n, to: 5n }] },
      { device: B, spans: [{ from: 2n, to: 2n }] },
    ]);
    await remove(host, deletion(`${A}.other`, MIN_TIME, 9n));
    expect(await spansSince(host, since)).toMatchObject([{ device: B }]);
  });

  it.each([0, 1 << 20])("are those of the devices with a matching series, with %i bytes of marks", async (bytes) => {
    const host = await startNamed(bytes);
    const since = host.engine.changes.now();
    for (const device of [A, B, `${A}.nested`]) writeRows(host, device, 1n);
    const devicesOf = async (text: string) =>
      (await spansSince(host, since, [new PathPattern(text)])).map(({ device }) => device);
    expect(await devicesOf(`${A}.s`)).toEqual([A]);
    expect(await devicesOf(A)).toEqual([A, `${A}.nested`]);
    expect(await devicesOf("root.*.*.s!")).toEqual([A, B]);
    expect(await devicesOf("root.**.other")).toEqual([]);
  });

  it("of a few devices are found among the marks of many", async () => {
    const host = await startNamed(1 << 20);
    const since = host.engine.changes.now();
    writeRows(host, A, ...range(0, 2000).map((i) => BigInt(i) * HOUR));
    writeRows(host, B, 5n);
    expect(await spansSince(host, since, [new PathPattern(`${B}.*`)])).toMatchObject([{ device: B }]);
    expect(await spansSince(host, since, [new PathPattern(`${A}.*`)])).toMatchObject([{ device: A }]);
  });

  it("can be read without the rows of older files", async () => {
    const host = await startNamed();
    insert(host, rowsFrom(0, 3, A), rowsFrom(0, 3, B));
    await host.flushMemtable();
    const { index } = host.engine.changes.now();
    insert(
      host,
      rowsFrom(1, 1, A, () => 9),
    );
    const seriesOf = () => [{ measurement: "s", type: DataType.DOUBLE }];
    const found = await collect(
      host.engine.changes.scanAfter(index, { devices: [A, B], seriesOf, range: { from: 0n, to: 9n }, signal }),
    );
    expect(rowsOf(found.filter((batch) => batch.kind === "rows"))).toEqual([[1n, 9]]);
  });
});

describe("a deletion", () => {
  it("is a trim for the devices that keep no earlier point, and raises only their horizons", async () => {
    const host = await startNamed();
    insert(host, rowsFrom(10, 20, A), rowsFrom(0, 30, B));
    const since = host.engine.changes.now();
    await remove(host, deletion("root.sg", 5n, 19n));
    expect(await kindsSince(host, since)).toEqual([`trim ${A}`, `delete ${B}`]);
    expect(await host.engine.changes.horizons(ALL)).toEqual([{ path: A, time: 20n }]);
    expect(await host.engine.changes.gaps(since, ALL)).toEqual([]);
  });

  it("with several ranges is a trim up to the first point that stays", async () => {
    const host = await startNamed();
    writeRows(host, A, 1n, 11n, 15n, 21n);
    const since = host.engine.changes.now();
    const ranges = encodeRanges([0n, 10n, 20n].map((from) => ({ from, to: from + 2n })));
    await remove(host, { ...deletion(A, 0n, 22n), times: { kind: "ranges", ranges } });
    expect(await kindsSince(host, since)).toEqual([`trim ${A}`, `trim ${A}`, `delete ${A}`]);
    expect(await host.engine.changes.horizons(ALL)).toEqual([{ path: A, time: 13n }]);
  });

  it("is a trim if the TTL hides all earlier points, and never if it has chosen rows by value", async () => {
    const host = await startNamed();
    insert(host, rowsFrom(0, 30, A), rowsFrom(0, 30, B));
    const since = host.engine.changes.now();
    await remove(host, deletion(A, 10n, 19n), { visibleFrom: 10n });
    await remove(host, { ...deletion(B, 0n, 0n), times: { kind: "rows", devices: [{ device: B, ranges: "0" }] } });
    expect(await kindsSince(host, since)).toEqual([`trim ${A}`, `delete ${B}`]);
  });

  it("is a trim although a late row has arrived before the horizon", async () => {
    const host = await startNamed();
    insert(host, rowsFrom(0, 30, A));
    await remove(host, deletion(A, 0n, 9n));
    insert(host, rowsFrom(5, 1, A));
    const since = host.engine.changes.now();
    await remove(host, deletion(A, 10n, 19n));
    expect(await kindsSince(host, since)).toEqual([`trim ${A}`]);
  });

  it("that the leader cannot examine counts as a trim, and leaves a gap", async () => {
    const host = await startNamed();
    insert(host, rowsFrom(0, 30, A));
    const since = host.engine.changes.now();
    await remove(host, deletion(A, 10n, 19n), { signal: AbortSignal.abort() });
    expect(await kindsSince(host, since)).toEqual([`trim ${A}`]);
    expect(await host.engine.changes.gaps(since, ALL)).toMatchObject([{ cause: "deletions" }]);
  });

  it("that is no longer retained leaves a gap", async () => {
    const host = await startNamed();
    insert(host, ...range(0, 300).map((i) => rowsFrom(0, 1, `root.sg.${"d".repeat(15_000)}${i}`)));
    const first = host.engine.changes.now();
    host.apply(deletion("root.sg", 5n, 6n));
    const second = host.engine.changes.now();
    for (let i = 0; i < 3; i++) host.apply(deletion("root.sg", 5n, 6n));
    await host.flushMemtable();
    await host.restart();
    expect(await kindsSince(host, first)).toHaveLength(900);
    expect(await host.engine.changes.gaps(first, ALL)).toMatchObject([{ device: undefined, cause: "deletions" }]);
    expect(await host.engine.changes.gaps(second, ALL)).toEqual([]);
  });

  it("is not retained before the group has positions", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 3, A));
    host.apply(deletion(A, 1n, 1n));
    expect(await kindsSince(host, { index: 0, history: 0 })).toEqual([]);
  });
});

describe("a horizon", () => {
  it("follows the last removed point, and never lies in the future", async () => {
    const host = await startNamed();
    writeRows(host, A, 5n);
    writeRows(host, B, 1000n);
    await remove(host, deletion(A, MIN_TIME, MAX_TIME), { now: 100n });
    await remove(host, { kind: "deleteSeries", patterns: [B] }, { now: 100n });
    expect(await host.engine.changes.horizons(ALL)).toEqual([
      { path: A, time: 6n },
      { path: B, time: 101n },
    ]);
  });

  it("of a dropped series does not concern the readers of the others", async () => {
    const host = await startNamed();
    insert(host, block(A, [5n], ["s", DataType.DOUBLE, [1]], ["junk", DataType.DOUBLE, [1]]));
    await remove(host, { kind: "deleteSeries", patterns: [`${A}.junk`] });
    expect(await host.engine.changes.horizons([new PathPattern("root.sg.*.s")])).toEqual([]);
    expect(await host.engine.changes.horizons([new PathPattern("root.sg.*.junk")])).toEqual([{ path: A, time: 6n }]);
  });

  it("leaves no gap for rows that the reader has seen, although their buffer has newer ones", async () => {
    const host = await startNamed(1 << 20);
    writeRows(host, A, 1n);
    const since = host.engine.changes.now();
    writeRows(host, A, HOUR);
    await remove(host, deletion(A, MIN_TIME, 100n));
    expect(await host.engine.changes.gaps(since, ALL)).toEqual([]);
  });

  it.each([
    ["later rows", A, HOUR, []],
    ["rows of another device", B, 2n, []],
    ["a removed row", A, 2n, ["trimmed"]],
  ])("has the same gaps after the marks are lost, if the reader has not seen %s", async (_, device, time, causes) => {
    const host = await startNamed(1 << 20);
    writeRows(host, A, 1n);
    const since = host.engine.changes.now();
    writeRows(host, device, time);
    await host.flushMemtable();
    await remove(host, deletion(A, MIN_TIME, 100n));
    host.engine.changes.keepMarks(0);
    expect((await host.engine.changes.gaps(since, ALL)).map(({ cause }) => cause)).toEqual(causes);
  });

  it("passes to the database when very many devices are removed", async () => {
    const host = await startNamed();
    const values = [{ kind: "integer", value: 1n }] as const;
    const rows = range(0, 10_000).map((i) => ({ device: `root.sg.many.d${i}`, time: 7n, measurements: ["s"], values }));
    host.apply({ kind: "insertRows", rows });
    writeRows(host, A, 9n);
    await remove(host, { kind: "deleteSeries", patterns: [A] });
    await remove(host, { kind: "deleteSeries", patterns: ["root.sg.many"] });
    await host.flushMemtable();
    await host.restart();
    expect(await host.engine.changes.horizons(ALL)).toEqual([{ path: "root.sg", time: 10n, isDatabase: true }]);
    expect(await host.engine.changes.horizons([new PathPattern("root.other")])).toEqual([]);
  });

  it("starts at the first point that has not been deleted, for data of an earlier release", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 30, A), rowsFrom(0, 30, B));
    await host.flushMemtable();
    host.apply(deletion(A, MIN_TIME, 9n));
    host.apply(deletion(B, MIN_TIME, 99n));
    for await (const command of host.engine.changes.firstHorizons(50n, signal)) issue(host, command);
    expect(await host.engine.changes.horizons(ALL)).toEqual([
      { path: A, time: 10n },
      { path: B, time: 50n },
    ]);
  });

  it("and a deletion go to the part that has the device's slot, also if it was removed", async () => {
    const host = await startNamed();
    insert(host, rowsFrom(0, 3, A), rowsFrom(0, 3, B));
    const since = host.engine.changes.now();
    await remove(host, { kind: "deleteSeries", patterns: [A, B] });
    await host.flushMemtable();
    const [low, high] = [A, B].sort((a, b) => slotOf(a, SLOT_STRATEGY) - slotOf(b, SLOT_STRATEGY));
    const middle = slotOf(high as string, SLOT_STRATEGY);
    const parts = await host.split([
      { group: 16, slots: [[0, middle]] },
      { group: 1001, slots: [[middle, 10_000]] },
    ]);
    for (const [at, part] of parts.entries()) {
      const path = at === 0 ? low : high;
      expect(await part.changes.horizons(ALL)).toEqual([{ path, time: 3n }]);
      expect(await collect(part.changes.deletions(since.index, part.appliedIndex, ALL))).toMatchObject([
        { devices: [{ path }] },
      ]);
      await part.close();
    }
  });
});

it("a position from before a fork gets a gap, and continues at the fork at the latest", async () => {
  const host = await startNamed();
  const early = host.engine.changes.now();
  writeRows(host, A, 1n);
  const forkIndex = host.engine.appliedIndex;
  host.engine.changes.fork();
  issue(host, { kind: "nameHistory", name: 8 });
  await host.flushMemtable();
  await host.restart();
  const { changes } = host.engine;
  expect(changes.indexOf(early)).toBe(early.index);
  expect(changes.indexOf({ index: 99, history: 7 })).toBe(forkIndex);
  expect(changes.indexOf({ index: 99, history: 6 })).toBe(0);
  expect(await changes.gaps(early, ALL)).toMatchObject([{ cause: "fork" }]);
  expect(await changes.gaps(changes.now(), ALL)).toEqual([]);
});
