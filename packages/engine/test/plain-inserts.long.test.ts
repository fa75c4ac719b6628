import { hasCode, type RequestId } from "@ringtide/common";
import { amount, seeds } from "@ringtide/testkit/testing";
import {
  DataType,
  NEWEST_ENCODER_VERSION,
  type PlainRow,
  plainRow,
  SeriesType,
  typedAs,
  type Value,
} from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { Command, LooseValue, PlainInsert } from "../src/api.ts";
import { encodeCommand } from "../src/commands/commands.ts";
import { asPlainRow } from "../src/commands/plain-inserts.ts";
import { blockOfRow } from "../src/commands/row-blocks.ts";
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

function insertPlain(host: Host, ...inserts: readonly PlainInsert[]) {
  return host.append(encodeCommand(undefined, { kind: "insertPlain", inserts }));
}

function insertBlocks(host: Host, { request: id, rows }: PlainInsert) {
  return host.apply({ kind: "insertBlocks", blocks: rows.map((row) => blockOfRow(row, NEWEST_ENCODER_VERSION)) }, id);
}

async function pointsOf({ engine }: Host, device: string) {
  const measurements = engine.schema.ofDevice(device).map(({ measurement }) => measurement);
  if (measurements.length === 0) return [];
  const { signal } = new AbortController();
  return rowsOf(await collect(engine.scan({ device, measurements, range: ALWAYS, descending: false, signal })));
}

it("each insert of an entry is accepted or declined independently, with all its rows", async () => {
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

it("a request takes effect once, in whichever form it is retried, also after a restart", async () => {
  const host = await start();
  const nth = (n: number) => ({ request: request(n), rows: [double("root.sg.a", 1, n)] });
  const [first, second, third] = [nth(1), nth(2), nth(3)];
  insertBlocks(host, first);
  expect(insertPlain(host, second, third, second, first)).toEqual({ ok: true, affected: 2, declined: [] });
  host.append("close");
  await host.engine.settled();
  await host.restart();
  expect(insertPlain(host, second)).toEqual({ ok: true, affected: 0, declined: [] });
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

it.each(seeds(amount(1, 3)))(
  "plain rows give what blocks give, while series come, change and go: seed %i",
  async (seed) => {
    const random = new SeededRandom(seed);
    const [plain, blocks] = [await start(), await start()];
    const counts = { taken: 0, declined: 0 };
    for (let step = 1; step <= 600; step++) {
      const names = random.pick([["s"], ["s"], NAMES]);
      const cells = Object.fromEntries(names.map((name) => [name, random.pick(CELLS)(step)]));
      const insert = { request: request(step), rows: [rowOf(random.pick(DEVICES), random.below(50), cells)] };
      const outcome = insertPlain(plain, insert);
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
        expect([row, asPlainRow(row, schema, numbers)?.values]).toEqual([row, byLeader()]);
      }
    }
  });
});
