import { RingtideError } from "@ringtide/common";
import type { MeasurementSource, Show } from "../ast.ts";
import type { Context } from "../context.ts";
import { type PolicyName, policiesOf, policyName } from "../names/databases.ts";
import { type Asked, byMeasurement, type SummaryRow, summaryRows } from "../names/summary.ts";

/** The measurements that a SHOW statement covers. */
export class Scope {
  /** True if the replicas send only rows of these measurements, so that they can apply a limit. */
  readonly isExact: boolean;
  readonly #context: Context;
  readonly #databases: readonly string[];
  readonly #sources: readonly MeasurementSource[];
  readonly #named: ReadonlySet<string>;

  constructor(context: Context, databases: readonly string[], sources: readonly MeasurementSource[]) {
    this.#context = context;
    this.#databases = databases;
    this.#sources = sources;
    this.#named = new Set(sources.map(({ name }) => name).filter((name) => typeof name === "string"));
    this.isExact = sources.every(({ name }) => typeof name === "string");
  }

  /** Covers all policies of the database, as InfluxDB's index does. */
  static async of(show: Show, context: Context): Promise<Scope> {
    const paths = (await policiesOf(context.query, databaseOf(show, context))).map(({ path }) => path);
    return new Scope(context, paths, show.sources);
  }

  get isOneMeasurement(): boolean {
    return this.isExact && this.#named.size === 1;
  }

  /** Yields the rows of a summary, in chunks. */
  async *rows(asked: Omit<Asked, "databases" | "measurements">): AsyncGenerator<readonly SummaryRow[]> {
    const measurements = this.isExact && this.#named.size > 0 ? Array.from(this.#named) : undefined;
    for await (const rows of summaryRows(this.#context.query, { ...asked, databases: this.#databases, measurements })) {
      const names = this.isExact ? undefined : await this.#chosen(new Set(rows.map(({ parts }) => parts[0] as string)));
      yield names === undefined ? rows : rows.filter(({ parts }) => names.has(parts[0] as string));
    }
  }

  /** Like `rows`, grouped by measurement. */
  measurements(asked: Omit<Asked, "databases" | "measurements">): ReturnType<typeof byMeasurement> {
    return byMeasurement(this.rows(asked));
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
