import { gaussian, seeded } from "../data-kinds.ts";
import { FIELDS } from "../fleet/data.ts";

/** MQTT writes below `root.mqtt`, so all senders do. */
export const DATABASE = "mqtt";
const START_MS = Date.UTC(2024, 0, 1);
const STEP_MS = 1000;
const SAMPLES = 10_007;

export interface Shape {
  readonly name: string;
  readonly devices: number;
  /** Per device and batch. */
  readonly rows: number;
}

/** The values of a row, and their text in each format, so that the benchmark spends little time on formatting. */
interface Sample {
  readonly values: readonly number[];
  readonly list: string;
  readonly fields: string;
  readonly members: string;
}

export interface Row {
  /** The last node of the device's path. */
  readonly host: string;
  readonly timeMs: number;
  readonly sample: Sample;
}

/** The rows of one request, by device. */
export type Batch = readonly (readonly [Row, ...Row[]])[];

/** Random walks with two decimals. */
function makeSamples(): Sample[] {
  const random = seeded(1);
  let levels = FIELDS.map(() => 50);
  return Array.from({ length: SAMPLES }, () => {
    levels = levels.map((level) => Math.min(100, Math.max(0, level + gaussian(random))));
    const values = levels.map((level) => Math.round(100 * level) / 100);
    const fields = FIELDS.map((name, i) => `${name}=${values[i]}`).join();
    const members = FIELDS.map((name, i) => `"${name}":${values[i]}`).join();
    return { values, list: values.join(), fields, members };
  });
}

/** Makes batches whose times never repeat, and counts their points. */
export class Batches {
  points = 0;
  readonly #samples = makeSamples();
  #step = 0;

  next({ devices, rows }: Shape): Batch {
    const first = this.#step;
    this.#step += rows;
    this.points += devices * rows * FIELDS.length;
    return Array.from({ length: devices }, (_, device) => {
      const host = `host_${device}`;
      return Array.from({ length: rows }, (_, row) => ({
        host,
        timeMs: START_MS + (first + row) * STEP_MS,
        sample: this.#samples[(first + row + 7 * device) % SAMPLES],
      })) as [Row, ...Row[]];
    });
  }
}
