import type { Series } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import type { Predicate } from "../model.ts";
import { type Judge, judgeOf } from "../operators/judge.ts";
import { leafSeries } from "../plan/range.ts";
import { type DevicePaths, sortedWithDot } from "./device-paths.ts";
import type { ReplicaContext } from "./resolve.ts";
import { differentlyTagged, tagOf } from "./series-tags.ts";
import { addIndexedDevices, BATCH_SIZE } from "./tag-index.ts";

/** Consecutive devices that have a series whose tags satisfy the condition. */
interface ChosenDevices {
  readonly devices: Iterable<string>;
  /** The ids of the chosen series, for the devices in which only some are chosen. */
  readonly partly?: ReadonlyMap<string, ReadonlySet<number>>;
}

const DEVICES_AT_ONCE = 256;
/** More devices than this are put in order by a walk through the schema, because a sort cannot pause. */
const MAX_SORTED = 2048;
/** Each path has its own indexes, which are not worth it for many small subtrees. */
const MAX_INDEXED_PATHS = 64;
/** The most combinations of tag values whose outcome is remembered, and the longest one. */
const MAX_OUTCOMES = 4096;
const MAX_OUTCOME_LENGTH = 256;

/** Yields the candidates that satisfy the fragment's condition on tags, in the order that the fragment needs. */
export async function* chosenDevices(context: ReplicaContext, paths: DevicePaths): AsyncGenerator<ChosenDevices> {
  const { fragment, reader } = context;
  const all = fragment.byDevice ? paths.inPathOrder(reader.schema) : paths.inSeriesOrder(reader.schema);
  const condition = fragment.pathTags?.condition;
  if (condition === undefined) return yield { devices: all };
  const choice = new TagChoice(context, condition);
  const found = await narrowed(context, paths, condition);
  if (found === undefined || found.size > MAX_SORTED) return yield* choice.among(all, found);
  yield* choice.among(fragment.byDevice ? Array.from(found).sort() : sortedWithDot(found), undefined);
}

async function narrowed(
  context: ReplicaContext,
  { named, prefixes }: DevicePaths,
  condition: Predicate,
): Promise<ReadonlySet<string> | undefined> {
  if (prefixes.length > MAX_INDEXED_PATHS) return undefined;
  const devices = new Set(named);
  for (const path of prefixes) if (!(await addIndexedDevices(context, path, condition, devices))) return undefined;
  return devices;
}

/**
 * Applies a condition on tags to devices. Their tags become the rows of a batch with a TEXT column per key, so the
 * condition runs like one on values. A device has a single row, unless its series store different tags.
 */
class TagChoice {
  readonly #context: ReplicaContext;
  readonly #keys: readonly string[];
  readonly #judge: Judge;
  /** By the values of the keys. Many devices have the same values, and a pattern is slow to test. */
  readonly #outcomes = new Map<string, boolean>();

  constructor(context: ReplicaContext, condition: Predicate) {
    this.#context = context;
    this.#keys = Array.from(new Set(leafSeries(condition).flat()));
    const columns = new Map(this.#keys.map((key, index) => [key, [{ index, type: DataType.TEXT, name: key }]]));
    this.#judge = judgeOf(condition, (key) => columns.get(key) ?? [], context.pacer);
  }

  /** Keeps the order of the devices. If `possible` is given, no others are tested. */
  async *among(devices: Iterable<string>, possible: ReadonlySet<string> | undefined): AsyncGenerator<ChosenDevices> {
    let some: string[] = [];
    let steps = 0;
    for (const device of devices) {
      if (++steps % MAX_SORTED === 0) await this.#context.pacer.pace();
      if (possible?.has(device) === false || some.push(device) < DEVICES_AT_ONCE) continue;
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
    for (let next = 0; next < rows.length; ) {
      const open: { readonly row: Series; readonly values: readonly string[]; readonly key: string }[] = [];
      for (let size = 0; next < rows.length && size < BATCH_SIZE; next++) {
        const row = rows[next] as Series;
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
      await this.#context.pacer.pace();
    }
    return passing;
  }
}
