import type { Dice } from "./dice.ts";
import { literal } from "./model.ts";
import type { RandomSeries } from "./random-properties.ts";
import { TEMPLATES } from "./random-properties.ts";
import { typeNameOf } from "./random-series.ts";

type Pairs = ReadonlyMap<string, string> | undefined;

/** The statements that define the templates of the series, and set them on their paths. */
export function templateStatements(series: readonly RandomSeries[]): readonly string[] {
  return Object.entries(TEMPLATES).flatMap(([name, path]) => {
    const own = series.filter(({ template }) => template === name);
    const [first, ...others] = new Set(own.map((one) => `${one.measurement} ${typeNameOf(one)} ENCODING=PLAIN`));
    if (first === undefined) return [];
    return [
      `CREATE SCHEMA TEMPLATE ${name} ${own[0]?.isAligned === true ? "ALIGNED " : ""}(${first})`,
      `SET SCHEMA TEMPLATE ${name} TO ${path}`,
      ...(others.length === 0 ? [] : [`ALTER SCHEMA TEMPLATE ${name} ADD (${others.join(", ")})`]),
    ];
  });
}

/**
 * Yields the statements that create the series of a device. Some series start with other properties and are altered.
 */
export function* createStatements(dice: Dice, device: string, series: readonly RandomSeries[]): Generator<string> {
  const ofTemplate = series.filter(({ template }) => template !== undefined);
  const [used] = ofTemplate;
  if (used !== undefined && dice.chance(0.5)) yield `CREATE TIMESERIES USING SCHEMA TEMPLATE ON ${device}`;
  else if (used !== undefined)
    yield `INSERT INTO ${device}(time, ${used.measurement}) VALUES (0, ${ANY_VALUES[typeNameOf(used)]})`;
  if (used !== undefined) yield `DELETE FROM ${device}.${used.measurement}`;
  const others = series.filter(({ template }) => template === undefined);
  const altered = others.filter(({ tags }) => tags !== undefined && dice.chance(0.1));
  const definitions = others.map((one) =>
    definitionOf(
      altered.includes(one) ? { ...one, alias: one.alias && `${one.measurement}_old`, tags: OLD_TAGS } : one,
    ),
  );
  if (series[0]?.isAligned !== true) yield* definitions.map((one) => `CREATE TIMESERIES ${device}.${one}`);
  else if (definitions.length > 0) yield `CREATE ALIGNED TIMESERIES ${device}(${definitions.join(", ")})`;
  for (const one of [...altered, ...ofTemplate]) {
    const alter = `ALTER TIMESERIES ${device}.${one.measurement}`;
    const properties = [one.alias === undefined ? "" : ` ALIAS=${one.alias}`, pairsOf(one)].join("");
    if (altered.includes(one)) yield `${alter} DROP ${[...OLD_TAGS.keys()].join(", ")}`;
    if (properties !== "") yield `${alter} UPSERT${properties}`;
  }
}

const OLD_TAGS = new Map([["unit", "C"]]);

const ANY_VALUES = {
  ...{ BOOLEAN: "true", INT32: "1", INT64: "1", FLOAT: "1", DOUBLE: "1", TEXT: "'a'" },
  ...{ STRING: "'a'", DATE: "'2026-01-01'", TIMESTAMP: "1", BLOB: "X'00'" },
};

function definitionOf(series: RandomSeries): string {
  const { measurement, alias } = series;
  return `${measurement}${alias === undefined ? "" : `(${alias})`} ${typeNameOf(series)} ENCODING=PLAIN${pairsOf(series)}`;
}

function pairsOf({ tags, attributes }: RandomSeries): string {
  const clause = (word: string, pairs: Pairs) =>
    pairs === undefined ? "" : ` ${word}(${Array.from(pairs, (pair) => pair.map(literal).join("=")).join(", ")})`;
  return clause("TAGS", tags) + clause("ATTRIBUTES", attributes);
}
