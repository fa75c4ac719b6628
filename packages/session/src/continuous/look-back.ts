import { Pacer } from "@ringtide/common";
import { earlier, later, type ResultSources, type SourcedColumn } from "@ringtide/query";
import {
  callOf,
  levelsOf,
  resultWindowsOf,
  roughTicks,
  rowKeysOf,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import { type ColumnBatch, columnAt, isPresent, MIN_TIME, timeAt, valueAt } from "@ringtide/tsfile";
import { rowsWithin } from "../into/blocks.ts";
import { isFleet, runsByDevice } from "../into/fleet-query.ts";
import { partitionOptions, partitionsOf, rowsOfPartition } from "../into/partitions.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { WorkingQuery } from "../queries.ts";
import type { SqlDefinition } from "./definition.ts";
import { callsIn, type Dependence, selecting, TAKING_NULL } from "./dependences.ts";
import type { ColumnHorizons } from "./horizons.ts";
import { type RunRows, timeIs } from "./row-grid.ts";

/** Admits a query in the run's session. `read` gets it with the run's settings, and starts it. */
export type Ask = <T>(
  select: SelectStatement,
  read: (query: WorkingQuery, select: SelectStatement) => Promise<T>,
) => Promise<T>;

interface LookBackParts {
  readonly options: SessionServiceOptions;
  readonly definition: SqlDefinition;
  readonly ask: Ask;
  readonly rows: RunRows;
  readonly horizons: ColumnHorizons;
  /** How many ticks before the rows the search may read. Undefined means unlimited. */
  readonly limit: bigint | undefined;
}

/** Where a query must start reading for its rows to be correct from a given time on. */
export interface Beginning {
  readonly from: bigint;
  /** For each scope of `ColumnHorizons`, the time before which rows may depend on removed points. */
  readonly rightFrom: ReadonlyMap<string, bigint>;
}

/** What a scan has found for one column (and one device or tag set, with ALIGN BY). */
interface Seen {
  /** The path, or with ALIGN BY the measurement. */
  readonly series: string;
  readonly scope: string;
  readonly edge: bigint | undefined;
  /** How many values that are known to be correct it has, up to the number that is needed. */
  count: number;
  /** The time of the last of these, once there are enough. */
  first: bigint | undefined;
  /** True if the run's rows need its earlier value. */
  isNeeded: boolean;
  /** True if it has a value in a window that starts before its horizon. */
  isPartial: boolean;
}

/** The columns that need an earlier value which a scan has not found. */
interface Lacking {
  /** The `Seen.series` that may have such a value, by device or tag set. */
  readonly findable: Map<string | undefined, readonly string[]>;
  readonly rightFrom: Map<string, bigint>;
}

const GROWTH = 8n;
/** The limit on queries per search, since nested functions multiply them. */
const MAX_QUERIES = 100;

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
  #queries = 0;
  /** True if the series are too many to align them by time. The first query decides it. */
  #isFleet: boolean | undefined;

  constructor(parts: LookBackParts) {
    this.#parts = parts;
    this.earliest = parts.rows.start;
  }

  find(): Promise<Beginning> {
    const { definition, rows, horizons } = this.#parts;
    const { dependences } = definition;
    // The built-in search is cheaper, but it does not tell whether the value that it needs may have been removed.
    const isBuiltIn = dependences[0]?.fill?.isBuiltIn === true && horizons.horizons.highest === undefined;
    return this.#beginning(isBuiltIn ? [] : dependences, rows.start);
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
    const isWindowed = resultWindowsOf(statement.body.select) !== undefined;
    const { durationTicks = 0n } = dependence;
    this.hasGivenUp ||= durationTicks > 0n && limit !== undefined && start - durationTicks < floor;
    let wanted = start - later(durationTicks, isWindowed ? 1n : roughTicks(statement.every, options.precision));
    for (;;) {
      const from = grid.floor(earlier(later(wanted, floor), start));
      this.earliest = earlier(this.earliest, from);
      const beginning = await this.#beginning(inner, from);
      const { findable, rightFrom } = await this.#scan(dependence, beginning, from, start);
      const isInReach = reach === undefined || from > start - reach;
      const before =
        isInReach && findable.size > 0 ? await this.#lastTimeBefore(dependence.select, findable, from) : undefined;
      const isAtLimit = from <= floor || this.#queries >= MAX_QUERIES;
      this.hasGivenUp ||= before !== undefined && isAtLimit && (reach === undefined || before >= start - reach);
      if (before === undefined || isAtLimit) return { from: beginning.from, rightFrom };
      // Grow the range geometrically: a condition may reject the point that was found, and many before it.
      wanted = earlier(before, start - GROWTH * (start - from));
    }
  }

  /** Adds the scopes whose earlier value may have been removed. Their first rows must not replace correct results. */
  #addRemoved(result: Map<string, bigint>, fill: Dependence["fill"], lacking: readonly Seen[]): void {
    const { rows } = this.#parts;
    for (const { scope, edge, first } of lacking) {
      if (edge === undefined) continue;
      const after = first === undefined ? rows.end : first + 1n;
      const from = fill?.reach === undefined ? after : earlier(after, edge + fill.reach);
      result.set(scope, later(from, result.get(scope) ?? from));
    }
  }

  /** The same goes for a moving average that reaches back before a horizon. */
  #addRemovedMeans(result: Map<string, bigint>, durationTicks: bigint, columns: readonly Seen[]): void {
    for (const { scope, edge } of columns) {
      if (edge === undefined) continue;
      const from = edge + durationTicks;
      result.set(scope, later(from, result.get(scope) ?? from));
    }
  }

  /** Reads the columns of a dependence. Their values are correct from `from` on, and needed from `start` on. */
  async #scan(
    { select, values, fill, countsRows, durationTicks = 0n }: Dependence,
    beginning: Beginning,
    from: bigint,
    start: bigint,
  ): Promise<Lacking> {
    const { definition, rows } = this.#parts;
    const isWindowed = resultWindowsOf(select) !== undefined;
    // Windows that start after the run's rows are incomplete, and are ignored.
    const end = isWindowed ? rows.end : rows.readEnd;
    const result: Lacking = { findable: new Map(), rightFrom: new Map(beginning.rightFrom) };
    const open = new Map<string | undefined, readonly Seen[]>();
    const finishOpen = (): void => {
      for (const [device, columns] of open) {
        const lacking = columns.filter(({ isNeeded, first = start }) => isNeeded && first >= start);
        this.#addRemoved(result.rightFrom, fill, lacking);
        if (durationTicks > 0n) this.#addRemovedMeans(result.rightFrom, durationTicks, columns);
        const findable = lacking.filter(({ isPartial }) => !isPartial).map(({ series }) => series);
        if (findable.length > 0) result.findable.set(device, findable);
      }
      open.clear();
    };
    const query = definition.grid.selectOver(select, { start: beginning.from, end: rows.readEnd }, true);
    await this.#read(query, (batch, device, sources) => {
      // Except with GROUP BY TAGS, the rows of a partition are adjacent, so only the current one needs entries.
      if (!open.has(device) && select.groupByTags === undefined) finishOpen();
      const columns = open.get(device) ?? sources.columns.map((column) => this.#unseen(device, column));
      open.set(device, columns);
      const needing = rowsWithin(batch, { start, end });
      const parts = new Map<string, readonly [ColumnBatch, ColumnBatch]>();
      for (const [place, column] of columns.entries()) {
        const { scope, edge = from } = column;
        const right = later(later(from, edge), beginning.rightFrom.get(scope) ?? from);
        const [whole, partial] = parts.get(scope) ?? [
          rowsWithin(batch, { start: right, end }),
          rowsWithin(batch, { start: from, end: isWindowed ? edge : from }),
        ];
        parts.set(scope, [whole, partial]);
        countValues(column, whole, place, values);
        column.isPartial ||= firstValueTime(partial, place) !== undefined;
        column.isNeeded ||=
          fill === undefined && countsRows !== true ? firstValueTime(needing, place) !== undefined : needing.rows > 0;
      }
    });
    finishOpen();
    return result;
  }

  #unseen(device: string | undefined, column: SourcedColumn): Seen {
    const { horizons } = this.#parts;
    const scope = horizons.scopeOf(device, column);
    const edge = horizons.edgeOf(scope);
    return {
      series: column.series,
      scope,
      edge,
      count: 0,
      first: undefined,
      isNeeded: false,
      isPartial: false,
    };
  }

  /** Returns how far back to read to include each column's last point before `time`. Uses only statistics. */
  async #lastTimeBefore(
    outer: SelectStatement,
    findable: Lacking["findable"],
    time: bigint,
  ): Promise<bigint | undefined> {
    const select = levelsOf(outer).at(-1) as SelectStatement;
    const expressions = select.items.map(({ expression }) => expression);
    const measured = expressions.flatMap(seriesIn).filter(({ isTag }) => isTag !== true);
    const distinct = new Map(measured.map((path) => [path.text, path]));
    const { having, groupByClock, groupByRows, orderBy, withoutNull, ...rest } = select;
    const lastTimes = selecting(
      { ...rest, where: timeIs("<", time), groupBy: undefined, groupByLevels: undefined, fill: [] },
      Array.from(distinct.values(), (path) => callOf("max_time", [{ kind: "series", path }])),
    );
    const needsFirstSeries =
      select === outer &&
      select.groupByLevels === undefined &&
      !expressions.flatMap(callsIn).some((call) => TAKING_NULL.has(call.function));
    const sharesKeys = select !== outer && rowKeysOf(select).join() === rowKeysOf(outer).join();
    let found: bigint | undefined;
    await this.#read(lastTimes, (batch, device, sources) => {
      if (sharesKeys && device !== undefined && !findable.has(device)) return;
      const names = new Set(findable.get(device));
      for (const [at, { series }] of sources.columns.entries()) {
        const last = valueAt(columnAt(batch, at), 0);
        if (typeof last !== "bigint") continue;
        if (!needsFirstSeries) found = later(found ?? last, last);
        else if (names.has(series)) found = earlier(found ?? last, last);
      }
    });
    return found;
  }

  /** Passes the rows of each device or tag set to `see`, without the Device column. */
  async #read(
    given: SelectStatement,
    see: (batch: ColumnBatch, device: string | undefined, sources: ResultSources) => void,
  ): Promise<void> {
    this.#queries++;
    await this.#parts.ask(given, async (query, asked) => {
      this.#isFleet ??= await this.#findsFleet(query, asked);
      const select = this.#isFleet ? { ...asked, alignByDevice: true } : asked;
      const result = await query.open(select, partitionOptions(select));
      const sources = result.sources?.();
      const pacer = new Pacer(this.#parts.options.clock);
      for await (const partitions of partitionsOf(result, select))
        for (const partition of partitions) {
          if (sources !== undefined) see(rowsOfPartition(partition), partition.key, sources);
          if (pacer.isDue) await pacer.pace();
        }
    });
  }

  async #findsFleet(query: WorkingQuery, select: SelectStatement): Promise<boolean> {
    const { definition } = this.#parts;
    if (select.alignByDevice) return false;
    return runsByDevice(definition.statement.body.select, definition.dialect.rules) && (await isFleet(query, select));
  }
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
