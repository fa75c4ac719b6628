import { Pacer } from "@ringtide/common";
import { earlier, later, type QueryResult, type ResultSources, type SourcedColumn } from "@ringtide/query";
import { callOf, roughTicks, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type ColumnBatch, columnAt, isPresent, MIN_TIME, timeAt, valueAt } from "@ringtide/tsfile";
import { rowsWithin } from "../into/blocks.ts";
import { rowsBySet } from "../into/set-blocks.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Definition } from "./definition.ts";
import { callsIn, type Dependence, selecting } from "./dependences.ts";
import { type RunRows, timeIs } from "./row-grid.ts";
import { expiredBefore, SourceExpiry, shortestTtl } from "./source-ttl.ts";

/** Runs a query with the run's session and settings, and passes its result to `read`. */
export type Ask = (select: SelectStatement, read: (result: QueryResult) => Promise<void>) => Promise<void>;

interface LookBackParts {
  readonly options: SessionServiceOptions;
  readonly definition: Definition;
  readonly ask: Ask;
  readonly rows: RunRows;
  /** No earlier run has written the rows from this time on. */
  readonly newFrom: bigint;
  /** How many ticks before the rows the search may read. Undefined means unlimited. */
  readonly limit: bigint | undefined;
}

/** Where a query must start reading for its rows to be correct from a given time on. */
export interface Beginning {
  readonly from: bigint;
  /** For each scope of `SourceExpiry`, the time before which rows may depend on expired points. */
  readonly rightFrom: ReadonlyMap<string, bigint>;
}

/** What a scan has found for one column (and one device or tag set, with ALIGN BY). */
interface Seen {
  readonly series: string;
  readonly scope: string;
  readonly edge: bigint | undefined;
  /** How many values that are known to be correct it has, up to the number that is needed. */
  count: number;
  /** The time of the last of these, once there are enough. */
  first: bigint | undefined;
  /** True if the run's rows need its earlier value. */
  isNeeded: boolean;
  /** True if it has a value in a partly expired window. */
  isPartial: boolean;
}

const GROWTH = 8n;
/** The limit on queries per search, since nested functions multiply them. */
const MAX_QUERIES = 100;
/** The run reads shortly after the search, when slightly more has expired. */
export const EXPIRY_MARGIN_MS = 250;
/** Functions that can return a value where their first series is null. */
const TAKING_NULL: ReadonlySet<string> = new Set(["case", "concat", "or", "and", "is null"]);

/**
 * Finds how far before its rows a run must read, for functions such as `difference` and for FILL(previous). It queries
 * their inputs over a growing range, until each has a value before the rows or has no earlier points. That usually
 * takes one query, which reads one more window or interval than the run writes.
 */
export class LookBack {
  /** The earliest time queried so far. */
  earliest: bigint;
  /** True if the search gave up on a value beyond its limits. */
  hasGivenUp = false;
  readonly #parts: LookBackParts;
  readonly #expiry: SourceExpiry;
  #queries = 0;

  constructor(parts: LookBackParts) {
    this.#parts = parts;
    this.#expiry = new SourceExpiry(parts.definition, parts.options);
    this.earliest = parts.rows.start;
  }

  find(): Promise<Beginning> {
    const { definition, rows, options } = this.#parts;
    const { dependences, reads } = definition;
    if (dependences[0]?.fill?.isBuiltIn !== true) return this.#beginning(dependences, rows.start);
    // The built-in search is cheaper, but it would also use the value of a partly expired window.
    const edge = expiredBefore(shortestTtl(reads, options.cluster)?.ttlMs, options);
    const isNearExpiry = edge !== undefined && edge > rows.start - GROWTH * (rows.readEnd - rows.start);
    return this.#beginning(isNearExpiry ? dependences : [], rows.start);
  }

  async #beginning([dependence, ...inner]: readonly Dependence[], start: bigint): Promise<Beginning> {
    if (dependence === undefined) return { from: start, rightFrom: new Map() };
    const { definition, rows, limit, options } = this.#parts;
    const { grid, statement } = definition;
    const reach = dependence.fill?.reach;
    const floor = later(
      limit === undefined ? MIN_TIME : rows.start - limit,
      reach === undefined ? MIN_TIME : start - reach,
    );
    const isWindowed = statement.body.select.groupBy !== undefined;
    let wanted = start - (isWindowed ? 1n : roughTicks(statement.every, options.precision));
    for (;;) {
      const from = grid.floor(earlier(later(wanted, floor), start));
      this.earliest = earlier(this.earliest, from);
      const beginning = await this.#beginning(inner, from);
      const seen = await this.#scan(dependence, beginning, from, start);
      const lacking = seen.filter(({ isNeeded, first = start }) => isNeeded && first >= start);
      const isInReach = reach === undefined || from > start - reach;
      const findable = lacking.filter(({ isPartial }) => isInReach && !isPartial);
      const before = findable.length === 0 ? undefined : await this.#lastTimeBefore(dependence.select, findable, from);
      const isAtLimit = from <= floor || this.#queries >= MAX_QUERIES;
      this.hasGivenUp ||= before !== undefined && isAtLimit && (reach === undefined || before >= start - reach);
      if (before === undefined || isAtLimit)
        return { from: beginning.from, rightFrom: this.#rightFrom(dependence, beginning, lacking) };
      // Grow the range geometrically: a condition may reject the point that was found, and many before it.
      wanted = earlier(before, start - GROWTH * (start - from));
    }
  }

  /** Adds the scopes whose earlier value may have expired. Their first rows must not overwrite correct results. */
  #rightFrom({ fill }: Dependence, { rightFrom }: Beginning, lacking: readonly Seen[]): ReadonlyMap<string, bigint> {
    const { newFrom, rows } = this.#parts;
    const result = new Map(rightFrom);
    for (const { scope, edge, first, isPartial } of lacking) {
      // FILL writes nothing where it finds no value.
      if (edge === undefined || (fill !== undefined && !isPartial)) continue;
      const after = first === undefined ? rows.end : first + 1n;
      // The series may simply be new, so its first rows are still written once.
      const from = isPartial && fill === undefined ? after : earlier(after, newFrom);
      result.set(scope, later(from, result.get(scope) ?? from));
    }
    return result;
  }

  /** Reads the columns of a dependence. Their values are correct from `from` on, and needed from `start` on. */
  async #scan(
    { select, values, fill }: Dependence,
    beginning: Beginning,
    from: bigint,
    start: bigint,
  ): Promise<readonly Seen[]> {
    const { definition, rows } = this.#parts;
    const isWindowed = select.groupBy !== undefined;
    // Windows that start after the run's rows are incomplete, and are ignored.
    const end = isWindowed ? rows.end : rows.readEnd;
    const seen = new Map<string | undefined, readonly Seen[]>();
    const query = definition.grid.selectOver(select, { start: beginning.from, end: rows.readEnd }, true);
    await this.#read(query, (batch, device, sources) => {
      const columns = seen.get(device) ?? sources.columns.map((column) => this.#unseen(device, column, sources));
      seen.set(device, columns);
      const needing = rowsWithin(batch, { start, end });
      const parts = new Map<string, readonly [ColumnBatch, ColumnBatch]>();
      for (const [at, column] of columns.entries()) {
        const { scope, edge = from } = column;
        const right = later(later(from, edge), beginning.rightFrom.get(scope) ?? from);
        const [whole, partial] = parts.get(scope) ?? [
          rowsWithin(batch, { start: right, end }),
          rowsWithin(batch, { start: from, end: isWindowed ? edge : from }),
        ];
        parts.set(scope, [whole, partial]);
        const place = at + Number(select.alignByDevice);
        countValues(column, whole, place, values);
        column.isPartial ||= firstValueTime(partial, place) !== undefined;
        column.isNeeded ||= fill === undefined ? firstValueTime(needing, place) !== undefined : needing.rows > 0;
      }
    });
    return [...seen.values()].flat();
  }

  #unseen(device: string | undefined, column: SourcedColumn, sources: ResultSources): Seen {
    const scope = this.#expiry.scopeOf(device, column);
    const edge = this.#expiry.edgeOf(scope, sources, EXPIRY_MARGIN_MS);
    return {
      series: pathOf(device, column),
      scope,
      edge,
      count: 0,
      first: undefined,
      isNeeded: false,
      isPartial: false,
    };
  }

  /** Returns how far back to read to include each column's last point before `time`. Uses only statistics. */
  async #lastTimeBefore(select: SelectStatement, columns: readonly Seen[], time: bigint): Promise<bigint | undefined> {
    const expressions = select.items.map(({ expression }) => expression);
    const measured = expressions.flatMap(seriesIn).filter(({ isTag }) => isTag !== true);
    const paths = new Map(measured.map((path) => [path.text, path]));
    const { having: _, ...rest } = select;
    const lastTimes = selecting(
      { ...rest, where: timeIs("<", time), groupBy: undefined, groupByLevels: undefined },
      Array.from(paths.values(), (path) => callOf("max_time", [{ kind: "series", path }])),
    );
    const lasts = new Map<string, bigint>();
    await this.#read(lastTimes, (batch, device, sources) => {
      for (const [at, column] of sources.columns.entries()) {
        const last = valueAt(columnAt(batch, at + Number(select.alignByDevice)), 0);
        if (typeof last === "bigint") lasts.set(pathOf(device, column), last);
      }
    });
    if (lasts.size === 0) return undefined;
    const needsFirstSeries =
      select.groupByLevels === undefined &&
      !expressions.flatMap(callsIn).some((call) => TAKING_NULL.has(call.function));
    if (!needsFirstSeries) return lasts.values().reduce(later);
    const times = columns.flatMap(({ series }) => lasts.get(series) ?? []);
    return times.length === 0 ? undefined : times.reduce(earlier);
  }

  async #read(
    select: SelectStatement,
    see: (batch: ColumnBatch, device: string | undefined, sources: ResultSources) => void,
  ): Promise<void> {
    this.#queries++;
    await this.#parts.ask(select, async (result) => {
      const sources = result.sources?.();
      const pacer = new Pacer(this.#parts.options.clock);
      for await (const batch of result.batches) {
        if (batch.rows === 0 || sources === undefined) continue;
        for (const [device, rows] of rowsBySource(batch, select)) {
          see(rows, device, sources);
          if (pacer.isDue) await pacer.pace();
        }
      }
    });
  }
}

function rowsBySource(
  batch: ColumnBatch,
  select: SelectStatement,
): Iterable<readonly [string | undefined, ColumnBatch]> {
  if (select.alignByTags !== undefined) return rowsBySet(batch);
  return [[select.alignByDevice ? String(valueAt(columnAt(batch, 0), 0)) : undefined, batch]];
}

function pathOf(device: string | undefined, { series }: SourcedColumn): string {
  return device === undefined ? series : `${device}.${series}`;
}

function countValues(seen: Seen, batch: ColumnBatch, place: number, needed: number): void {
  const column = columnAt(batch, place);
  for (let row = 0; row < batch.rows && seen.count < needed; row++)
    if (isPresent(column, row) && ++seen.count === needed) seen.first = batch.times && timeAt(batch.times, row);
}

function firstValueTime(batch: ColumnBatch, place: number): bigint | undefined {
  const column = columnAt(batch, place);
  for (let row = 0; row < batch.rows; row++) if (isPresent(column, row)) return batch.times && timeAt(batch.times, row);
  return undefined;
}
