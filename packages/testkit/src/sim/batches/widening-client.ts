import { tabletFromArrays } from "@ringtide/client";
import { RingtideError, sleep } from "@ringtide/common";
import { Violation } from "../checks/violation.ts";
import type { FleetClientOptions } from "./fleet-client.ts";

const TOP = "root.widening";
export const WIDENED_MEASUREMENT = "w";
/** A DOUBLE would round it. */
const LARGE = 2n ** 53n + 1n;

/** Widens one series after another while it writes integers to it, and checks that no value is lost or rounded. */
export class WideningClient {
  readonly #options: FleetClientOptions;
  /** By device, then by time. */
  readonly #points: { readonly value: bigint | number; isAcknowledged: boolean }[][] = [];

  constructor(options: FleetClientOptions) {
    this.#options = options;
  }

  async run(stop: AbortSignal): Promise<void> {
    const { session, clock, random, coverage } = this.#options;
    const soon = (act: () => Promise<unknown>) => sleep(clock, random.between(0, 300)).then(() => succeeds(act()));
    for (; !stop.aborted; await sleep(clock, random.between(0, 3000))) {
      const device = this.#points.push([]) - 1;
      if (!(await succeeds(this.#write(device, 1n)))) continue;
      const [isWidened] = await Promise.all([
        soon(() => session.execute(`ALTER TIMESERIES ${TOP}.d${device}.* SET DATA TYPE DOUBLE`)),
        soon(() => this.#write(device, 2n)),
        soon(() => this.#write(device, random.pick([3n, LARGE]))),
        soon(() => this.#checkDevice(device)),
      ]);
      if (isWidened && (await succeeds(this.#write(device, 0.5)))) coverage.add("series widened");
    }
  }

  async #write(device: number, value: bigint | number): Promise<void> {
    const { session, random } = this.#options;
    const point = { value, isAcknowledged: false };
    const times = Array.from({ length: random.pick([1, 20]) }, () => (this.#points[device]?.push(point) ?? 0) - 1);
    const name = WIDENED_MEASUREMENT;
    const column =
      typeof value === "bigint"
        ? ({ name, type: "INT64", values: new BigInt64Array(times.length).fill(value) } as const)
        : ({ name, type: "DOUBLE", values: new Float64Array(times.length).fill(value) } as const);
    await session.insert(tabletFromArrays({ device: `${TOP}.d${device}`, times, columns: [column] }));
    point.isAcknowledged = true;
  }

  async check(): Promise<void> {
    for (const device of this.#points.keys()) await this.#checkDevice(device);
  }

  async #checkDevice(device: number): Promise<void> {
    const points = this.#points[device] ?? [];
    const required = points.map(({ isAcknowledged }) => isAcknowledged);
    const result = await this.#options.session.execute(`SELECT * FROM ${TOP}.d${device}`, { consistency: "strong" });
    const found = new Map((await result.toArray()).map(({ time, values }) => [Number(time), String(values[0])]));
    for (const [time, { value }] of points.entries())
      if ((required[time] === true || found.has(time)) && found.get(time) !== String(value))
        throw new Violation(
          "a widened series keeps its values",
          `d${device} has ${found.get(time)} at ${time}, not ${value}`,
        );
  }
}

/** Faults cause many errors, but none that is about types. */
async function succeeds(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (!(error instanceof RingtideError) || error.code === "TYPE_MISMATCH" || error.code === "INTERNAL") throw error;
    return false;
  }
}
