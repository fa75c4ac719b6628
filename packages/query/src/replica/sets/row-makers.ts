import type { TimeRange } from "@ringtide/engine";
import type { AggregateName } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  type ColumnStatistics,
  columnAt,
  lowerBound,
  sliceBatch,
  type TimeVector,
} from "@ringtide/tsfile";
import { keepRows } from "../../columns.ts";
import { aggregateOf, type Gathered, returnPoints } from "../../functions/aggregates.ts";
import type { RunOfRows } from "../../functions/collector.ts";
import { Gatherer, KeptPoints } from "../../functions/gatherer.ts";
import type { AggregateItem } from "../../model.ts";
import { countMask } from "../../operators/filter.ts";
import type { ColumnInput, SetLayout } from "../../operators/set-layout.ts";
import { partsOfSeries, WINDOW_BYTES } from "../../operators/windows.ts";
import type { DeviceKind } from "../device-kinds.ts";
import { perKind } from "../gather-devices.ts";
import { gatherDevice } from "../gather-series.ts";
import type { ReplicaContext } from "../resolve.ts";
import { type Members, seriesOfMember } from "../selection.ts";
import { eraNumber, type HeldSets } from "./held-sets.ts";
import type { SparseWindows } from "./sparse-windows.ts";

/** Turns the data of one member at a time into rows of `HeldSets`. */
interface RowMaker {
  begin(held: HeldSets, member: number): void;
  /**
   * Takes the rows whose mask byte is 1, or all. Returns false if the member's later rows in the order of the result
   * are not needed.
   */
  add(batch: ColumnBatch, mask: Uint8Array | undefined): boolean;
  end(): void;
}

/** Copies points. The batches of a member may come in either order. */
export class PointMaker implements RowMaker {
  readonly #members: Members;
  readonly #inputsOf: (kind: DeviceKind) => readonly ColumnInput[];
  readonly #descending: boolean;
  readonly #mostRows: number;
  #held!: HeldSets;
  #member = 0;
  #added = 0;

  constructor({ fragment }: ReplicaContext, members: Members, layout: SetLayout, mostRows: number) {
    this.#members = members;
    this.#inputsOf = perKind(({ series }) => layout.inputsOf(series));
    this.#descending = fragment.descending;
    this.#mostRows = mostRows;
  }

  begin(held: HeldSets, member: number): void {
    this.#held = held;
    this.#member = member;
    this.#added = 0;
  }

  add(batch: ColumnBatch, mask: Uint8Array | undefined): boolean {
    const { base, offsets } = batch.times as TimeVector;
    const [held, member, era] = [this.#held, this.#member, eraNumber(base)];
    const inputs = this.#inputsOf(this.#members.kinds[member] as DeviceKind);
    const backward = this.#descending && (offsets[0] as number) < (offsets[batch.rows - 1] as number);
    let sources: Column[] | undefined;
    for (let i = 0, added = 0; i < batch.rows && added < this.#mostRows; i++) {
      const from = backward ? batch.rows - 1 - i : i;
      if (mask !== undefined && mask[from] === 0) continue;
      const row = held.addRow(member, era, offsets[from] as number);
      if (row < 0) {
        if (held.isBeyond(member, era, offsets[from] as number)) return false;
        continue;
      }
      sources ??= inputs.map(({ series }) => columnAt(batch, series));
      for (let at = 0; at < inputs.length; at++)
        held.store.copy(row, (inputs[at] as ColumnInput).column, sources[at] as Column, from);
      added++;
      this.#added++;
    }
    return this.#added < this.#mostRows;
  }

  end(): void {
    this.#held.account();
  }
}

/** How the devices of one kind are aggregated. */
interface KindAggregates {
  /** One for each selected series. */
  readonly gatherers: readonly Gatherer[];
  readonly takesStatistics: boolean;
  readonly inputs: readonly (ColumnInput & Pick<ReturnType<typeof aggregateOf>, "value">)[];
}

/** The open windows of a member may take this part of the query's memory. Rows of the same window are folded later. */
const OPEN_MEMORY_PARTS = 16;

/** Computes a row of partial aggregates for each window in which a member has points. */
export class AggregateMaker implements RowMaker {
  readonly windows: SparseWindows;
  readonly #context: ReplicaContext;
  readonly #members: Members;
  readonly #points: KeptPoints;
  readonly #ofKind: (kind: DeviceKind) => KindAggregates;
  /** The summary of each series, by window. */
  readonly #open = new Map<number, (Gathered | undefined)[]>();
  #held!: HeldSets;
  #kind!: KindAggregates;
  #member = 0;

  constructor(
    context: ReplicaContext,
    members: Members,
    layout: SetLayout,
    { items, windows }: { readonly items: readonly AggregateItem[]; readonly windows: SparseWindows },
  ) {
    this.windows = windows;
    this.#context = context;
    this.#members = members;
    this.#points = new KeptPoints(context.budget, returnPoints(items));
    this.#ofKind = perKind(({ series, selected }) => {
      const gatherers = partsOfSeries(series.slice(0, selected), items).map(
        (parts) => new Gatherer(this.#points, parts),
      );
      const inputs = layout.inputsOf(series).map((input) => {
        return { ...input, value: aggregateOf(input.aggregate as AggregateName).value };
      });
      return { gatherers, inputs, takesStatistics: gatherers.every(({ takesStatistics }) => takesStatistics) };
    });
  }

  takesStatistics(member: number, base: bigint, first: number, last: number): boolean {
    const { takesStatistics } = this.#ofKind(this.#members.kinds[member] as DeviceKind);
    return takesStatistics && this.windows.canTakeWhole(base, first, last);
  }

  begin(held: HeldSets, member: number): void {
    this.#held = held;
    this.#member = member;
    this.#kind = this.#ofKind(this.#members.kinds[member] as DeviceKind);
  }

  add(all: ColumnBatch, mask: Uint8Array | undefined): boolean {
    const batch = mask === undefined ? all : keepRows(all, mask, countMask(mask));
    this.#addRange(batch, 0, batch.rows);
    return true;
  }

  /** Adds the rows [from, to) of a batch that may have rows of other members. */
  addShared(batch: ColumnBatch, from: number, to: number): void {
    // The other functions may convert a whole column.
    if (this.#kind.takesStatistics) this.#addRange(batch, from, to);
    else this.add(sliceBatch(batch, from, to), undefined);
  }

  #addRange(batch: ColumnBatch, from: number, to: number): void {
    const { gatherers } = this.#kind;
    this.#cut({ times: batch.times as TimeVector, from, to }, (summaries, run) => {
      for (let at = 0; at < gatherers.length; at++)
        summaries[at] = (gatherers[at] as Gatherer).withRows(summaries[at], columnAt(batch, at), run);
    });
  }

  /** Adds a span for which `takesStatistics` was true. */
  addStatistics(series: number, base: bigint, statistics: ColumnStatistics): void {
    if (statistics.count === 0) return;
    const windows = this.windows.inEra(base);
    const gatherer = this.#kind.gatherers[series] as Gatherer;
    for (
      let at = windows.from(statistics.lastTime);
      at < windows.end && windows.first(at) <= statistics.firstTime;
      at++
    ) {
      const summaries = this.#summariesOf(at);
      summaries[series] = gatherer.withSpan(summaries[series], base, statistics);
    }
  }

  /** Reads the current member by itself, from statistics where possible. The fragment must have no predicate. */
  readAlone(range: TimeRange): Promise<void> {
    const states = this.#kind.gatherers.map((gatherer, at) => ({
      takesStatistics: gatherer.takesStatistics,
      addStatistics: (base: bigint, statistics: ColumnStatistics) => this.addStatistics(at, base, statistics),
      addRows: (times: TimeVector, column: Column) =>
        this.#cut({ times, from: 0, to: times.offsets.length }, (summaries, run) => {
          summaries[at] = gatherer.withRows(summaries[at], column, run);
        }),
    }));
    const { grid, canTakeWhole } = this.windows;
    const device = this.#members.paths[this.#member] as string;
    const series = seriesOfMember(this.#members, this.#member);
    return gatherDevice(this.#context, { grid, canTakeWhole, range }, { device, series }, states);
  }

  end(): void {
    const held = this.#held;
    for (const [window, summaries] of this.#open) {
      const row = summaries.some(Boolean) ? held.addRow(this.#member, 0, window) : -1;
      if (row < 0) continue;
      for (const { series, column, value } of this.#kind.inputs) {
        const gathered = summaries[series];
        if (gathered !== undefined) held.store.put(row, column, value(gathered));
      }
    }
    this.#open.clear();
    this.#points.release();
    held.account();
  }

  /** Calls `add` for each window that contains some of the rows, whose times must ascend. */
  #cut({ times, from, to: end }: RunOfRows, add: (summaries: (Gathered | undefined)[], run: RunOfRows) => void): void {
    const { offsets } = times;
    const windows = this.windows.inEra(times.base);
    for (let row = from, at = 0; row < end; at++) {
      at = Math.max(at, windows.from(offsets[row] as number));
      if (at >= windows.end) return;
      // `row` does not advance to the window's end, because overlapping windows need the same rows again.
      row = lowerBound(offsets, windows.first(at), row, end);
      const to = lowerBound(offsets, windows.last(at) + 1, row, end);
      if (to > row && !this.#held.isBeyond(this.#member, 0, at)) add(this.#summariesOf(at), { times, from: row, to });
    }
  }

  #summariesOf(window: number): (Gathered | undefined)[] {
    let summaries = this.#open.get(window);
    if (summaries !== undefined) return summaries;
    const openBytes = this.#open.size * this.#kind.gatherers.length * WINDOW_BYTES + this.#points.heldBytes;
    if (openBytes > this.#context.budget.maxBytes / OPEN_MEMORY_PARTS) this.end();
    summaries = [];
    this.#open.set(window, summaries);
    return summaries;
  }
}
