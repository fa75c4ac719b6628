import { type Column, type ColumnBatch, columnAt, columnFromValues } from "@ringtide/tsfile";
import { type CollectedCall, type Collector, collectorOf } from "../functions/collectors.ts";
import type { WindowChunk, WindowValues } from "./windows.ts";

/** Computes a multi-column aggregate in the windows of a chunk. */
export class CollectedWindows implements WindowValues {
  readonly #chunk: WindowChunk;
  readonly #call: CollectedCall;
  /** One collector per window, or undefined for an empty window. */
  readonly #collectors: (Collector | undefined)[] = [];
  /** The collector that was created last. */
  #newest: Collector | undefined;
  readonly #hasWindows: boolean;

  /** `hasWindows` is false if the chunk's one window is the whole range of a query without GROUP BY time. */
  constructor(chunk: WindowChunk, call: CollectedCall, hasWindows: boolean) {
    this.#hasWindows = hasWindows;
    this.#chunk = chunk;
    this.#call = call;
  }

  addBatch(batch: ColumnBatch): void {
    const { times } = batch;
    if (times === undefined) return;
    const inputs = this.#call.inputs.map((at) => columnAt(batch, at));
    this.#chunk.cut(times, 0, batch.rows, (window, run) => {
      const collector = this.#collectors[window] ?? this.#begin(window);
      collector.add(inputs, run);
    });
  }

  #begin(window: number): Collector {
    const { grid, from, points } = this.#chunk;
    const collector = collectorOf(this.#call, points);
    if (collector.link !== undefined && this.#hasWindows && grid.isAdjacent)
      collector.link({ first: grid.first(from + window), last: grid.last(from + window) }, this.#newest);
    this.#collectors[window] = collector;
    this.#newest = collector;
    return collector;
  }

  /** Merges the windows of other series into this one. */
  join(others: readonly CollectedWindows[]): this {
    for (const other of others) {
      for (const [window, collector] of other.#collectors.entries()) {
        if (collector === undefined) continue;
        const own = this.#collectors[window];
        if (own === undefined) this.#collectors[window] = collector;
        else own.join?.(collector);
      }
    }
    return this;
  }

  column(...[{ type }, [from, to], allocate]: Parameters<WindowValues["column"]>): Column {
    const { from: first } = this.#chunk;
    const values = Array.from({ length: to - from }, (_, i) => {
      return (this.#collectors[from - first + i] ?? collectorOf(this.#call)).value();
    });
    return columnFromValues(type, values, allocate);
  }
}
