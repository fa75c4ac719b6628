/* The input and the recordings, and how they are stored. An input is complete, so it outlives its generators. */
import type { PolicyDatabase, Precision } from "@ringtide/common";
import type { Expired } from "@ringtide/engine";
import type { DialectName } from "@ringtide/session";
import type { TypeName } from "@ringtide/sql";
import type { RandomSeries } from "@ringtide/testkit/sql-model/random-properties";

export interface DataSet {
  readonly name: string;
  readonly series: readonly RandomSeries[];
  readonly expired?: readonly Expired[];
  /** For InfluxQL, whose statements run in this database. */
  readonly database?: PolicyDatabase;
  readonly precision: Precision;
  readonly zone: string;
  readonly now: bigint;
  readonly queries: readonly Query[];
}

export interface Query {
  /** Unique in its input. */
  readonly id: number;
  readonly dialect: DialectName | "influxql";
  readonly text: string;
  readonly options: CallerOptions;
}

/** What the callers of `executeQuery` set beside the statement. */
export interface CallerOptions {
  /** Passes the text, which asks for hints. */
  readonly takesHints?: true;
  /** Replaces some rules of the dialect. */
  readonly rules?: Readonly<Record<string, boolean | string>>;
  readonly visible?: readonly string[];
  readonly keepsMissing?: true;
  readonly wildcardTypes?: readonly TypeName[];
  readonly reportsExcluded?: true;
  readonly integerSources?: readonly string[];
  readonly isStored?: true;
  readonly listsDevices?: true;
  readonly mixesDevices?: true;
  readonly takesDevices?: true;
  readonly takesPoints?: true;
  readonly takesSets?: true;
  readonly traces?: true;
  readonly computesHere?: true;
  readonly maxFleetColumns?: number;
}

export const PARTS = [
  "error",
  "requests",
  "explain",
  "columns",
  "flags",
  "rows",
  "digits",
  "tables",
  "notes",
  "sources",
] as const;
export type Part = (typeof PARTS)[number];

/**
 * What a statement did, as lines of text. A request is its group and its fragment in base64. `rows` has rounded
 * numbers, and `digits` is a digest of the exact ones. A statement of InfluxQL has the lines of all its queries,
 * and its own result in `tables`.
 */
export type Outcome = Partial<Record<Part, string[]>>;

/** The outcomes by the ids of their queries. */
export type Recording = Readonly<Record<number, Outcome>>;

/** Returns the data sets with only some of their queries, and omits those that are left without any. */
export function filterQueries(input: readonly DataSet[], keeps: (query: Query) => boolean): readonly DataSet[] {
  return input
    .map((data) => ({ ...data, queries: data.queries.filter(keeps) }))
    .filter(({ queries }) => queries.length > 0);
}

export function encodeJson(value: unknown): string {
  return JSON.stringify(value, (_, one: unknown) => {
    if (typeof one === "bigint") return { $bigint: String(one) };
    if (Object.is(one, -0)) return { $number: "-0" };
    if (typeof one === "number" && !Number.isFinite(one)) return { $number: String(one) };
    if (one instanceof Uint8Array) return { $bytes: Array.from(one) };
    return one instanceof Map ? { $map: Array.from(one) } : one;
  });
}

export function decodeJson(text: string): unknown {
  return revived(JSON.parse(text));
}

/** Changes the parsed value in place, which is several times faster than a reviver of `JSON.parse`. */
function revived(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if ("$bigint" in value) return BigInt(value.$bigint as string);
  if ("$number" in value) return Number(value.$number);
  if ("$bytes" in value) return Uint8Array.from(value.$bytes as number[]);
  if ("$map" in value) return new Map(revived(value.$map) as [unknown, unknown][]);
  const members = value as Record<string, unknown>;
  for (const key of Object.keys(members)) members[key] = revived(members[key]);
  return members;
}
