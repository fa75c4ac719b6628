import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nullLogger, type Precision, RingtideError } from "@ringtide/common";
import { createDisk, holdingClock, systemRandom } from "@ringtide/common/node";
import { DeltaTable } from "@ringtide/delta";
import { openStore } from "@ringtide/object-store";
import { RowReader } from "@ringtide/parquet";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import {
  columnFromValues,
  type DataTypeName,
  encodeBlock,
  NEWEST_ENCODER_VERSION,
  timesFromBigints,
  typeOf,
  type Value,
} from "@ringtide/tsfile";
import { afterAll, describe, expect, it } from "vitest";
import { type Changes, TableExport } from "../src/index.ts";

const directory = mkdtempSync(join(tmpdir(), "ringtide-export-"));
afterAll(() => rmSync(directory, { recursive: true }));
const ports = { disk: createDisk(), clock: holdingClock, random: systemRandom, logger: nullLogger, environment: {} };
const DAY_MS = 24 * 60 * 60 * 1000;

async function optionsOf(folder: string, precision: Precision = "ms") {
  const store = await openStore(join(directory, "store"), ports);
  const workDirectory = join(directory, "work");
  await ports.disk.mkdir(workDirectory);
  const owner = { cluster: "c", path: "root", storageGroup: folder };
  return { ...ports, store, workDirectory, folder, owner, precision, keepRemovedMs: 7 * DAY_MS };
}

type Series = readonly [measurement: string, type: DataTypeName, values: readonly (Value | null)[]];

function add(changes: Changes, device: string, times: readonly bigint[], series: readonly Series[]): Promise<number> {
  const columns = series.map(([, type, values]) => columnFromValues(typeOf(type), values));
  const batch = { rows: times.length, times: timesFromBigints(times), columns };
  const measurements = series.map(([name]) => name);
  return changes.addRows(device, measurements, encodeBlock(batch, NEWEST_ENCODER_VERSION));
}

/** All rows of the table as its readers see them, sorted: device, time in ticks, and values by column. */
async function rowsIn(folder: string, precision: Precision = "ms"): Promise<string[]> {
  const { state } = await DeltaTable.open(await optionsOf(folder, precision));
  const rows: string[] = [];
  for (const { path, size, partitionValues } of state.files.values()) {
    const bytes = readFileSync(join(directory, "store", folder, path));
    expect(bytes.length).toBe(size);
    const read = async (offset: number, length: number) => bytes.subarray(offset, offset + length);
    const reader = await RowReader.open({ sizeBytes: size, read }, path);
    for (const { from, to } of reader.groups) {
      const columns = new Map<string, readonly (Value | null)[]>();
      for (const name of reader.columns) columns.set(name, await reader.read(name, from, to));
      for (let row = 0; row < to - from; row++) {
        const value = (name: string) => columns.get(name)?.[row] ?? null;
        const micros = value("time") as bigint;
        expect(new Date(Number(micros / 1000n)).toISOString()).toMatch(new RegExp(`^${partitionValues["month"]}`));
        const values = Array.from(columns.keys())
          .filter((name) => !["device", "time", "time_ns"].includes(name) && value(name) !== null)
          .map((name) => `${name}=${String(value(name))}`);
        const ticks = precision === "ms" ? micros / 1000n : precision === "us" ? micros : value("time_ns");
        rows.push(`${String(value("device"))} ${String(ticks)} ${values.sort().join(" ")}`);
      }
    }
  }
  return rows.sort();
}

async function commit(table: TableExport, version: number, fill: (changes: Changes) => unknown): Promise<number> {
  const changes = await table.begin();
  try {
    await fill(changes);
    return await table.commit(changes, [{ appId: "feed", version }]);
  } finally {
    await changes.close();
  }
}

const DEC = BigInt(Date.UTC(2026, 11, 31, 23, 59, 59));

it("adds new rows, replaces changed ones, and leaves out what was deleted", async () => {
  const table = await TableExport.open(await optionsOf("root.a"));
  await commit(table, 1, async (changes) => {
    await add(
      changes,
      "root.a.d1",
      [DEC, DEC + 1000n],
      [
        ["t", "DOUBLE", [1.5, 2]],
        ["n", "INT32", [1, null]],
      ],
    );
    await add(changes, "root.a.d2", [5n], [["t", "DOUBLE", [9]]]);
  });
  expect(await rowsIn("root.a")).toEqual([
    `root.a.d1 ${DEC} n=1 t=1.5`,
    `root.a.d1 ${DEC + 1000n} t=2`,
    "root.a.d2 5 t=9",
  ]);
  const deletedValues = await commit(table, 2, async (changes) => {
    changes.addDeletion({ device: "root.a.d1", measurements: ["t"], from: 0n, to: 2n * DEC });
    changes.addDeletion({ device: "root.a.d1", measurements: ["t"], from: DEC, to: DEC });
    await add(changes, "root.a.d1", [DEC], [["n", "INT32", [7]]]);
    await add(changes, "root.a.d2", [4n, 6n], [["t", "DOUBLE", [8, 10]]]);
  });
  expect(deletedValues).toBe(2);
  expect(await rowsIn("root.a")).toEqual([
    `root.a.d1 ${DEC} n=7`,
    "root.a.d2 4 t=8",
    "root.a.d2 5 t=9",
    "root.a.d2 6 t=10",
  ]);
  expect((await TableExport.open(await optionsOf("root.a"))).transactions).toEqual(
    new Map([
      ["ringtide:writer", 1],
      ["feed", 2],
    ]),
  );
});

it("gives a measurement another column when its type is incompatible, and safe names to all", async () => {
  const table = await TableExport.open(await optionsOf("root.b"));
  await commit(table, 1, (changes) =>
    add(
      changes,
      "root.b.d",
      [1n],
      [
        ["s", "INT64", [1n]],
        ["a b", "BOOLEAN", [true]],
      ],
    ),
  );
  await commit(table, 2, (changes) =>
    add(
      changes,
      "root.b.d",
      [2n],
      [
        ["s", "INT32", [2]],
        ["A_b", "TEXT", ["x"]],
      ],
    ),
  );
  await commit(table, 3, (changes) => add(changes, "root.b.d", [1n], [["s", "TEXT", ["off"]]]));
  expect(await rowsIn("root.b")).toEqual(["root.b.d 1 a_b=true s_text=off", "root.b.d 2 A_b_2=x s=2"]);
});

it("lets a new writer take over, and removes what the old one has left", async () => {
  const options = await optionsOf("root.c");
  const row = (value: number) => (changes: Changes) => add(changes, "root.c.d", [1n], [["s", "DOUBLE", [value]]]);
  const first = await TableExport.open(options);
  await commit(first, 1, row(1));
  const second = await TableExport.open(options);
  await commit(second, 2, row(2));
  await expect(commit(first, 2, row(3))).rejects.toMatchObject({ code: "NOT_LEADER" });
  expect(await rowsIn("root.c")).toEqual(["root.c.d 1 s=2"]);
  const filesOf = () => readdirSync(join(directory, "store/root.c/month=1970-01"));
  expect(filesOf()).toHaveLength(3);
  expect(await second.tidy()).toBe(true);
  // Readers of the first version may still need its file.
  expect(filesOf()).toHaveLength(2);
  expect(await second.tidy()).toBe(false);
  expect(readdirSync(options.workDirectory)).toEqual([]);
});

const filesIn = (folder: string) => readdirSync(join(directory, "store", folder));
const oneRow = (time: bigint) => (changes: Changes) => add(changes, "root.x.d", [time], [["s", "DOUBLE", [1]]]);

it("leaves alone the files of a table nested in its directory", async () => {
  const options = await optionsOf("root.outer");
  await commit(await TableExport.open(options), 1, oneRow(1n));
  await commit(await TableExport.open(await optionsOf("root.outer/copy")), 1, oneRow(2n));
  const next = await TableExport.open(options);
  await commit(next, 2, oneRow(3n));
  await next.tidy();
  expect(await rowsIn("root.outer/copy")).toEqual(["root.x.d 2 s=1"]);
});

it("removes the files of writers that have never committed", async () => {
  const options = await optionsOf("root.never");
  const [loser, winner] = [await TableExport.open(options), await TableExport.open(options)];
  await commit(winner, 1, oneRow(1n));
  await expect(commit(loser, 1, oneRow(2n))).rejects.toMatchObject({ code: "NOT_LEADER" });
  await winner.tidy();
  expect([filesIn("root.never/month=1970-01").length, await rowsIn("root.never")]).toEqual([1, ["root.x.d 1 s=1"]]);
});

it("deletes its new files when the store runs out of space during a commit", async () => {
  const options = await optionsOf("root.full");
  const { store } = options;
  const put = store.put.bind(store);
  store.put = (name, content) =>
    name.includes("month=1970") ? put(name, content) : Promise.reject(new RingtideError("DISK_FULL", "no room"));
  const twoMonths = (changes: Changes) => add(changes, "root.x.d", [1n, DEC], [["s", "DOUBLE", [1, 2]]]);
  await expect(commit(await TableExport.open(options), 1, twoMonths)).rejects.toMatchObject({ code: "DISK_FULL" });
  expect(filesIn("root.full/month=1970-01")).toEqual([]);
});

it("removes replaced files after their time, also when it has nothing to commit", async () => {
  const options = await optionsOf("root.idle");
  const table = await TableExport.open(options);
  for (const version of [1, 2]) await commit(table, version, oneRow(1n));
  const later = await TableExport.open({ ...options, keepRemovedMs: -1000 });
  expect([await later.tidy(false), await later.tidy(), await later.tidy()]).toEqual([false, true, false]);
  expect([filesIn("root.idle/month=1970-01").length, later.version]).toEqual([1, 1]);
  expect(await rowsIn("root.idle")).toEqual(["root.x.d 1 s=1"]);
});

it("has one file in memory at a time when a deletion hits many", async () => {
  const options = await optionsOf("root.many");
  const table = await TableExport.open(options);
  for (const time of [1n, 2n, 3n])
    await commit(table, Number(time), async (changes) => {
      await oneRow(time)(changes);
      await add(changes, "root.x.gone", [time], [["s", "DOUBLE", [1]]]);
    });
  const { store } = options;
  const [read, put] = [store.read.bind(store), store.put.bind(store)];
  const readBeforePut = [new Set<string>()];
  store.read = (name, ...part) => {
    if (name.endsWith(".parquet")) readBeforePut.at(-1)?.add(name);
    return read(name, ...part);
  };
  store.put = (name, content) => {
    readBeforePut.push(new Set());
    return put(name, content);
  };
  await commit(table, 4, async (changes) => {
    changes.addDeletion({ device: "root.x.gone", measurements: ["s"], from: 0n, to: 9n });
    await add(changes, "root.x.gone", [3n], [["s", "DOUBLE", [2]]]);
  });
  expect(readBeforePut.map(({ size }) => size)).toEqual([1, 1, 1, 0]);
  expect(await rowsIn("root.many")).toEqual([...[1, 2, 3].map((time) => `root.x.d ${time} s=1`), "root.x.gone 3 s=2"]);
});

it("compacts small files, so that a month has few of them after many commits", async () => {
  const options = { ...(await optionsOf("root.d")), keepRemovedMs: -1 };
  const table = await TableExport.open(options);
  const expected: string[] = [];
  for (let i = 1; i <= 70; i++) {
    await commit(table, i, (changes) => add(changes, `root.d.d${i % 3}`, [BigInt(i)], [["s", "INT32", [i]]]));
    expected.push(`root.d.d${i % 3} ${i} s=${i}`);
    while (await table.tidy());
  }
  expect(await rowsIn("root.d")).toEqual(expected.sort());
  expect(readdirSync(join(directory, "store/root.d/month=1970-01")).length).toBeLessThan(16);
});

describe("a table has what the cluster has, after each commit", () => {
  for (const [i, precision] of (["ms", "us", "ns", "ms"] as const).entries()) {
    const seed = SEED + i;
    it(`in ${precision}, seed ${seed}`, async () => {
      const source = new SeededRandom(seed);
      const random = (bound: number): number => source.below(bound);
      const folder = `root.r${i}`;
      const table = await TableExport.open(await optionsOf(folder, precision));
      const perMs = { ms: 1n, us: 1000n, ns: 1_000_000n }[precision];
      /** The values per measurement, keyed by device and time. */
      const model = new Map<string, Map<string, number>>();
      const start = BigInt(Date.UTC(1969, 10, 28)) * perMs;
      for (let round = 1; round <= 8; round++) {
        await commit(table, round, async (changes) => {
          const written = new Map<string, Map<string, number>>();
          for (let operation = 0; operation < 8; operation++) {
            const device = `${folder}.d${random(4)}`;
            const from = start + (BigInt(random(90)) * BigInt(DAY_MS) * perMs) / 2n;
            if (random(5) === 0) {
              const [measurements, to] = [
                [`s${random(3)}`, `s${random(3)}`],
                from + BigInt(random(20 * DAY_MS)) * perMs,
              ];
              changes.addDeletion({ device, measurements, from, to });
              for (const rows of [model, written])
                for (const [key, values] of rows) {
                  const [of, time] = key.split(" ");
                  const isHit = of === device && BigInt(time ?? "") >= from && BigInt(time ?? "") <= to;
                  if (isHit) for (const name of measurements) values.delete(name);
                }
              continue;
            }
            for (let row = 0; row < 1 + random(40); row++) {
              const key = `${device} ${from + BigInt(row) * 3_600_001n * perMs}`;
              const values = written.get(key) ?? new Map<string, number>();
              written.set(key, values);
              for (let s = 0; s < 3; s++) if (random(2) === 0) values.set(`s${s}`, random(1000));
            }
          }
          await addOutcome(changes, written);
          for (const [key, values] of written) model.set(key, new Map([...(model.get(key) ?? []), ...values]));
        });
        const expected = Array.from(model)
          .filter(([, values]) => values.size > 0)
          .map(
            ([key, values]) =>
              `${key} ${Array.from(values, ([name, value]) => `${name}=${value}`)
                .sort()
                .join(" ")}`,
          );
        expect(await rowsIn(folder, precision), `round ${round}`).toEqual(expected.sort());
      }
    });
  }

  /** Adds the changes as a change range has them, with some series of a device in separate blocks. */
  async function addOutcome(changes: Changes, written: ReadonlyMap<string, ReadonlyMap<string, number>>) {
    const devices = new Set(Array.from(written.keys(), (key) => key.split(" ")[0] ?? ""));
    for (const device of devices)
      for (const names of [["s0", "s1"], ["s2"]]) {
        const rows = Array.from(written)
          .filter(([key, values]) => key.startsWith(`${device} `) && names.some((name) => values.has(name)))
          .map(([key, values]) => ({ time: BigInt(key.split(" ")[1] ?? ""), values }))
          .sort((a, b) => (a.time < b.time ? -1 : 1));
        const eras = [rows.filter(({ time }) => time < 0n), rows.filter(({ time }) => time >= 0n)];
        for (const part of eras.filter(({ length }) => length > 0)) {
          const series = names.map(
            (name): Series => [name, "DOUBLE", part.map(({ values }) => values.get(name) ?? null)],
          );
          await add(
            changes,
            device,
            part.map(({ time }) => time),
            series,
          );
        }
      }
  }
});

it("exports the longest device paths and measurement names", async () => {
  const device = `root.long.${"表".repeat(16_000)}`;
  const name = "m".repeat(16_000);
  await commit(await TableExport.open(await optionsOf("root.long")), 1, async (changes) => {
    await add(changes, device, [1n], [["t", "DOUBLE", [1]]]);
    await add(changes, "root.long.d", [1n], [[name, "DOUBLE", [2]]]);
  });
  expect(await rowsIn("root.long")).toEqual([`root.long.d 1 ${name}=2`, `${device} 1 t=1`]);
});
