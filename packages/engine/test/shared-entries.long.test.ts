import { ByteWriter, hasCode, type RequestId } from "@ringtide/common";
import { amount, seeds } from "@ringtide/testkit/testing";
import {
  DataType,
  NEWEST_ENCODER_VERSION,
  type PlainRow,
  plainRow,
  RowBatch,
  RowBuilder,
  SeriesType,
  typedAs,
  type Value,
  writePlainRows,
} from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { scanDevice } from "../../../test/support/device-reads.ts";
import type { Command, InsertPlainCommand, LooseValue } from "../src/api.ts";
import { decodeWrite, encodeCommand } from "../src/commands/commands.ts";
import { blockOfRow } from "../src/commands/row-blocks.ts";
import { batchOfRows } from "../src/commands/statement-rows.ts";
import { castLoose, fitRows } from "../src/commands/values.ts";
import { collect, rowsOf } from "./support/blocks.ts";
import { ALWAYS, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";
import { SeededRandom } from "./support/random.ts";

const start = useHosts();

function rowOf(device: string, time: number, cells: Readonly<Record<string, readonly [SeriesType, Value]>>): PlainRow {
  const names = { device, measurements: Object.keys(cells), types: Object.values(cells).map(([type]) => type) };
  return plainRow(
    names,
    BigInt(time),
    Object.values(cells).map(([, value]) => value),
  ) as PlainRow;
}

const double = (device: string, time: number, value: number) => rowOf(device, time, { s: [DataType.DOUBLE, value] });
const request = (sequence: number, session = 1): RequestId => ({ session, sequence, acknowledged: 0, retry: false });

function create(path: string, type: SeriesType): Command {
  return { kind: "createSeries", series: [{ path, ...typedAs(type), encoding: "", compression: "" }] };
}

type Insert = InsertPlainCommand["inserts"][number];

/** Appends the entry that releases 0.3.0 and 0.4.0 wrote. */
function insertPlain(host: Host, ...inserts: readonly Insert[]) {
  const writer = new ByteWriter().u8(1).u8(0).u8(21).u32(inserts.length);
  for (const [i, { request: id, rows }] of inserts.entries()) {
    writer.u8(1).u53(id.session).u53(id.sequence).u53(id.acknowledged);
    writePlainRows(writer, rows, inserts[i - 1]?.rows.at(-1));
  }
  return host.append(writer.finish());
}

/** Names devices by id where a leader would. */
function payloadOf({ engine }: Host, ...inserts: readonly Insert[]): Uint8Array {
  const withIds = inserts.map(({ request: id, rows }) => {
    const { formats, starts, memory } = RowBuilder.batchOf(rows);
    const devices = rows.map(({ device, layout }) => engine.schema.rowTargets.deviceIdOf(device, layout) ?? device);
    return { request: id, batch: new RowBatch(devices, formats, starts, memory) };
  });
  return encodeCommand(undefined, { kind: "insertBatches", inserts: withIds });
}

function insertBatches(host: Host, ...inserts: readonly Insert[]) {
  return host.append(payloadOf(host, ...inserts));
}

const ENTRIES = [
  ["row batches", insertBatches],
  ["plain rows", insertPlain],
] as const;

function insertBlocks(host: Host, { request: id, rows }: Insert) {
  const batch = RowBuilder.batchOf(rows);
  const blocks = rows.map((_, row) => blockOfRow(batch, row, NEWEST_ENCODER_VERSION));
  return host.apply({ kind: "insertBlocks", blocks }, id);
}

async function pointsOf({ engine }: Host, device: string) {
  const measurements = engine.schema.ofDevice(device).map(({ measurement }) => measurement);
  if (measurements.length === 0) return [];
  const { signal } = new AbortController();
  return rowsOf(await collect(scanDevice(engine, { device, measurements, range: ALWAYS, descending: false, signal })));
}

it("an insert that would be refused creates no series, and does not fail its neighbors", async () => {
  const host = await start();
  host.apply(create("root.sg.b.s", DataType.FLOAT));
  const refused = { request: request(2), rows: [double("root.sg.other", 2, 2), double("root.sg.b", 2, 2)] };
  const first = { request: request(1), rows: [double("root.sg.a", 1, 1)] };
  const last = { request: request(3), rows: [double("root.sg.a", 3, 3)] };
  expect(insertBatches(host, first, refused, last)).toEqual({ ok: true, affected: 2, declined: [1] });
  expect(Array.from(host.engine.schema.devicePaths())).toEqual(["root.sg.b", "root.sg.a"]);
  expect(await pointsOf(host, "root.sg.a")).toHaveLength(2);
  expect(insertBlocks(host, refused), "what was declined is not remembered").toMatchObject({ code: "TYPE_MISMATCH" });
});

it("an insert with the id of a deleted device is declined, even if the path exists again", async () => {
  const host = await start();
  host.apply(create("root.sg.a.s", DataType.DOUBLE));
  const payload = payloadOf(host, { request: request(1), rows: [double("root.sg.a", 1, 1)] });
  host.apply({ kind: "deleteSeries", patterns: ["root.sg.a"] });
  host.apply(create("root.sg.a.s", DataType.DOUBLE));
  expect(host.append(payload)).toEqual({ ok: true, affected: 0, declined: [0] });
  expect(await pointsOf(host, "root.sg.a")).toEqual([]);
});

it("a duplicate does not recreate a deleted device", async () => {
  const host = await start();
  const insert = { request: request(1), rows: [double("root.sg.a", 1, 1)] };
  insertBatches(host, insert);
  host.apply({ kind: "deleteSeries", patterns: ["root.sg.a"] });
  expect(insertBatches(host, insert)).toEqual({ ok: true, affected: 0, declined: [] });
  expect(host.engine.schema.deviceCount).toBe(0);
});

it("a leader rejects a batch that names a device by id", async () => {
  const host = await start();
  host.apply(create("root.sg.a.s", DataType.DOUBLE));
  const payload = payloadOf(host, { request: request(1), rows: [double("root.sg.a", 1, 1)] });
  expect(() => decodeWrite(payload)).toThrow("only the leader can use device ids");
});

it("each plain insert of an earlier release is accepted or declined independently, and creates no series", async () => {
  const host = await start();
  host.apply(create("root.sg.a.s", DataType.DOUBLE));
  host.apply(create("root.sg.b.s", DataType.FLOAT));
  const partly = { request: request(2), rows: [double("root.sg.a", 2, 2), double("root.sg.new", 2, 2)] };
  const outcome = insertPlain(
    host,
    { request: request(1), rows: [double("root.sg.a", 1, 1)] },
    partly,
    { request: request(3), rows: [double("root.sg.b", 3, 3)] },
    { request: request(1, 2), rows: [double("root.sg.a", 4, 4)] },
  );
  expect(outcome).toEqual({ ok: true, affected: 2, declined: [1, 2] });
  expect(await pointsOf(host, "root.sg.a")).toEqual([
    [1n, 1],
    [4n, 4],
  ]);
  expect(insertBlocks(host, partly), "what was declined is not remembered").toEqual({ ok: true, affected: 2 });
  expect(await pointsOf(host, "root.sg.new")).toEqual([[2n, 2]]);
});

it.each(ENTRIES)("%s take effect once, in whichever form they are retried, also after a restart", async (_, share) => {
  const host = await start();
  const nth = (n: number) => ({ request: request(n), rows: [double("root.sg.a", 1, n)] });
  const [first, second, third] = [nth(1), nth(2), nth(3)];
  insertBlocks(host, first);
  expect(share(host, second, third, second, first)).toEqual({ ok: true, affected: 2, declined: [] });
  host.append("close");
  await host.engine.settled();
  await host.restart();
  expect(share(host, second)).toEqual({ ok: true, affected: 0, declined: [] });
  expect(insertBlocks(host, second)).toEqual({ ok: true, affected: 1 });
  expect(await pointsOf(host, "root.sg.a")).toEqual([[1n, 3]]);
});

const DEVICES = ["root.sg.a", "root.sg.b"];
const NAMES = ["s", "t"];
const CELLS: readonly ((n: number) => readonly [SeriesType, Value])[] = [
  (n) => [SeriesType.DOUBLE, n / 3],
  (n) => [SeriesType.DOUBLE, -n],
  (n) => [SeriesType.INT64, BigInt(n)],
  (n) => [SeriesType.TIMESTAMP, BigInt(n)],
];

function randomChange(random: SeededRandom, step: number): Command {
  const path = `${random.pick(DEVICES)}.${random.pick(NAMES)}`;
  return random.pick<Command>([
    { kind: "deleteSeries", patterns: [path] },
    { kind: "deleteSeries", patterns: [random.pick(DEVICES)] },
    { kind: "deleteData", patterns: [path], from: 0n, to: BigInt(random.below(50)) },
    { kind: "alterSeries", path, alteration: { kind: "upsert", alias: `alias${step}` } },
    create(path, random.pick(CELLS)(0)[0]),
  ]);
}

it.each(seeds(amount(1, 3)).flatMap((seed) => ENTRIES.map(([name, share]) => [name, seed, share] as const)))(
  "%s give what blocks give, while series come, change and go: seed %i",
  async (_, seed, share) => {
    const random = new SeededRandom(seed);
    const [plain, blocks] = [await start(), await start()];
    const counts = { taken: 0, declined: 0 };
    for (let step = 1; step <= 600; step++) {
      const names = random.pick([["s"], ["s"], NAMES]);
      const cells = Object.fromEntries(names.map((name) => [name, random.pick(CELLS)(step)]));
      const insert = { request: request(step), rows: [rowOf(random.pick(DEVICES), random.below(50), cells)] };
      const outcome = share(plain, insert);
      const isTaken = outcome?.ok === true && outcome.affected === 1;
      counts[isTaken ? "taken" : "declined"]++;
      expect(isTaken ? { ok: true, affected: 1 } : insertBlocks(plain, insert)).toEqual(insertBlocks(blocks, insert));
      if (random.chance(15)) {
        const change = randomChange(random, step);
        expect(plain.apply(change)).toEqual(blocks.apply(change));
      }
      if (random.chance(2)) plain.append("close");
      if (random.chance(1)) await plain.restart();
      for (const device of DEVICES)
        expect(await pointsOf(plain, device), `step ${step}`).toEqual(await pointsOf(blocks, device));
    }
    expect(Math.min(counts.taken, counts.declined)).toBeGreaterThan(100);
  },
);

it("a statement with more rows than a replica reads in one batch is not converted", async () => {
  const host = await start();
  host.apply(create("root.sg.a.s", DataType.BOOLEAN));
  const row = {
    device: "root.sg.a",
    time: 1n,
    measurements: ["s"],
    values: [{ kind: "boolean", value: true }],
  } as const;
  expect(batchOfRows([row], () => host.engine.schema)?.rows).toBe(1);
  expect(batchOfRows(new Array(2 ** 20 + 1).fill(row), () => host.engine.schema)).toBeUndefined();
});

const VALUES: readonly LooseValue[] = [
  ...[0n, 1n, 7n, 20261231n, 16_777_217n, 2n ** 31n, 2n ** 53n + 1n].map(
    (value) => ({ kind: "integer", value }) as const,
  ),
  ...[0.1, -0, 1e39, 1e300, Number.POSITIVE_INFINITY].map((value) => ({ kind: "decimal", value }) as const),
  { kind: "decimal", value: 1.5, text: "1.50" },
  { kind: "boolean", value: true },
  { kind: "text", value: "word" },
  { kind: "text", value: "2026-12-31", ticks: 1_798_675_200_000n },
];

describe.each(["exact", "float"] as const)("values of statements, with %s numbers", (numbers) => {
  it("are converted as the leader would convert them, or are left to the leader, which refuses them", async () => {
    const host = await start();
    const { schema } = host.engine;
    for (const [name, type] of Object.entries(SeriesType).filter(([one]) => one !== "BLOB")) {
      host.apply(create(`root.sg.a.${name}`, type));
      for (const value of VALUES) {
        const row = { device: "root.sg.a", time: 1n, measurements: [name], values: [value] };
        const byLeader = () => {
          try {
            return fitRows([row], schema, numbers)[0]?.values.map((one) => castLoose(one, type, name));
          } catch (error) {
            if (hasCode(error, "TYPE_MISMATCH", "VALUE_OUT_OF_RANGE")) return undefined;
            throw error;
          }
        };
        expect([row, batchOfRows([row], () => schema, numbers)?.valuesAt(0)]).toEqual([row, byLeader()]);
      }
    }
  });
});
