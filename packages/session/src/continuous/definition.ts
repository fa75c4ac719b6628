import type { ContinuousOrder } from "@ringtide/cluster";
import { asRingtideError, assert, type RingtideError } from "@ringtide/common";
import {
  type CreateContinuousQueryStatement,
  callOf,
  type Expression,
  type ParseOptions,
  parse,
  type SelectIntoStatement,
} from "@ringtide/sql";
import type { Dialect } from "../dialects/dialect.ts";
import { DIALECTS } from "../dialects/index.ts";
import { type RunRange, Schedule } from "./schedule.ts";

/** What the text of a continuous query means. */
export interface Definition {
  readonly statement: CreateContinuousQueryStatement;
  readonly schedule: Schedule;
  readonly dialect: Dialect;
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
    return { statement, dialect, schedule: new Schedule(statement, BigInt(created), options) };
  }
}

/** The SELECT INTO of one run. */
export function statementFor(body: SelectIntoStatement, range: RunRange): SelectIntoStatement {
  const { select } = body;
  const start = { kind: "ticks", value: range.start } as const;
  const end = { kind: "ticks", value: range.end } as const;
  if (select.groupBy !== undefined)
    return { ...body, select: { ...select, groupBy: { ...select.groupBy, start, end } } };
  const time: Expression = { kind: "time" };
  const conditions = [
    callOf(">=", [time, { kind: "constant", value: start }]),
    callOf("<", [time, { kind: "constant", value: end }]),
    ...(select.where === undefined ? [] : [select.where]),
  ];
  return { ...body, select: { ...select, where: callOf("and", conditions) } };
}
