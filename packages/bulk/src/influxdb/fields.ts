import { mergeRanges, rangeText, type TimeRange, whereClause } from "./ranges.ts";
import type { Report } from "./report.ts";
import { identifier, type Server } from "./server.ts";

/* A field of InfluxDB has a type in each shard, but a series of Ringtide has only one. */

/** Fewer shards would mean more queries for small measurements. More would take more of InfluxDB's memory. */
const SHARDS_PER_QUERY = 8;

export interface Measurement {
  readonly database: string;
  readonly policy: string;
  /** For messages. */
  readonly label: string;
  /** The FROM clause that selects it. */
  readonly from: string;
}

/** How a field is stored in Ringtide. */
interface TargetField {
  readonly name: string;
  readonly type: string;
}

/** A time range in which each field has one type. */
export interface Period extends TimeRange {
  /** By the field's name in InfluxDB. */
  readonly fields: ReadonlyMap<string, TargetField>;
}

type FieldTypes = ReadonlyMap<string, readonly string[]>;

export async function fieldTypes(server: Server, { database, from }: Measurement): Promise<FieldTypes> {
  const types = new Map<string, readonly string[]>();
  const rows = await server.rows(`SHOW FIELD KEYS ${from}`, ["fieldKey", "fieldType"], database);
  for (const { fieldKey, fieldType } of rows) types.set(fieldKey, [...(types.get(fieldKey) ?? []), fieldType]);
  return types;
}

interface PeriodOptions {
  readonly source: Server;
  readonly report: Report;
  readonly measurement: Measurement;
  readonly shards: readonly TimeRange[];
  readonly targetTypes: () => Promise<FieldTypes>;
}

/**
 * Integers become floats if the field has both. Of types that cannot be converted, the newest keeps the field's name,
 * because writers still send it. A type that Ringtide already has takes precedence, so that all runs agree.
 */
export async function periodsOf(options: PeriodOptions): Promise<readonly Period[]> {
  const { source, report, measurement, shards } = options;
  const types = await fieldTypes(source, measurement);
  if (types.size === 0) return [];
  const fields = new Map(Array.from(types, ([name, [type = ""]]) => [name, { name, type }]));
  const mixed = [...types].filter(([, all]) => all.length > 1);
  if (mixed.length === 0) return mergeRanges(shards, SHARDS_PER_QUERY).map((range) => ({ ...range, fields }));

  const periods = shards.map((range) => ({ ...range, fields: new Map(fields) }));
  const targetTypes = await options.targetTypes();
  for (const [field, all] of mixed) {
    let keptKind = targetTypes.get(field)?.map(kindOf)[0];
    for (const period of periods.toReversed()) {
      const original = await typeIn(options, field, period);
      period.fields.delete(field);
      if (original === undefined) continue;
      const kind = kindOf(original);
      const type = kind === "number" && all.includes("float") ? "float" : original;
      keptKind ??= kind;
      let name = kind === keptKind ? field : `${field}_${kind}`;
      while (name !== field && types.has(name)) name += "_";
      if (name !== field)
        report.warn(`${measurement.label}: the field ${field} has several types; its ${kind}s are stored as ${name}`);
      if (type !== original) await checkIntegers(options, field, period);
      period.fields.set(field, { name, type });
    }
  }
  return periods;
}

function kindOf(type: string): string {
  return type === "string" || type === "boolean" ? type : "number";
}

/** Only EXPLAIN shows the type in one shard: JSON has the same text for the integer 1 and the float 1. */
async function typeIn(options: PeriodOptions, field: string, range: TimeRange): Promise<string | undefined> {
  const { label } = options.measurement;
  const { shards, type } = await explain(options.source, options.measurement, identifier(field), range);
  if (shards > 1)
    options.report.warn(
      `${label}: shards overlap from ${rangeText(range)}; if they differ in the type of ${field}, InfluxDB returns only one type`,
    );
  return type;
}

/** Returns what InfluxDB would read for a field, or for `*`. A series counts once in each shard. */
export async function explain(source: Server, { database, from }: Measurement, field: string, range: TimeRange) {
  const statement = `EXPLAIN SELECT ${field}::field ${from} ${whereClause(range)}`;
  const plan = (await source.column(statement, "QUERY PLAN", database)).join("\n");
  return {
    shards: Number(/^NUMBER OF SHARDS: (\d+)/m.exec(plan)?.[1] ?? 1),
    series: Number(/^NUMBER OF SERIES: (\d+)/m.exec(plan)?.[1] ?? 1),
    type: /^AUXILIARY FIELDS: [^\n]*::(\w+)$/m.exec(plan)?.[1],
  };
}

async function checkIntegers(options: PeriodOptions, field: string, range: TimeRange): Promise<void> {
  const { database, from, label } = options.measurement;
  const name = `${identifier(field)}::field`;
  const statement = `SELECT min(${name}), max(${name}) ${from} ${whereClause(range)}`;
  const [row] = await options.source.rows(statement, ["min", "max"], database);
  const large = [row?.min, row?.max].find((value) => Math.abs(Number(value)) > Number.MAX_SAFE_INTEGER);
  if (large === undefined) return;
  options.report.precisionLoss(
    `${label}: the field ${field} has both floats and integers, so integers as large as ${large} are rounded to floats`,
    `integers of ${label}.${field}`,
  );
}
