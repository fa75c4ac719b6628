import { amount, SeededRandom, seeds } from "@ringtide/testkit/testing";
import {
  type ColumnStatistics,
  columnAt,
  columnFromValues,
  computeStatistics,
  DataType,
  timesFromBigints,
  type Value,
} from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import type { BlockCounts, Command, PieceRequest } from "../src/api.ts";
import { block, collect, range, type TestColumn } from "./support/blocks.ts";
import { ALWAYS, DEVICE, insert, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";
import { Model } from "./support/model.ts";
import { overriding } from "./support/overriding.ts";

const { signal } = new AbortController();
const start = useHosts();

/** Rows of the series `s` and `t`, which have the same value in every row. */
function write(host: Host, times: readonly number[], value: number): void {
  const values = times.map(() => value);
  insert(host, block(DEVICE, times.map(BigInt), ["s", DataType.DOUBLE, values], ["t", DataType.DOUBLE, values]));
}

function remove(host: Host, from: number, to: number, measurement = "s"): void {
  host.apply({ kind: "deleteData", patterns: [`${DEVICE}.${measurement}`], from: BigInt(from), to: BigInt(to) });
}

/** The sum of each piece, and the number of blocks whose values were decoded. */
async function sums(host: Host, measurement = "s", keepsGaps = false) {
  const blocks: BlockCounts = { inRange: 0, decoded: 0, rows: 0, files: new Set() };
  const request = { device: DEVICE, measurement, range: ALWAYS, useStatistics: () => true, keepsGaps, signal, blocks };
  const pieces = (await collect(host.engine.pieces(request))).map((piece) =>
    piece.kind === "statistics"
      ? piece.statistics.sum
      : { points: computeStatistics(columnAt(piece.batch, 0), undefined).sum },
  );
  return { pieces, decoded: blocks.decoded };
}

/** Writes a file of four blocks with 100 ones each. Block n has times from 1000 n to 1000 n + 990. */
async function writeBlocks(host: Host, areRegular = true): Promise<void> {
  for (const from of [0, 1000, 2000, 3000]) {
    const times = range(0, 100).map((i) => from + 10 * i + (i === 1 && !areRegular ? 1 : 0));
    write(host, times, 1);
  }
  await host.flushMemtable();
}

describe.each([true, false])("blocks with regular times: %s", (areRegular) => {
  it("keep their statistics if late rows overwrite nothing, and only the late block is decoded", async () => {
    const host = await start({ blockRows: 100 });
    await writeBlocks(host, areRegular);
    write(host, [5, 995, 2005, 2015, 3985], 1000);
    await host.flushMemtable();
    expect(await sums(host)).toEqual({ pieces: [1100, { points: 1000 }, 100, 2100, 1100], decoded: 1 });
  });

  it("are decoded only if a late row overwrites one of theirs", async () => {
    const host = await start({ blockRows: 100 });
    await writeBlocks(host, areRegular);
    write(host, [5, 1000, 1500, 1505, 1990, 3985], 1000);
    await host.flushMemtable();
    expect(await sums(host)).toEqual({ pieces: [1100, 4097, 100, 1100], decoded: 2 });
  });

  it("keep their statistics over an older sparse block, and win where they share a time with it", async () => {
    const host = await start({ blockRows: 100 });
    write(host, [5, 2500, 3985], 1000);
    await host.flushMemtable();
    await writeBlocks(host, areRegular);
    expect(await sums(host)).toEqual({ pieces: [1100, 100, { points: 100 }, 1100], decoded: 3 });
  });

  it("have their times read at most once for all series", async () => {
    const real = unsyncedDisk();
    let reads = 0;
    const disk = overriding(real, {
      open: async (path, mode) => {
        const file = await real.open(path, mode);
        return overriding(file, {
          read: (into, offset) => {
            reads++;
            return file.read(into, offset);
          },
        });
      },
    });
    const host = await start({ blockRows: 100, disk });
    await writeBlocks(host, areRegular);
    await sums(host); // loads the index
    write(host, [5, 1005, 2005, 3005], 1000);
    reads = 0;
    for (const measurement of ["s", "t"]) expect((await sums(host, measurement)).pieces).toEqual(Array(4).fill(1100));
    expect(reads).toBe(areRegular ? 0 : 1);
  });
});

it("a block is decoded once after each deletion that removes a part of its column", async () => {
  const host = await start({ blockRows: 100 });
  await writeBlocks(host);
  remove(host, 100, 190);
  remove(host, 2000, 2990);
  expect(await sums(host)).toEqual({ pieces: [90, 100, 100], decoded: 1 });
  expect(await sums(host)).toEqual({ pieces: [90, 100, 100], decoded: 0 });
  expect(await sums(host, "t")).toEqual({ pieces: [100, 100, 100, 100], decoded: 0 });
  remove(host, 900, 1000);
  remove(host, 0, 0, "t");
  expect(await sums(host)).toEqual({ pieces: [80, 99, 100], decoded: 2 });
  write(host, [0, 100], 1000);
  expect(await sums(host)).toEqual({ pieces: [2079, 99, 100], decoded: 1 });
});

it("a read that looks for gaps gets the points of a block with a deletion", async () => {
  const host = await start({ blockRows: 100 });
  await writeBlocks(host);
  remove(host, 1100, 1890);
  expect((await sums(host, "s", true)).pieces).toEqual([100, { points: 20 }, 100, 100]);
});

const TYPES: Readonly<Record<string, DataType>> = { d: DataType.DOUBLE, l: DataType.INT64, x: DataType.TEXT };
/** The times lie on both sides of 0, and so in two eras. */
const FIRST_TIME = -200;
const TICKS = 1200;

function randomRows(random: SeededRandom, times: readonly number[]): Command[] {
  const nulls = random.pick([0, 0, 0.3]);
  const randomValue = (type: DataType): Value => {
    const number = random.below(2000) - 1000;
    return type === DataType.DOUBLE ? number : type === DataType.INT64 ? BigInt(number) : `${number}`;
  };
  const eras = [times.filter((time) => time < 0), times.filter((time) => time >= 0)];
  return eras
    .filter(({ length }) => length > 0)
    .map((some) => {
      const columns = Object.entries(TYPES).map(
        ([name, type]): TestColumn => [
          name,
          type,
          some.map(() => (random.chance(nulls) ? undefined : randomValue(type))),
        ],
      );
      return { kind: "insertBlocks", blocks: [block(DEVICE, some.map(BigInt), ...columns)] };
    });
}

/** A run of dense blocks, sparse rows over a long time, or some deletions. */
function randomCommands(random: SeededRandom): Command[] {
  const from = FIRST_TIME + random.below(TICKS);
  const kind = random.pick(["dense", "sparse", "sparse", "delete"]);
  if (kind === "dense") {
    const [step, gaps] = [random.pick([2, 6, 6]), random.pick([0, 0.1])];
    return range(0, 5).flatMap((n) => {
      const times = range(n * 20, 20).map((i) => from - (from % 2) + i * step);
      return randomRows(
        random,
        times.filter(() => !random.chance(gaps)),
      );
    });
  }
  if (kind === "sparse") {
    // Dense blocks have even times only.
    const overwrites = random.chance(0.4);
    const share = random.pick([0.02, 0.02, 0.5]);
    const times = range(from - 300, 600).filter((time) => (overwrites || time % 2 !== 0) && random.chance(share));
    return randomRows(random, times);
  }
  return range(0, random.pick([1, 20])).map(() => {
    const first = BigInt(FIRST_TIME + random.below(TICKS));
    const patterns = [`${DEVICE}.${random.pick(["d", "l", "x", "*"])}`];
    return { kind: "deleteData", patterns, from: first, to: first + BigInt(random.pick([0, 3, 3, 3, 10, 150])) };
  });
}

/** Checks that each piece has exactly the next points of the model. Returns the number of statistics pieces. */
async function comparePieces(host: Host, model: Model, request: PieceRequest): Promise<number> {
  const points = model.points(DEVICE, request.measurement, request.range);
  const pieces = await collect(host.engine.pieces(request));
  const comparable = ({ lost = 0, sum, ...others }: ColumnStatistics) => ({ ...others, sum: sum + lost });
  let next = 0;
  for (const piece of pieces) {
    const found =
      piece.kind === "statistics" ? piece.statistics : computeStatistics(columnAt(piece.batch, 0), piece.batch.times);
    const own = points.slice(next, next + found.count);
    next += found.count;
    const times = own.map(([time]) => time);
    const values = own.map(([, value]) => value);
    const column = columnFromValues(TYPES[request.measurement] as DataType, values);
    expect(comparable(found)).toEqual(comparable(computeStatistics(column, timesFromBigints(times))));
    if (piece.kind === "statistics") expect(request.useStatistics?.(times[0] ?? 0n, times.at(-1) ?? 0n)).toBe(true);
  }
  expect(next).toBe(points.length);
  return pieces.filter(({ kind }) => kind === "statistics").length;
}

it.each(seeds(amount(2, 100)))("pieces equal the model after late rows and deletions; seed %i", async (seed) => {
  const random = new SeededRandom(seed);
  const host = await start({ blockRows: random.pick([8, 32]) });
  const model = new Model();
  let summarized = 0;
  for (let step = 0; step < 16; step++) {
    for (const command of step === 0 ? randomRows(random, range(0, 20)) : randomCommands(random)) {
      host.apply(command);
      model.apply(command);
    }
    if (random.chance(0.6)) await host.flushMemtable();
    const from = BigInt(FIRST_TIME + random.below(TICKS));
    const inOneWindow = (first: bigint, last: bigint) => first >> 8n === last >> 8n;
    for (const measurement of Object.keys(TYPES)) {
      const hasWindows = random.chance(0.3);
      const useStatistics = hasWindows ? inOneWindow : () => true;
      const asked = random.chance(0.3) ? { from, to: from + 500n } : ALWAYS;
      summarized += await comparePieces(host, model, {
        device: DEVICE,
        measurement,
        range: asked,
        useStatistics,
        signal,
      });
    }
  }
  expect(summarized).toBeGreaterThan(0);
});
