import type { HistorySample, ReceivedHistory } from "@ringtide/cluster";
import type { NodeId } from "@ringtide/common";
import type { ConsoleHistory } from "@ringtide/proto";
import { HISTORY_STEP_MS, HISTORY_STEPS } from "../monitoring/activity.ts";

/**
 * Combines the histories of the nodes. It keeps what it has received, so that the past of a node stays in the sums
 * after that node has gone silent, restarted or left.
 */
export class ClusterHistory {
  /** Each node's samples, by the number of their step. */
  readonly #samples = new Map<NodeId, Map<number, HistorySample>>();
  /** The end of step 0. Each node has its own step boundaries, and its samples go to the nearest step. */
  #originMs: number | undefined;

  /** `histories` has all members, with undefined for one that did not send its history. */
  update(histories: ReadonlyMap<NodeId, ReceivedHistory | undefined>, nowMs: number): ConsoleHistory {
    const received = Array.from(histories).flatMap(([node, history]) => (history ? [{ node, ...history }] : []));
    this.#originMs ??= received[0]?.endMs ?? nowMs;
    const originMs = this.#originMs;
    const stepAt = (endMs: number) => Math.round((endMs - originMs) / HISTORY_STEP_MS);
    for (const { node, samples, endMs } of received) {
      const known = this.#samples.get(node) ?? new Map<number, HistorySample>();
      const first = stepAt(endMs) - samples.length + 1;
      for (const [i, sample] of samples.entries()) known.set(first + i, sample);
      this.#samples.set(node, known);
    }
    // A step that some node has not finished yet would look like a drop in the sums.
    const last = Math.min(stepAt(nowMs), ...received.map(({ endMs }) => stepAt(endMs)));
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
