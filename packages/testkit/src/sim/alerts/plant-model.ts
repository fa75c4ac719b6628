import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Episode } from "./inbox.ts";

export interface ThresholdRule {
  readonly name: string;
  /** Default: the plant. */
  readonly devices?: string;
  readonly aggregate: "min" | "max";
  /** The rule fires above this value. Default: LIMIT. */
  readonly limit?: number;
  /** The rule resolves below this value. Default: when it is no longer above the limit. */
  readonly until?: number;
  readonly overMs: number;
  readonly everyMs: number;
  readonly forMs?: number;
  /** The value of its only label. */
  readonly team?: string;
  readonly receiver: string;
}

export interface Run {
  readonly atMs: number;
  readonly rule: ThresholdRule;
}

export const LIMIT = 90;
const STEP_MS = 1000;
export const COLD = 20;
const WARM = 86;
export const HOT = 95;
const RANDOM_DEVICES = 5;

/** Returns the text after CREATE ALERT. */
export function definitionOf(rule: ThresholdRule): string {
  const { name, devices = "root.plant.*", limit = LIMIT, until, forMs = 0, team } = rule;
  const value = `${rule.aggregate}_value(t)`;
  return [
    `${name} ON ${devices} WHEN ${value} > ${limit}`,
    until === undefined ? "" : `UNTIL ${value} < ${until}`,
    `OVER ${rule.overMs}ms`,
    forMs === 0 ? "" : `FOR ${forMs}ms`,
    `EVERY ${rule.everyMs}ms`,
    team === undefined ? "" : `LABELS (team = '${team}')`,
    `NOTIFY ${rule.receiver}`,
  ].join(" ");
}

/**
 * The temperatures of a plant, and the episodes that follow from them. All points are written in advance, so the result
 * of a run depends only on its scheduled time.
 */
export class PlantModel {
  /** Values by device and time. */
  readonly points = new Map<string, Map<number, number>>();
  /** The time of the only hot point of `root.plant.spike`. */
  readonly spikeMs: number;
  readonly #fromMs: number;
  readonly #toMs: number;

  constructor(random: SeededRandom, fromMs: number, toMs: number) {
    // Runs are at whole seconds too, so points lie on both edges of their windows.
    const times = Array.from({ length: (toMs - fromMs) / STEP_MS }, (_, step) => fromMs + step * STEP_MS);
    this.#fromMs = fromMs;
    this.#toMs = toMs;
    this.spikeMs = random.pick(times.slice(5, -10));
    this.points.set("root.plant.spike", new Map(times.map((time) => [time, time === this.spikeMs ? HOT : COLD])));
    this.points.set("root.plant.stuck", new Map(times.map((time) => [time, HOT])));
    const sparse = times.filter((time) => time === fromMs || random.chance(0.2));
    this.points.set("root.plant.sparse", new Map(sparse.map((time) => [time, random.pick([COLD, HOT, HOT])])));
    for (let device = 0; device < RANDOM_DEVICES; device++) {
      const values = new Map<number, number>();
      let level: number | "silent" = COLD;
      for (const time of times) {
        if (level !== "silent") values.set(time, level + random.pick([0, 1, 2, 3, 4]));
        if (random.chance(0.25)) level = random.pick([COLD, COLD, WARM, HOT, HOT, "silent"] as const);
      }
      this.points.set(`root.plant.d${device}`, values);
    }
  }

  window(device: string, atMs: number, overMs: number): readonly number[] {
    return [...(this.points.get(device) ?? [])].flatMap(([time, value]) =>
      time > atMs - overMs && time <= atMs ? value : [],
    );
  }

  /** Returns all runs whose windows can have points. */
  runsOf(rule: ThresholdRule): readonly Run[] {
    const { overMs, everyMs } = rule;
    const runs: Run[] = [];
    for (let atMs = Math.ceil(this.#fromMs / everyMs) * everyMs; atMs <= this.#toMs + overMs; atMs += everyMs)
      runs.push({ atMs, rule });
    return runs;
  }

  /** Returns the episodes by device, and then by time. */
  episodesOf(runs: readonly Run[]): readonly Episode[] {
    return [...this.points.keys()].flatMap((device) => this.#episodesOfDevice(runs, device));
  }

  #episodesOfDevice(runs: readonly Run[], device: string): readonly Episode[] {
    const episodes: Episode[] = [];
    let firstTrue: Run | undefined;
    for (const run of runs) {
      const { atMs, rule } = run;
      const { aggregate, limit = LIMIT, until, overMs, forMs = 0 } = rule;
      // FOR starts again under a new condition.
      if (firstTrue?.rule !== rule) firstTrue = undefined;
      const heldMs = atMs - (firstTrue ?? run).atMs;
      const values = this.window(device, atMs, overMs);
      if (values.length === 0) {
        if (heldMs >= 2 * forMs) firstTrue = undefined;
        continue;
      }
      const value = Math[aggregate](...values);
      const firing = episodes.find(({ endsAtMs }) => endsAtMs === undefined);
      if (firing !== undefined) {
        if (until === undefined ? value <= limit : value < until) firing.endsAtMs = atMs;
      } else if (value > limit && heldMs < forMs) firstTrue ??= run;
      else {
        if (value > limit) episodes.push({ device, startsAtMs: atMs, endsAtMs: undefined });
        firstTrue = undefined;
      }
    }
    return episodes;
  }
}
