import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Episode } from "./inbox.ts";

export interface ThresholdRule {
  readonly name: string;
  readonly aggregate: "min" | "max";
  /** The rule fires above LIMIT, and resolves below this value. Default: when it is no longer above LIMIT. */
  readonly until?: number;
  readonly overMs: number;
  readonly everyMs: number;
  readonly receiver: string;
}

export const LIMIT = 90;
const STEP_MS = 1000;
const COLD = 20;
const WARM = 86;
const HOT = 95;
const RANDOM_DEVICES = 5;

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

  constructor(random: SeededRandom, fromMs: number, toMs: number) {
    // Runs are at whole seconds too, so points lie on both edges of their windows.
    const times = Array.from({ length: (toMs - fromMs) / STEP_MS }, (_, step) => fromMs + step * STEP_MS);
    this.#fromMs = fromMs;
    this.spikeMs = random.pick(times.slice(5, -10));
    this.points.set("root.plant.spike", new Map(times.map((time) => [time, time === this.spikeMs ? HOT : COLD])));
    this.points.set("root.plant.stuck", new Map(times.map((time) => [time, HOT])));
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

  /** Returns the episodes of a device if the rule misses no run up to `toMs`. */
  episodesOf({ aggregate, until, overMs, everyMs }: ThresholdRule, device: string, toMs: number): readonly Episode[] {
    const episodes: Episode[] = [];
    for (let atMs = Math.ceil(this.#fromMs / everyMs) * everyMs; atMs <= toMs; atMs += everyMs) {
      const values = this.window(device, atMs, overMs);
      if (values.length === 0) continue;
      const value = Math[aggregate](...values);
      const firing = episodes.find(({ endsAtMs }) => endsAtMs === undefined);
      if (firing === undefined) {
        if (value > LIMIT) episodes.push({ device, startsAtMs: atMs, endsAtMs: undefined });
      } else if (until === undefined ? value <= LIMIT : value < until) firing.endsAtMs = atMs;
    }
    return episodes;
  }
}
