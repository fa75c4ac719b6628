import type { ContinuousOrder } from "@ringtide/cluster";
import { asRingtideError, assert, RingtideError } from "@ringtide/common";
import { type CreateContinuousQueryStatement, type ParseOptions, parse } from "@ringtide/sql";
import type { Dialect } from "../dialects/dialect.ts";
import { DIALECTS } from "../dialects/index.ts";
import { pathsOf, type QueryPaths } from "../into/paths.ts";
import { type Dependence, dependencesOf } from "./dependences.ts";
import { inexactnessOf } from "./inexactness.ts";
import { type RowGrid, rowGridOf } from "./row-grid.ts";
import { Schedule } from "./schedule.ts";

export interface Definition extends QueryPaths {
  readonly statement: CreateContinuousQueryStatement;
  readonly schedule: Schedule;
  readonly grid: RowGrid;
  readonly dialect: Dialect;
  /** The earlier values that its rows depend on. */
  readonly dependences: readonly Dependence[];
  /** Why its runs cannot reproduce its SELECT over the whole period, with advice. Undefined if they can. */
  readonly inexactness: string | undefined;
}

/** Parses each query once, with the dialect and time zone of its creator's session. */
export class Definitions {
  readonly #options: Pick<ParseOptions, "precision" | "quotesKeywords">;
  readonly #known = new WeakMap<ContinuousOrder, Definition | RingtideError>();

  constructor(options: Pick<ParseOptions, "precision" | "quotesKeywords">) {
    this.#options = options;
  }

  /** Returns an error if this node cannot parse the query, for example because it lacks the time zone. */
  of(order: ContinuousOrder): Definition | RingtideError {
    let definition = this.#known.get(order);
    if (definition === undefined) {
      try {
        definition = this.#read(order);
      } catch (error) {
        definition = asRingtideError(error);
      }
      this.#known.set(order, definition);
    }
    return definition;
  }

  /** True if a valid query has syntax that needs the feature `localTime`. Constants leave no trace of it in the tree. */
  needsLocalTime({ sql, zone }: ContinuousOrder, { syntax }: Dialect): boolean {
    try {
      parse(sql, { ...this.#options, zone, syntax: { ...syntax, hasLocalTime: false } });
      return false;
    } catch (error) {
      if (error instanceof RingtideError) return true;
      throw error;
    }
  }

  #read({ sql, zone, created, ...order }: ContinuousOrder): Definition {
    const dialect = Object.values(DIALECTS).find(({ name }) => name === order.dialect);
    assert(dialect !== undefined, `${order.dialect} is a dialect`);
    const options = { ...this.#options, zone, syntax: dialect.syntax };
    const statement = parse(sql, order.hasWholeNames === true ? options : { ...options, reading: "short" });
    assert(statement.kind === "createContinuousQuery", "the text of a continuous query is a CREATE statement");
    const schedule = new Schedule(statement, BigInt(created), options);
    return {
      ...{ statement, dialect, schedule, ...pathsOf(statement.body, dialect) },
      grid: rowGridOf(statement, schedule, options),
      dependences: dependencesOf(statement, dialect),
      inexactness: inexactnessOf(statement, schedule, options.precision),
    };
  }
}
