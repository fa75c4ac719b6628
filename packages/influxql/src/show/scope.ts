import { RingtideError } from "@ringtide/common";
import type { Expression as Sql } from "@ringtide/sql";
import type { MeasurementSource, Show } from "../ast.ts";
import type { Context } from "../context.ts";
import { type PolicyName, pathsOf, policiesOf, policyName } from "../names/databases.ts";
import { type Asked, byMeasurement, type SummaryRow, summaryRows } from "../names/summary.ts";

interface AskedRows extends Pick<Asked, "of" | "keys" | "limit"> {
  /** Default: all series. */
  readonly where?: Sql | boolean;
}

/** The measurements that a SHOW statement covers. */
export class Scope {
  /** True if no source is a pattern, so that the replicas send only rows of these measurements. */
  readonly #isExact: boolean;
  readonly #context: Context;
  readonly #databases: readonly string[];
  readonly #sources: readonly MeasurementSource[];
  readonly #named: ReadonlySet<string>;

  private constructor(context: Context, databases: readonly string[], sources: readonly MeasurementSource[]) {
    this.#context = context;
    this.#databases = databases;
    this.#sources = sources;
    this.#named = new Set(sources.map(({ name }) => name).filter((name) => typeof name === "string"));
    this.#isExact = sources.every(({ name }) => typeof name === "string");
  }

  /**
   * As in InfluxDB, only SHOW FIELD KEYS is limited to the policies of FROM or of the request. The other statements
   * cover the whole database, and only SHOW SERIES requires that those policies exist.
   */
  static async of(show: Show, context: Context): Promise<Scope> {
    const { what, sources } = show;
    const name = databaseOf(show, context);
    const fallback = context.policy || name.policy;
    const named = new Set(sources.length === 0 ? [fallback] : sources.map(({ policy }) => policy || fallback));
    const own = new Set<string>();
    if (what === "field keys" || what === "series")
      for (const policy of named) for (const path of await pathsOf(context.query, { ...name, policy })) own.add(path);
    const paths =
      what === "field keys" ? Array.from(own) : (await policiesOf(context.query, name)).map(({ path }) => path);
    return new Scope(context, paths, sources);
  }

  /** Yields the rows of a summary, in chunks. */
  async *rows({ where = true, ...rest }: AskedRows): AsyncGenerator<readonly SummaryRow[]> {
    if (where === false) return;
    const asked = { ...rest, tagCondition: where === true ? undefined : where };
    const measurements = this.#isExact && this.#named.size > 0 ? Array.from(this.#named) : undefined;
    for await (const rows of summaryRows(this.#context.query, { ...asked, databases: this.#databases, measurements })) {
      const names = this.#isExact
        ? undefined
        : await this.#chosen(new Set(rows.map(({ parts }) => parts[0] as string)));
      yield names === undefined ? rows : rows.filter(({ parts }) => names.has(parts[0] as string));
    }
  }

  /** Like `rows`, grouped by measurement. */
  measurements(asked: AskedRows): ReturnType<typeof byMeasurement> {
    return byMeasurement(this.rows(asked));
  }

  /** Returns the measurements in which some series satisfies the condition. */
  async having(where: Sql): Promise<ReadonlySet<string>> {
    const names = new Set<string>();
    for await (const rows of this.rows({ of: "names", where }))
      for (const { parts } of rows) names.add(parts[0] as string);
    return names;
  }

  async #chosen(names: ReadonlySet<string>): Promise<ReadonlySet<string>> {
    let chosen = names.intersection(this.#named);
    for (const { name } of this.#sources)
      if (typeof name !== "string") chosen = chosen.union(await this.#context.names.matching(name, names));
    return chosen;
  }
}

/** The database of FROM, of ON or of the request. */
export function databaseOf({ database, sources }: Show, context: Context): PolicyName {
  const fallback = database || context.database;
  const [first = fallback, other] = new Set(sources.map((source) => source.database || fallback));
  if (other !== undefined)
    throw new RingtideError("UNSUPPORTED", "SHOW reads one database: use a statement for each database");
  return policyName(first);
}
