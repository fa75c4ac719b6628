import type { ContinuousDefinition, ContinuousProgress } from "@ringtide/cluster";
import { asRingtideError, assert, PathPattern, type Precision, type RingtideError } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import type { Duration } from "@ringtide/sql";
import {
  type CreateContinuousQueryStatement,
  needsQuotedNames,
  type ParseOptions,
  parseStored,
  resultWindowsOf,
  roughTicks,
} from "@ringtide/sql";
import type { Dialect } from "../dialects/dialect.ts";
import { DIALECTS } from "../dialects/index.ts";
import type { Pattern } from "../into/paths.ts";
import { pathsOf, type QueryPaths } from "../into/paths.ts";
import { upgradedDefinition } from "../stored-texts.ts";
import type { TranslatedQuery, Translator } from "../translator.ts";
import { type Dependence, dependencesOf } from "./dependences.ts";
import { inexactnessOf } from "./inexactness.ts";
import { OWN_WINDOWS, type Reach, reachOf } from "./reach.ts";
import { ResampleSchedule } from "./resample-schedule.ts";
import { ClockGrid, type RowGrid, rowGridOf } from "./row-grid.ts";
import { type RunRange, Schedule } from "./schedule.ts";
import { type Division, divisionOf } from "./units.ts";

export type Definition = SqlDefinition | TranslatedDefinition;

export interface SqlDefinition extends BaseDefinition {
  readonly statement: CreateContinuousQueryStatement;
  readonly translated?: undefined;
  readonly schedule: Schedule;
  readonly division: Division;
}

/** A query in InfluxQL. */
export interface TranslatedDefinition extends BaseDefinition {
  readonly statement?: undefined;
  readonly translated: TranslatedQuery;
  readonly schedule: ResampleSchedule;
  /** Its keys depend on the tags that exist. See `divisionOfTranslated`. */
  readonly division?: undefined;
}

interface BaseDefinition extends QueryPaths {
  readonly timing: Pick<CreateContinuousQueryStatement, "every" | "startBefore" | "endBefore" | "discards" | "clock">;
  readonly groupBy: { readonly interval: Duration; readonly step: Duration } | undefined;
  readonly grid: RowGrid;
  readonly dialect: Dialect;
  /** The earlier values that its rows depend on. */
  readonly dependences: readonly Dependence[];
  readonly reach: Reach;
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

  isParsed(order: ContinuousDefinition): boolean {
    return this.#known.has(order);
  }

  needsQuotedNames(sql: string, zone: string, { syntax }: Dialect): boolean {
    return needsQuotedNames(sql, { ...this.#options, zone, syntax });
  }

  #translate({ sql, created }: ContinuousDefinition): TranslatedDefinition {
    assert(this.#translator !== undefined, "the node has a translator for InfluxQL");
    const translated = this.#translator(sql);
    const { windows, every, span, targets } = translated;
    const options = { precision: this.#options.precision, zone: windows.zone };
    const duration = (ticks: bigint): Duration => ({ months: 0, ticks });
    const ownReads = translated.sources().flatMap(seriesBelow);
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
      get reads() {
        const ofSites = translated.siteSources();
        return ofSites.length === 0 ? ownReads : [...translated.sources(), ...ofSites].flatMap(seriesBelow);
      },
      writes: targets.flatMap(seriesBelow),
      dependences: [],
      reach: { ...OWN_WINDOWS, repeatsRuns: translated.dependsOnRun },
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
    const dependences = dependencesOf(statement, dialect);
    return {
      statement: { ...statement, body },
      dialect,
      schedule,
      ...pathsOf(statement.body, dialect),
      timing: statement,
      groupBy: resultWindowsOf(statement.body.select),
      grid: rowGridOf(statement, schedule, options),
      dependences,
      reach: reachOf(statement.body.select, dependences),
      division: divisionOf(statement.body, dialect.rules),
      inexactness: inexactnessOf(statement, schedule, options.precision),
    };
  }
}

function seriesBelow(path: string): readonly Pattern[] {
  const { nodes } = new PathPattern(path);
  return [
    [...nodes, "*"],
    [...nodes, "**", "*"],
  ];
}

/** Returns the range in which the windows of a run end. A run of InfluxQL may include a window that has not ended. */
export function rangeOfRun({ translated, schedule }: Definition, border: bigint): RunRange {
  return translated === undefined ? schedule.rangeOf(border) : schedule.windowsOf(schedule.upTo(border));
}

/** Returns the time from which the windows of a run are not complete in an earlier one. */
export function firstNewTime({ schedule, translated }: Definition, border: bigint): bigint {
  return translated === undefined ? schedule.rangeOf(border - 1n).end : schedule.incompleteFrom(border);
}

/** Returns the range of the windows that the runs in [from, to) add. */
export function rangeOfRuns(definition: Definition, from: bigint, to: bigint): RunRange {
  const start = from <= definition.schedule.first ? rangeOfRun(definition, from).start : firstNewTime(definition, from);
  return { start, end: rangeOfRun(definition, to - 1n).end };
}

/** Returns the range of all runs before `next`. It is empty before the first run. */
export function writtenRangeOf(definition: Definition, next: bigint = definition.schedule.first): RunRange {
  const { first } = definition.schedule;
  const { start } = rangeOfRun(definition, first);
  return { start, end: next > first ? rangeOfRun(definition, next - 1n).end : start };
}

/** Returns the distance between two windows, or without windows between two runs. */
export function windowTicksOf({ groupBy, timing }: Definition, precision: Precision): bigint {
  return roughTicks(groupBy?.step ?? timing.every, precision);
}

/** Returns the first run that has not written its results. It precedes `next` while missed runs are made up. */
export function firstUndoneRun({ schedule }: Definition, { next, missed }: ContinuousProgress): bigint {
  const scheduled = BigInt(next ?? schedule.first);
  if (missed === undefined) return scheduled;
  return earlier(scheduled, later(schedule.firstReading(BigInt(missed.from)), schedule.first));
}

/** Returns the time that `Upstream.writtenBefore` must reach before a run can start. */
export function neededBefore({ translated, schedule, grid }: Definition, border: bigint): bigint {
  return translated === undefined ? grid.rowsOf(schedule.rangeOf(border)).readEnd : border + 1n;
}
