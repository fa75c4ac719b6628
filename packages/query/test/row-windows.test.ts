import { systemClock } from "@ringtide/common/node";
import { AGGREGATES, entryOf, type RowWindows } from "@ringtide/sql";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { cutRows, type PlainRow } from "@ringtide/testkit/sql-model/row-windows";
import { amount, seeds } from "@ringtide/testkit/testing";
import {
  type ColumnBatch,
  columnFromValues,
  DataType,
  eraOf,
  timeAt,
  timesFromBigints,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { OWN_RULES } from "../src/api.ts";
import { MemoryBudget, QueryPacer } from "../src/budget.ts";
import { needsCoordinator } from "../src/functions/aggregates.ts";
import { aggregateRows } from "../src/operators/aggregate.ts";
import { TestCluster } from "./support/test-cluster.ts";

interface Row extends PlainRow {
  readonly text: string | null;
}

const DECIDERS = [DataType.INT32, DataType.INT64, DataType.DOUBLE, DataType.TEXT, DataType.BOOLEAN] as const;

function randomDecider(dice: Dice, type: DataType): Value | null {
  if (dice.chance(0.2)) return null;
  const number = dice.below(5);
  if (type === DataType.INT64) return 2n ** 60n + BigInt(number);
  if (type === DataType.TEXT) return "x".repeat(number >> 1);
  return type === DataType.BOOLEAN ? number > 1 : number;
}

function randomRows(dice: Dice, type: DataType): Row[] {
  // Sometimes cross an era boundary, where the base of batches changes.
  let time = dice.chance(0.3) ? 2n ** 52n - 40n : 0n;
  return Array.from({ length: dice.below(80) }, () => {
    time += BigInt(1 + dice.below(4));
    return { time, decider: randomDecider(dice, type), text: dice.chance(0.3) ? null : `${dice.below(9)}` };
  });
}

function randomWindows(dice: Dice, type: DataType): RowWindows {
  const ignoresNull = dice.chance(0.5);
  const rows = 1 + dice.below(4);
  const comparison = dice.pick(["<", "<=", ">", ">=", "=", "!="] as const);
  const isNumber = type !== DataType.TEXT && type !== DataType.BOOLEAN;
  return dice.pick<RowWindows>([
    { kind: "variation", delta: isNumber ? dice.pick([0, 1, 2.5]) : 0, ignoresNull },
    type === DataType.BOOLEAN
      ? { kind: "condition", keep: { comparison, rows }, ignoresNull }
      : { kind: "variation", delta: 0, ignoresNull },
    { kind: "session", gap: BigInt(dice.below(5)) },
    { kind: "count", rows, ignoresNull },
  ]);
}

async function* batchesOf(rows: readonly Row[], type: DataType, dice: Dice): AsyncGenerator<ColumnBatch> {
  for (let from = 0, to = 0; from < rows.length; from = to) {
    const era = eraOf((rows[from] as Row).time);
    const most = from + 1 + dice.below(20);
    while (to < Math.min(rows.length, most) && eraOf((rows[to] as Row).time) === era) to++;
    const part = rows.slice(from, to);
    const columns = [
      columnFromValues(
        type,
        part.map(({ decider }) => decider),
      ),
      columnFromValues(
        DataType.TEXT,
        part.map(({ text }) => text),
      ),
    ];
    const times = part.map(({ time }) => time);
    yield {
      rows: part.length,
      times: timesFromBigints(times),
      columns: [...columns, columnFromValues(DataType.INT64, times)],
    };
  }
}

/** Time, last time, number of texts, first text, last text. */
function expectedRow(window: readonly Row[]): readonly (Value | null)[] {
  const ordered = window.toSorted((a, b) => (a.time < b.time ? -1 : 1));
  const texts = ordered.flatMap(({ text }) => text ?? []);
  const [first] = ordered;
  return [first?.time ?? 0n, ordered.at(-1)?.time ?? 0n, BigInt(texts.length), texts[0] ?? null, texts.at(-1) ?? null];
}

it("forms the same windows as a row-by-row evaluation, in both time orders", async () => {
  const runs = amount(300, 3000);
  let cut = 0;
  for (const seed of seeds(runs)) {
    const dice = new Dice(seed);
    const type = dice.pick(DECIDERS);
    const ascending = randomRows(dice, type);
    const rows = dice.chance(0.5) ? ascending : ascending.toReversed();
    const windows = randomWindows(dice, type);
    const budget = new MemoryBudget(1 << 20);
    const actual: (Value | null)[][] = [];
    const columns = [type, DataType.TEXT, DataType.INT64].map((one, item) => ({
      name: "",
      key: `s${item}`,
      aggregate: undefined,
      item,
      type: one,
    }));
    const items = (["count", "first_value", "last_value", "max_time"] as const).map((name) => {
      return { name, called: name, inputs: [name === "max_time" ? 2 : 1], parameters: new Map(), text: undefined };
    });
    const pacer = new QueryPacer(systemClock, new AbortController().signal);
    const { batches } = aggregateRows(
      { columns, batches: batchesOf(rows, type, dice) },
      { kind: "aggregate", windows, decider: 0, items, descending: false },
      { budget, pacer, source: { rules: OWN_RULES } } as Parameters<typeof aggregateRows>[2],
    );
    for await (const { rows: count, times, columns: made } of batches) {
      for (let row = 0; row < count; row++) {
        const [number, first, last, end] = made.map((column) => valueAt(column, row));
        actual.push(
          [times === undefined ? null : timeAt(times, row), end, number, first, last].map((value) => value ?? null),
        );
      }
    }
    const where = `seed ${seed}: ${windows.kind}, ${JSON.stringify(windows, (_, value) => (typeof value === "bigint" ? String(value) : value))}`;
    expect(actual, where).toEqual(cutRows(rows, windows).map(expectedRow));
    expect(budget.usedBytes, where).toBe(0);
    cut += actual.length;
  }
  console.log(`${runs} seeds: ${cut} windows compared`);
  expect(cut).toBeGreaterThan(runs);
});

// One function per query, because a function that needs more than statistics changes how all of them are computed.
it.each(AGGREGATES.filter((name) => !needsCoordinator(name) && entryOf(name).reads === undefined))(
  "%s of a session is the same in both time orders",
  async (name) => {
    const points = [3, -7, 3, 5, -7, 5, 2, 2, 9].map((value, at) => ({ time: BigInt(at < 6 ? at : 100 + at), value }));
    for (const type of [DataType.INT32, DataType.DOUBLE]) {
      const cluster = TestCluster.naive([{ device: "root.a.d", measurement: "s", type, points }], ["root.a"], 4);
      const rowsIn = async (order: string) => {
        const { rows } = await cluster.rows(
          `SELECT ${name}(s) FROM root.a.d GROUP BY SESSION(5ms) ORDER BY TIME ${order}`,
        );
        return rows.map(({ time, values: [value] }) => [time, value === null ? null : Number(value).toPrecision(10)]);
      };
      expect(await rowsIn("DESC")).toEqual((await rowsIn("ASC")).reverse());
    }
  },
);
