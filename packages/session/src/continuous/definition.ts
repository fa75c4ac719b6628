import type { ContinuousOrder } from "@ringtide/cluster";
import { asRingtideError, assert, type RingtideError } from "@ringtide/common";
import { type CreateContinuousQueryStatement, type ParseOptions, parse } from "@ringtide/sql";
import type { Dialect } from "../dialects/dialect.ts";
import { DIALECTS } from "../dialects/index.ts";
import { type Dependence, dependencesOf } from "./dependences.ts";
import { inexactnessOf } from "./inexactness.ts";
import { pathsOf, type QueryPaths } from "./paths.ts";
import { RowGrid } from "./row-grid.ts";
import { Schedule } from "./schedule.ts";

/** What the text of a continuous query means. */
export interface Definition extends QueryPaths {
  readonly statement: CreateContinuousQueryStatement;
  readonly schedule: Schedule;
  readonly grid: RowGrid;
  readonly dialect: Dialect;
  /** What its rows need from before their time. */
  readonly dependences: readonly Dependence[];
  /** Why no schedule can give what its SELECT gives over the whole time, and what to do. Undefined: its runs do. */
  readonly inexactness: string | undefined;
}

/** Parses each query once, as the session of its creator did. */
export class Definitions {
  readonly #options: Pick<ParseOptions, "precision" | "quotesKeywords">;
  readonly #known = new WeakMap<ContinuousOrder, Definition | RingtideError>();

  constructor(options: Pick<ParseOptions, "precision" | "quotesKeywords">) {
    this.#options = options;
  }

  /** The error when this node cannot read it: it may lack the time zone. */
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

  #read({ sql, zone, created, ...order }: ContinuousOrder): Definition {
    const dialect = Object.values(DIALECTS).find(({ name }) => name === order.dialect);
    assert(dialect !== undefined, `${order.dialect} is a dialect`);
    const options = { ...this.#options, zone, syntax: dialect.syntax };
    const statement = parse(sql, options);
    assert(statement.kind === "createContinuousQuery", "the text of a continuous query creates it");
    const schedule = new Schedule(statement, BigInt(created), options);
    return {
      ...{ statement, dialect, schedule, ...pathsOf(statement.body, dialect) },
      grid: new RowGrid(statement, schedule, options),
      dependences: dependencesOf(statement.body.select, dialect),
      inexactness: inexactnessOf(statement, schedule, options.precision),
    };
  }
}
