import { type Cell, type Fleet, mix } from "./data.ts";
import { HIGH, isRaw, type Question } from "./queries.ts";

/** The host of a value that is aggregated over hosts. */
export const NO_HOST = -1;

/**
 * Values count to six decimals, because the last digits of an average depend on the order of its terms. They round up
 * from an irrational fraction, because the average of two-decimal values can lie exactly at one half.
 */
const ROUNDING = (Math.sqrt(5) - 1) / 2;

function hashOf(cell: string | number): number {
  if (typeof cell === "number") return Math.floor(cell * 1e6 + ROUNDING);
  let hash = 1;
  for (let at = 0; at < cell.length; at++) hash = mix(hash, cell.charCodeAt(at));
  return hash;
}

/** A checksum of a result's values with their hosts, times and fields. It ignores their order. */
export class Digest {
  #values = 0;
  #sum = 0;

  /** Ignores null, because only some systems return empty windows. */
  add(host: number, timeMs: number, field: number, cell: Cell): void {
    if (cell === null) return;
    this.#values++;
    this.#sum = (this.#sum + mix(mix(mix(mix(1, host), timeMs), field), hashOf(cell))) >>> 0;
  }

  get text(): string {
    return `${this.#values} values with checksum ${this.#sum}`;
  }
}

function expectedRows(fleet: Fleet, { kind, fields, fromMs, toMs }: Question, hosts: readonly number[]): Digest {
  const digest = new Digest();
  const times = fleet.timesIn(fromMs, toMs);
  for (const host of hosts) {
    const isHigh = (timeMs: number): boolean => Number(fleet.cellAt(timeMs, host, 0)) > HIGH;
    for (const timeMs of kind === "last" ? [fleet.lastMsOf(host)] : times.filter(isHigh))
      for (const field of fields.keys())
        digest.add(host, fleet.timestampOf(timeMs, host), field, fleet.cellAt(timeMs, host, field));
  }
  return digest;
}

function expectedWindows(fleet: Fleet, question: Question, hosts: readonly number[]): Digest {
  const { kind, fields, fromMs, toMs, windowMs } = question;
  const digest = new Digest();
  const windows = Map.groupBy(fleet.timesIn(fromMs, toMs), (timeMs) => timeMs - (timeMs % windowMs));
  for (const [startMs, times] of windows)
    for (const field of fields.keys()) {
      let max: number | null = null;
      for (const host of hosts) {
        let sum = 0;
        let count = 0;
        for (const timeMs of times) {
          const value = fleet.cellAt(timeMs, host, field);
          if (typeof value !== "number") continue;
          sum += value;
          count++;
          max = Math.max(max ?? value, value);
        }
        if (kind === "avg" && count > 0) digest.add(host, startMs, field, sum / count);
      }
      if (kind === "max") digest.add(NO_HOST, startMs, field, max);
    }
  return digest;
}

/** Computes the correct result from the generated data, with the hosts and rows that were added so far. */
export function expectedOf(fleet: Fleet, question: Question): Digest {
  const { hosts = Array.from({ length: fleet.currentHosts }, (_, host) => host) } = question;
  return isRaw(question) ? expectedRows(fleet, question, hosts) : expectedWindows(fleet, question, hosts);
}
