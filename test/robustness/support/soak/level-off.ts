/** The criterion by which the use of a resource levels off. */

export interface Sample {
  readonly atMs: number;
  readonly value: number;
}

/** The growth that is tolerated: a share of the earlier value, plus a fixed amount. */
const TOLERANCES = {
  "resident memory (MiB)": { share: 0.1, amount: 8 },
  "collected heap (MiB)": { share: 0.05, amount: 2 },
  "open files": { share: 0.1, amount: 10 },
  "Raft log (MiB)": { share: 0.1, amount: 2 },
} as const;
export type Resource = keyof typeof TOLERANCES;

const MEMORY: readonly Resource[] = ["resident memory (MiB)", "collected heap (MiB)"];
/** Caches take 20 minutes to fill. Shorter thirds show that as a leak. */
const MIN_JUDGED_MEMORY_MS = 50 * 60_000;
const MIN_JUDGED_MS = 30 * 60_000;

interface Trend {
  /** The median of each third of the samples. */
  readonly medians: readonly number[];
  /** The largest acceptable median of the last third. */
  readonly limit: number;
  readonly verdict: "levels off" | "grows" | "too short to judge";
}

/** Compares the last third with the middle one; the first is the warm-up. Medians ignore the peaks that faults cause. */
export function trendOf(resource: Resource, samples: readonly Sample[]): Trend {
  const third = samples.length / 3;
  const medians = [0, 1, 2].map((part) => medianOf(samples.slice(part * third, (part + 1) * third)));
  const [, middle = 0, last = 0] = medians;
  const { share, amount } = TOLERANCES[resource];
  const limit = middle * (1 + share) + amount;
  const lengthMs = (samples.at(-1)?.atMs ?? 0) - (samples[0]?.atMs ?? 0);
  const minMs = MEMORY.includes(resource) ? MIN_JUDGED_MEMORY_MS : MIN_JUDGED_MS;
  if (lengthMs < minMs) return { medians, limit, verdict: "too short to judge" };
  return { medians, limit, verdict: last <= limit ? "levels off" : "grows" };
}

function medianOf(samples: readonly Sample[]): number {
  return samples.map(({ value }) => value).sort((a, b) => a - b)[Math.floor(samples.length / 2)] ?? 0;
}
