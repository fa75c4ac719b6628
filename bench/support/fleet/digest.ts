import { type Fleet, START_MS, STEP_MS } from "./data.ts";
import { HIGH, type Question } from "./queries.ts";

/** The host of a value that is aggregated over hosts. */
export const NO_HOST = -1;

function mix(hash: number, part: number): number {
  const mixed = Math.imul(hash ^ part, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
}

/** A checksum of a result's values with their hosts, times and fields. It ignores their order. */
export class Digest {
  #values = 0;
  #sum = 0;

  /** Values count to six decimals, because the last digits of an average depend on the order of its terms. */
  add(host: number, timeMs: number, field: number, value: number): void {
    this.#values++;
    this.#sum = (this.#sum + mix(mix(mix(mix(1, host), timeMs - START_MS), field), Math.round(value * 1e6))) >>> 0;
  }

  get text(): string {
    return `${this.#values} values with checksum ${this.#sum}`;
  }
}

/** Computes the correct result from the generated data. */
export function expectedOf(fleet: Fleet, question: Question): Digest {
  const { kind, fields, windowMs, hosts = Array.from({ length: fleet.hosts }, (_, host) => host) } = question;
  const toMs = Math.min(question.toMs, fleet.endMs);
  const digest = new Digest();
  if (kind === "high" || kind === "last") {
    for (let timeMs = kind === "last" ? toMs - STEP_MS : question.fromMs; timeMs < toMs; timeMs += STEP_MS)
      for (const host of hosts) {
        if (kind === "high" && fleet.valueAt(timeMs, host, 0) <= HIGH) continue;
        for (const field of fields.keys()) digest.add(host, timeMs, field, fleet.valueAt(timeMs, host, field));
      }
    return digest;
  }
  for (let fromMs = question.fromMs; fromMs < toMs; fromMs += windowMs) {
    const endMs = Math.min(toMs, fromMs + windowMs);
    for (const field of fields.keys()) {
      let max = 0;
      for (const host of hosts) {
        let sum = 0;
        for (let timeMs = fromMs; timeMs < endMs; timeMs += STEP_MS) {
          const value = fleet.valueAt(timeMs, host, field);
          sum += value;
          max = Math.max(max, value);
        }
        if (kind === "avg") digest.add(host, fromMs, field, sum / ((endMs - fromMs) / STEP_MS));
      }
      if (kind === "max") digest.add(NO_HOST, fromMs, field, max);
    }
  }
  return digest;
}
