import { DataType } from "@ringtide/tsfile";
import type { Answer, ResultRow } from "./clauses.ts";
import type { Dice } from "./dice.ts";
import { columnOf } from "./expand.ts";
import { differenceBetween } from "./expected-answer.ts";
import { valueIn } from "./expressions.ts";
import { modelSeries } from "./random-answers.ts";
import type { RandomSeries } from "./random-properties.ts";
import { DEVICES, type RandomData, typeNameOf, underAllNames } from "./random-series.ts";
import { isChosen, randomTagCondition, whereWith } from "./random-tags.ts";
import { matching } from "./selects.ts";

/** A statement with its only valid result. */
export interface FixedQuestion {
  readonly sql: string;
  readonly expected: Answer;
}

type Test = (time: bigint) => boolean;

interface LastPaths {
  readonly from: readonly string[];
  /** The probability that a measurement is selected. If none is, the query selects `*`. */
  readonly nameShare: number;
}

function fewDevices(dice: Dice): LastPaths {
  return { from: dice.shuffled(DEVICES).slice(0, 1 + dice.below(3)), nameShare: 0.2 };
}

export function randomLast(dice: Dice, data: RandomData, { from, nameShare } = fewDevices(dice)): FixedQuestion {
  const all = underAllNames(data);
  const seriesOf = (texts: readonly string[]) => {
    const found = texts.flatMap((text) => from.flatMap((path) => matching(modelSeries(data), path, text)));
    const paths = new Set(found.map(({ path }) => path));
    return all.filter(({ device, measurement }) => paths.has(`${device}.${measurement}`));
  };
  const namesOf = (series: readonly RandomSeries[]) => [...new Set(series.map(({ measurement }) => measurement))];
  const chosen = namesOf(seriesOf(namesOf(all))).filter(() => dice.chance(nameShare));
  const items = chosen.length === 0 ? ["*"] : chosen;
  const { condition, passes } = randomTimes(dice, data);
  const drawn = dice.chance(0.3) ? randomTagCondition(dice) : undefined;
  // Without any series, the result has no columns.
  const tagCondition = seriesOf(items).some((series) => isChosen(drawn, series)) ? drawn : undefined;
  const rows = seriesOf(items)
    .filter((series) => isChosen(tagCondition, series))
    .flatMap((series) => lastRow(series, passes))
    .toSorted((a, b) => (String(a.values[0]) < String(b.values[0]) ? -1 : 1));
  const order = dice.pick(["", " ORDER BY timeseries DESC", " ORDER BY time, timeseries"]);
  const ordered = order.endsWith("DESC")
    ? rows.toReversed()
    : order === ""
      ? rows
      : rows.toSorted((a, b) => Number((a.time ?? 0n) - (b.time ?? 0n)));
  const limit = dice.chance(0.3) ? 1 + dice.below(5) : undefined;
  return {
    sql: `SELECT LAST ${items.join(", ")} FROM ${from.join(", ")}${whereWith(condition, tagCondition)}${order}${limit === undefined ? "" : ` LIMIT ${limit}`}`,
    expected: {
      names: ["timeseries", "value", "dataType"],
      types: [DataType.TEXT, DataType.TEXT, DataType.TEXT],
      rows: ordered.slice(0, limit),
    },
  };
}

export function randomTimes(dice: Dice, { series }: RandomData): { readonly condition: string; readonly passes: Test } {
  const times = series.flatMap(({ points }) => points.map(({ time }) => time));
  const time = times.length === 0 ? 0n : dice.pick(times);
  const tests: readonly (readonly [string, Test])[] = [
    ["", () => true],
    [` WHERE time >= ${time}`, (at) => at >= time],
    [` WHERE time < ${time}`, (at) => at < time],
    [` WHERE time > ${time - 9n} AND time <= ${time}`, (at) => at > time - 9n && at <= time],
  ];
  const [condition, passes] = dice.pick(tests);
  return { condition, passes };
}

function lastRow(series: RandomSeries, passes: Test): readonly ResultRow[] {
  const { device, measurement, points } = series;
  const last = points.findLast(({ time }) => passes(time));
  if (last === undefined) return [];
  const cell = { type: typeNameOf(series), value: last.value };
  const parameters = new Map([["type", "TEXT"]]);
  const asText = { kind: "call", function: "cast", typed: "cast", inputs: [columnOf("value")], parameters } as const;
  const { value } = cell.type === "BLOB" ? cell : valueIn(asText, { time: last.time, series: { get: () => cell } });
  return [{ time: last.time, values: [`${device}.${measurement}`, value, cell.type] }];
}

/** Runs the query and throws if the result is wrong. */
export async function askFixed({ sql, expected }: FixedQuestion, ask: (sql: string) => Promise<Answer>): Promise<void> {
  const difference = differenceBetween(await ask(sql), expected);
  if (difference !== undefined) throw new Error(`${sql}\n${difference}`);
}
