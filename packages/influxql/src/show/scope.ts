import { RingtideError } from "@ringtide/common";
import type { Expression as Sql } from "@ringtide/sql";
import type { Expression, KeyChoice, MeasurementSource, Show } from "../ast.ts";
import type { Context, StatementContext } from "../context.ts";
import { type PolicyName, pathsOf, policiesOf, policyName, requirePolicy } from "../names/databases.ts";
import { type Asked, byMeasurement, MeasurementReader, type SummaryRow, summaryRows } from "../names/summary.ts";
import { nameTestsIn, passesNameTest, withMeasurement } from "../select/measurement-name.ts";
import { splitWhere, ticksIn } from "../select/time-range.ts";
import { showCondition } from "./condition.ts";

type AskedRows = Pick<Asked, "of" | "keys" | "limit">;
type MeasurementName = MeasurementSource["name"];

/** Measurements that one query can list. */
interface Part {
  /** The paths of retention policies. */
  readonly databases: readonly string[];
  /** Empty means all measurements. */
  readonly names: readonly MeasurementName[];
  readonly where: Sql | boolean;
  readonly range: Asked["range"];
}

/** Each name becomes several patterns of the query. */
const MAX_PART_NAMES = 256;
/** Each outcome of the comparisons of `_name` has its own copy of the condition. */
const MAX_CONDITIONS = 100;

/** The series that a SHOW statement covers. */
export class Scope {
  /** In the order of their measurements. */
  readonly parts: readonly Part[];
  readonly #context: Context;

  constructor(context: Context, parts: readonly Part[]) {
    this.#context = context;
    this.parts = parts;
  }

  static async of(show: Show, context: StatementContext): Promise<Scope> {
    const range = rangeOf(show, context);
    const fallback = show.database || context.database;
    const byPolicy = Map.groupBy(show.sources, ({ database, policy }) => JSON.stringify([database, policy]));
    // As in InfluxDB, every name of FROM is looked up in the policies of all sources.
    const paths = new Set<string>();
    for (const [source] of byPolicy.size === 0 ? [[]] : byPolicy.values()) {
      const name = policyName(source?.database || fallback);
      const policy = source?.policy || context.policy || name.policy;
      for (const path of await coveredPaths(show, name, policy, range !== undefined, context)) paths.add(path);
    }
    const names = show.sources.map(({ name }) => name);
    const whole = { databases: Array.from(paths), names, where: showCondition(show.where, context), range };
    return new Scope(context, await splitByName(whole, show.where, context));
  }

  /** The same measurements, with all their series. */
  get unfiltered(): Scope {
    return new Scope(
      this.#context,
      this.parts.map((part) => ({ ...part, where: true, range: undefined })),
    );
  }

  /** Yields the rows of a summary, in chunks. */
  async *rows(asked: AskedRows): AsyncGenerator<readonly SummaryRow[]> {
    for (const { databases, names, where, range } of this.parts) {
      if (where === false) continue;
      const named = new Set(names.filter((name) => typeof name === "string"));
      const patterns = names.filter((name) => typeof name !== "string");
      const measurements = patterns.length === 0 && named.size > 0 ? Array.from(named) : undefined;
      const tagCondition = where === true ? undefined : where;
      for await (const rows of summaryRows(this.#context.query, {
        ...asked,
        databases,
        measurements,
        tagCondition,
        range,
      })) {
        if (patterns.length === 0) {
          yield rows;
          continue;
        }
        const found = new Set(rows.map(({ parts }) => parts[0] as string));
        let chosen = found.intersection(named);
        for (const pattern of patterns) chosen = chosen.union(await this.#context.names.matching(pattern, found));
        yield rows.filter(({ parts }) => chosen.has(parts[0] as string));
      }
    }
  }

  /** Like `rows`, grouped by measurement. */
  measurements(asked: AskedRows): ReturnType<typeof byMeasurement> {
    return byMeasurement(this.rows(asked));
  }

  async measurementNames(): Promise<ReadonlySet<string>> {
    const names = new Set<string>();
    for await (const rows of this.rows({ of: "names" })) for (const { parts } of rows) names.add(parts[0] as string);
    return names;
  }

  /** Returns the tags that WITH KEY chooses, or all tags of the measurements. */
  async tagKeys(choice?: KeyChoice): Promise<readonly string[]> {
    const { keys = [], isNegated = true } = choice ?? {};
    if (!isNegated && !("kind" in keys)) return keys;
    const all = new Set<string>();
    const reader = new MeasurementReader();
    for await (const some of this.unfiltered.measurements({ of: "names" }))
      for (const [, rows] of some) for (const key of reader.shapeOf(rows).tags) all.add(key);
    const named = "kind" in keys ? await this.#context.names.matching(keys, all) : new Set(keys);
    return Array.from(all).filter((key) => named.has(key) !== isNegated);
  }
}

/** Returns the ticks of the conditions on time, or undefined if there are none. */
export function rangeOf({ where }: Show, context: Context): Asked["range"] {
  const { range } = splitWhere(where, context);
  return range.from === undefined && range.to === undefined ? undefined : ticksIn(range, context);
}

/**
 * As in InfluxDB, field keys, exact counts and the series of a period are those of one policy. The other statements cover
 * the whole database, and only SHOW SERIES requires that the policy exists.
 */
async function coveredPaths(
  { what, cardinality }: Show,
  name: PolicyName,
  policy: string,
  hasRange: boolean,
  { query }: Context,
): Promise<readonly string[]> {
  if (what === "field keys" || cardinality !== undefined || (what === "series" && hasRange))
    return (await pathsOf(query, { ...name, policy })).paths;
  if (what === "series") await requirePolicy(query, { ...name, policy });
  return (await policiesOf(query, name)).map(({ path }) => path);
}

/** Returns a part for each run of consecutive measurements for which the comparisons of `_name` have the same outcomes. */
async function splitByName(whole: Part, where: Expression | undefined, context: Context): Promise<readonly Part[]> {
  const tests = nameTestsIn(where);
  if (where === undefined || tests.length === 0) return [whole];
  const conditions = new Map<string, Sql | boolean>();
  const parts: Part[] = [];
  let names: string[] = [];
  for (const name of await new Scope(context, [whole]).unfiltered.measurementNames()) {
    if (context.pacer.isDue) await context.pacer.pace();
    const outcomes = tests.flatMap((test, at) => (passesNameTest(test, name) ? at : [])).join();
    const condition = conditions.get(outcomes) ?? showCondition(withMeasurement(where, name), context);
    if (conditions.set(outcomes, condition).size > MAX_CONDITIONS)
      throw new RingtideError("QUERY_TOO_LARGE", "WHERE has too many comparisons of _name: use FROM instead");
    if (condition === false) continue;
    if (condition !== parts.at(-1)?.where || names.length === MAX_PART_NAMES) {
      names = [];
      parts.push({ ...whole, names, where: condition });
    }
    names.push(name);
  }
  return parts;
}

/** The database of ON or of the request. */
export function databaseOf({ database }: Show, context: Context): PolicyName {
  return policyName(database || context.database);
}
