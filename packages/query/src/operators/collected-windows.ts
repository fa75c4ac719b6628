import { type Column, type ColumnBatch, columnAt, columnFromValues } from "@ringtide/tsfile";
import { type CollectedCall, type Collector, collectorOf } from "../functions/collectors.ts";
import type { WindowChunk, WindowValues } from "./windows.ts";

/** Computes a multi-column aggregate in the windows of a chunk. */
export class CollectedWindows implements WindowValues {
  readonly #chunk: WindowChunk;
  readonly #call: CollectedCall;
  /** One collector per window, or undefined for an empty window. */
  readonly #collectors: (Collector | undefined)[] = [];

  constructor(chunk: WindowChunk, call: CollectedCall) {
    this.#chunk = chunk;
    this.#call = call;
  }

  addBatch(batch: ColumnBatch): void {
    const { times } = batch;
    if (times === undefined) return;
    const inputs = this.#call.inputs.map((at) => columnAt(batch, at));
    this.#chunk.cut(times, (window, from, to) => {
      const collector = this.#collectors[window] ?? collectorOf(this.#call);
      this.#collectors[window] = collector;
      collector.add(inputs, { times, from, to });
    });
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
