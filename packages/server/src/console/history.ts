import type { HistorySample, ReceivedHistory } from "@ringtide/cluster";
import type { NodeId } from "@ringtide/common";
import type { ConsoleHistory } from "@ringtide/proto";
import { HISTORY_STEP_MS, HISTORY_STEPS } from "../monitoring/activity.ts";

/** A history that takes longer to arrive is discarded. */
const MAX_DELAY_MS = 1000;

/**
 * Combines the histories of the nodes. It keeps what it has received, so that the past of a node stays in the sums
 * after that node has gone silent, restarted or left.
 */
export class ClusterHistory {
  /** Each node's samples, by the number of their step. */
  readonly #samples = new Map<NodeId, Map<number, HistorySample>>();
  /** Where each node's last sample ended, and its step. */
  readonly #ends = new Map<NodeId, { readonly endMs: number; readonly step: number }>();
  /** The end of step 0. Each node has its own step boundaries, and its samples go to the nearest step. */
  #originMs: number | undefined;

  /** `histories` has all members, with undefined for one that did not send its history. */
  update(histories: ReadonlyMap<NodeId, ReceivedHistory | undefined>, nowMs: number): ConsoleHistory {
    const received = Array.from(histories).flatMap(([node, history]) => (history ? [{ node, ...history }] : []));
    this.#originMs ??= received[0]?.endMs ?? nowMs;
    const originMs = this.#originMs;
    const stepAt = (endMs: number) => Math.round((endMs - originMs) / HISTORY_STEP_MS);
    let last = stepAt(nowMs);
    for (const { node, samples, endMs } of received) {
      const step = this.#stepOf(node, endMs) ?? stepAt(endMs);
      this.#ends.set(node, { endMs, step });
      // A step that some node has not finished yet would look like a drop in the sums.
      last = Math.min(last, step);
      const known = this.#samples.get(node) ?? new Map<number, HistorySample>();
      const first = step - samples.length + 1;
      for (const [i, sample] of samples.entries()) known.set(first + i, sample);
      this.#samples.set(node, known);
    }
    for (const node of this.#ends.keys()) if (!histories.has(node)) this.#ends.delete(node);
    const steps = this.#stepsUntil(last);
    const series = (field: number, combine: (...values: number[]) => number) =>
      steps.map((samples) => {
        const values = samples.map((sample) => sample[field] ?? null).filter((value) => value !== null);
        return values.length === 0 ? null : combine(...values);
      });
    return {
      stepMs: HISTORY_STEP_MS,
      ageMs: Math.max(0, Math.round(nowMs - originMs - last * HISTORY_STEP_MS)),
      rowsPerSecond: series(0, perSecond),
      queriesPerSecond: series(1, perSecond),
      writeLatencyMs: series(2, Math.max),
      queryLatencyMs: series(3, Math.max),
      diskFreeBytes: series(4, Math.min),
      missingNodes: Array.from(histories).flatMap(([node, history]) => (history === undefined ? [node] : [])),
    };
  }

  /**
   * Continues a node's numbering, unless a restart has shifted its steps. Rounding again would count a sample twice if
   * its end lies halfway between two steps, and the network delay varies.
   */
  #stepOf(node: NodeId, endMs: number): number | undefined {
    const previous = this.#ends.get(node);
    if (previous === undefined) return undefined;
    const steps = Math.round((endMs - previous.endMs) / HISTORY_STEP_MS);
    const shiftMs = endMs - previous.endMs - steps * HISTORY_STEP_MS;
    return Math.abs(shiftMs) <= MAX_DELAY_MS ? previous.step + steps : undefined;
  }

  /** Returns the samples of each step of the hour that ends with `last`, and forgets older ones. */
  #stepsUntil(last: number): readonly (readonly HistorySample[])[] {
    const first = last - HISTORY_STEPS + 1;
    const steps = Array.from({ length: HISTORY_STEPS }, (): HistorySample[] => []);
    for (const [node, known] of this.#samples) {
      for (const [step, sample] of known) {
        if (step < first) known.delete(step);
        else steps[step - first]?.push(sample);
      }
      if (known.size === 0) this.#samples.delete(node);
    }
    return steps;
  }
}

function perSecond(...counts: number[]): number {
  return counts.reduce((sum, count) => sum + count) / (HISTORY_STEP_MS / 1000);
}
