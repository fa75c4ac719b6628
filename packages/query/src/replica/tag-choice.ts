import type { SchemaView } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { textColumn } from "../columns.ts";
import type { Predicate } from "../model.ts";
import { compilePacedPredicate, type PacedMask } from "../operators/filter.ts";
import type { Tagged } from "../operators/series-tags.ts";
import { differentlyTagged, tagOf } from "../operators/series-tags.ts";
import { leafSeries } from "../plan/range.ts";

/** The limit of a batch of tag values, in characters plus one for each value. A stored value may take 64 KiB. */
export const BATCH_SIZE = 1 << 16;
/** The most combinations of tag values whose outcome is remembered, and the longest one. */
const MAX_OUTCOMES = 4096;
const MAX_OUTCOME_LENGTH = 256;

/** Consecutive devices that have a series whose tags satisfy the condition. */
export interface ChosenDevices {
  readonly devices: Iterable<string>;
  /** The ids of the chosen series, for the devices in which only some are chosen. */
  readonly partly?: ReadonlyMap<string, ReadonlySet<number>> | undefined;
}

/**
 * Applies a condition on tags to devices. Their tags become the rows of a batch with a TEXT column per key, so the
 * condition runs like one on values. A device has a single row, unless its series store different tags.
 */
export class TagChoice {
  readonly #pacer: QueryPacer;
  readonly #keys: readonly string[];
  readonly #judge: PacedMask;
  /** By the values of the keys. Many devices have the same values, and a pattern is slow to test. */
  readonly #outcomes = new Map<string, boolean>();

  constructor(condition: Predicate, pacer: QueryPacer) {
    this.#pacer = pacer;
    this.#keys = Array.from(new Set(leafSeries(condition).flat()));
    const columns = new Map(this.#keys.map((key, index) => [key, [{ index, type: DataType.TEXT, name: key }]]));
    this.#judge = compilePacedPredicate(condition, (key) => columns.get(key) ?? [], pacer);
  }

  async choose(schema: SchemaView, candidates: readonly string[]): Promise<ChosenDevices> {
    const series = candidates.map((device) => schema.ofDevice(device));
    const rows = series.map(differentlyTagged);
    const passing = await this.passing(rows.flat());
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

  async passing<Row extends Tagged>(rows: readonly Row[]): Promise<ReadonlySet<Row>> {
    const passing = new Set<Row>();
    for (let next = 0; next < rows.length; ) {
      const open: { readonly row: Row; readonly values: readonly string[]; readonly key: string }[] = [];
      for (let size = 0; next < rows.length && size < BATCH_SIZE; next++) {
        const row = rows[next] as Row;
        const values = this.#keys.map((key) => tagOf(row, key) ?? "");
        const key = values.length === 1 ? (values[0] as string) : JSON.stringify(values);
        const outcome = this.#outcomes.get(key);
        if (outcome === true) passing.add(row);
        if (outcome === undefined) open.push({ row, values, key });
        size += 1 + key.length;
      }
      const columns = this.#keys.map((_, at) => textColumn(open.map(({ values }) => values[at])));
      const mask = open.length === 0 ? [] : await this.#judge({ rows: open.length, times: undefined, columns });
      for (const [at, { row, key }] of open.entries()) {
        if (mask[at] === 1) passing.add(row);
        if (this.#outcomes.size < MAX_OUTCOMES && key.length <= MAX_OUTCOME_LENGTH)
          this.#outcomes.set(key, mask[at] === 1);
      }
      if (this.#pacer.isDue) await this.#pacer.pace();
    }
    return passing;
  }
}
