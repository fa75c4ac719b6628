import type { Series } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import type { Predicate } from "../model.ts";
import { type Judge, judgeOf } from "../operators/judge.ts";
import { leafSeries } from "../plan/range.ts";
import type { ReplicaContext } from "./resolve.ts";
import { differentlyTagged, tagOf } from "./series-tags.ts";

/** Consecutive devices that have a series whose tags satisfy the condition. */
export interface ChosenDevices {
  readonly devices: Iterable<string>;
  /** The ids of the chosen series, for the devices in which only some are chosen. */
  readonly partly?: ReadonlyMap<string, ReadonlySet<number>>;
}

const DEVICES_AT_ONCE = 256;
/** The limit of a batch of tag values, in characters plus one for each value. A stored value may take 64 KiB. */
const BATCH_SIZE = 1 << 16;

/**
 * Applies a condition on tags to devices. Their tags become the rows of a batch with a TEXT column per key, so the
 * condition runs like one on values. A device has a single row, unless its series store different tags.
 */
export class TagChoice {
  readonly #context: ReplicaContext;
  readonly #keys: readonly string[];
  readonly #judge: Judge;

  constructor(context: ReplicaContext, condition: Predicate) {
    this.#context = context;
    this.#keys = Array.from(new Set(leafSeries(condition).flat()));
    const columns = new Map(this.#keys.map((key, index) => [key, [{ index, type: DataType.TEXT, name: key }]]));
    this.#judge = judgeOf(condition, (key) => columns.get(key) ?? [], context.pacer);
  }

  /** Keeps the order of the devices. */
  async *among(devices: Iterable<string>): AsyncGenerator<ChosenDevices> {
    let some: string[] = [];
    for (const device of devices) {
      if (some.push(device) < DEVICES_AT_ONCE) continue;
      yield await this.#choose(some);
      some = [];
    }
    yield await this.#choose(some);
  }

  async #choose(candidates: readonly string[]): Promise<ChosenDevices> {
    const { schema } = this.#context.reader;
    const series = candidates.map((device) => schema.ofDevice(device));
    const rows = series.map(differentlyTagged);
    const passing = await this.#passing(rows.flat());
    const devices: string[] = [];
    const partly = new Map<string, ReadonlySet<number>>();
    for (const [at, own] of rows.entries()) {
      if (!own.some((row) => passing.has(row))) continue;
      const device = candidates[at] as string;
      devices.push(device);
      if (own.every((row) => passing.has(row))) continue;
      const chosen = new Set(own.filter((row) => passing.has(row)).map(({ tags }) => tags));
      partly.set(device, new Set(series[at]?.filter(({ tags }) => chosen.has(tags)).map(({ id }) => id)));
    }
    return { devices, partly };
  }

  async #passing(rows: readonly Series[]): Promise<ReadonlySet<Series>> {
    const passing = new Set<Series>();
    for (let from = 0, to = 0; from < rows.length; from = to) {
      const texts = this.#keys.map((): string[] => []);
      for (let size = 0; to < rows.length && size < BATCH_SIZE; to++)
        for (const [at, key] of this.#keys.entries()) {
          const value = tagOf(rows[to] as Series, key) ?? "";
          texts[at]?.push(value);
          size += 1 + value.length;
        }
      const mask = await this.#judge({ rows: to - from, times: undefined, columns: texts.map(textColumn) });
      for (let row = from; row < to; row++) if (mask[row - from] === 1) passing.add(rows[row] as Series);
      await this.#context.pacer.pace();
    }
    return passing;
  }
}
