import type { ContinuousDefinition } from "@ringtide/cluster";
import { asRingtideError, assert, type RingtideError, splitPath } from "@ringtide/common";
import type { Duration } from "@ringtide/sql";
import {
  type CreateContinuousQueryStatement,
  needsQuotedNames,
  type ParseOptions,
  parseStored,
  resultWindowsOf,
} from "@ringtide/sql";
import type { Dialect } from "../dialects/dialect.ts";
import { DIALECTS } from "../dialects/index.ts";
import type { Pattern } from "../into/paths.ts";
import { pathsOf, type QueryPaths } from "../into/paths.ts";
import { upgradedDefinition } from "../stored-texts.ts";
import type { TranslatedQuery, Translator } from "../translator.ts";
import { type Dependence, dependencesOf } from "./dependences.ts";
import { inexactnessOf } from "./inexactness.ts";
import { ResampleSchedule } from "./resample-schedule.ts";
import { ClockGrid, type RowGrid, rowGridOf } from "./row-grid.ts";
import { Schedule } from "./schedule.ts";

export type Definition = SqlDefinition | TranslatedDefinition;

export interface SqlDefinition extends BaseDefinition {
  readonly statement: CreateContinuousQueryStatement;
  readonly translated?: undefined;
  readonly schedule: Schedule;
}

/** A query in InfluxQL. */
export interface TranslatedDefinition extends BaseDefinition {
  readonly statement?: undefined;
  readonly translated: TranslatedQuery;
  readonly schedule: ResampleSchedule;
}

interface BaseDefinition extends QueryPaths {
  readonly timing: Pick<CreateContinuousQueryStatement, "every" | "startBefore" | "endBefore" | "discards" | "clock">;
  readonly groupBy: { readonly interval: Duration; readonly step: Duration } | undefined;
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
  readonly #known = new WeakMap<ContinuousDefinition, Definition | RingtideError>();
  readonly #translator: Translator | undefined;

  constructor(options: Pick<ParseOptions, "precision" | "quotesKeywords">, translator: Translator | undefined) {
    this.#translator = translator;
    this.#options = options;
  }

  /** Returns an error if this node cannot parse the query, for example because it lacks the time zone. */
  of(order: ContinuousDefinition): Definition | RingtideError {
    let definition = this.#known.get(order);
    if (definition === undefined) {
      try {
        definition =
          order.database === undefined
            ? this.#read(upgradedDefinition(order, false, this.#options.precision))
            : this.#translate(order);
      } catch (error) {
        definition = asRingtideError(error);
      }
      this.#known.set(order, definition);
    }
    return definition;
  }

  needsQuotedNames(sql: string, zone: string, { syntax }: Dialect): boolean {
    return needsQuotedNames(sql, { ...this.#options, zone, syntax });
  }

  #translate({ sql, created }: ContinuousDefinition): TranslatedDefinition {
    assert(this.#translator !== undefined, "the node has a translator for InfluxQL");
    const translated = this.#translator(sql);
    const { windows, every, span, sources, targets } = translated;
    const options = { precision: this.#options.precision, zone: windows.zone };
    const duration = (ticks: bigint): Duration => ({ months: 0, ticks });
    return {
      translated,
      timing: {
        every: duration(every),
        startBefore: duration(span),
        endBefore: duration(0n),
        discards: false,
        clock: windows,
      },
      groupBy: { interval: windows.interval, step: windows.interval },
      schedule: new ResampleSchedule(translated, BigInt(created), options.precision),
      grid: new ClockGrid(windows, options),
      dialect: DIALECTS.ringtide,
      reads: sources.flatMap(seriesBelow),
      writes: targets.flatMap(seriesBelow),
      dependences: [],
      inexactness: undefined,
    };
  }

  #read({ sql, zone, created, ...order }: ContinuousDefinition): SqlDefinition {
    const dialect = Object.values(DIALECTS).find(({ name }) => name === order.dialect);
    assert(dialect !== undefined, `${order.dialect} is a dialect`);
    const syntax = { ...dialect.syntax, resolvesQuotedNames: order.resolvesQuotedNames === true };
    const options = { ...this.#options, zone, syntax };
    const statement = parseStored(sql, options, order.hasWholeNames === true);
    assert(statement.kind === "createContinuousQuery", "the text of a continuous query is a CREATE statement");
    const body = { ...statement.body, ignoresQuotes: order.ignoresQuotes === true };
    const schedule = new Schedule(statement, BigInt(created), options);
    return {
      statement: { ...statement, body },
      dialect,
      schedule,
      ...pathsOf(statement.body, dialect),
      timing: statement,
      groupBy: resultWindowsOf(statement.body.select),
      grid: rowGridOf(statement, schedule, options),
      dependences: dependencesOf(statement, dialect),
      inexactness: inexactnessOf(statement, schedule, options.precision),
    };
  }
}

function seriesBelow(path: string): readonly Pattern[] {
  const nodes = splitPath(path);
  return [
    [...nodes, "*"],
    [...nodes, "**", "*"],
  ];
}

/** Returns the time that `Upstream.writtenBefore` must reach before a run can start. */
export function neededBefore({ translated, schedule, grid }: Definition, border: bigint): bigint {
  return translated === undefined ? grid.rowsOf(schedule.rangeOf(border)).readEnd : border + 1n;
}
