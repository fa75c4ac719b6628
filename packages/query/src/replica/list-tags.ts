import { textColumn } from "../columns.ts";
import type { Operation } from "../model.ts";
import { mergeSorted } from "../operators/merge.ts";
import { encodeRows } from "../wire/rows.ts";
import type { DeviceKind } from "./device-kinds.ts";
import type { ReplicaContext } from "./resolve.ts";
import { deviceLists, findDevices } from "./selection.ts";
import { differentlyTagged, type Tagged, taggedIn, tagOf, tagsOf } from "./series-tags.ts";

/** The memory of a text in a set, excluding its characters. */
const TEXT_BYTES = 64;
/** This many texts are sorted, or sent, without a pause. */
const TEXTS_AT_ONCE = 4096;
const DEVICES_PER_STEP = 64;

/** Runs SHOW TAG KEYS or SHOW TAG VALUES: one sorted column without duplicates. */
export async function* listTags(
  context: ReplicaContext,
  { key, limit }: Extract<Operation, { kind: "listTags" }>,
): AsyncGenerator<Uint8Array> {
  const texts = new FirstTexts(context, limit ?? Number.POSITIVE_INFINITY);
  for await (const { paths, kinds } of deviceLists(context, await findDevices(context)))
    for (const [at, device] of paths.entries()) {
      if (at % DEVICES_PER_STEP === 0) await context.pacer.pace();
      for (const series of taggedSeries(context, device, kinds[at] as DeviceKind))
        if (key === undefined) for (const own of tagsOf(series).keys()) texts.add(own);
        else texts.add(tagOf(series, key));
      if (texts.hasSurplus) await texts.cut();
    }
  const sorted = await texts.cut();
  for (let from = 0; from < sorted.length; from += TEXTS_AT_ONCE) {
    const some = sorted.slice(from, from + TEXTS_AT_ONCE);
    yield* encodeRows(0, { rows: some.length, times: undefined, columns: [textColumn(some)] });
    await context.pacer.pace();
  }
}

/** Series that have all the tags of the device's matching series, and no others. */
function taggedSeries({ reader: { schema } }: ReplicaContext, device: string, kind: DeviceKind): readonly Tagged[] {
  const all = taggedIn(schema, device);
  if (all.length <= 1) return all;
  return differentlyTagged(kind.series.flatMap(({ measurement }) => schema.find(device, measurement) ?? []));
}

/** The first `limit` distinct texts in sorted order. It holds about twice as many at most. */
class FirstTexts {
  readonly #context: ReplicaContext;
  readonly #limit: number;
  readonly #texts = new Set<string>();
  /** Texts after this one cannot be among the first. */
  #last: string | undefined;

  constructor(context: ReplicaContext, limit: number) {
    this.#context = context;
    this.#limit = limit;
  }

  get hasSurplus(): boolean {
    return this.#texts.size > 2 * this.#limit;
  }

  add(text: string | undefined): void {
    if (text === undefined || (this.#last !== undefined && text > this.#last) || this.#texts.has(text)) return;
    this.#context.budget.reserve(TEXT_BYTES + 2 * text.length, "narrow its path, or use LIMIT");
    this.#texts.add(text);
  }

  /** Drops the texts beyond the limit, and returns the others. */
  async cut(): Promise<readonly string[]> {
    const { budget, pacer } = this.#context;
    const all = Array.from(this.#texts);
    const runs: string[][] = [];
    for (let from = 0; from < all.length; from += TEXTS_AT_ONCE) {
      runs.push(all.slice(from, from + TEXTS_AT_ONCE).sort());
      await pacer.pace();
    }
    const sorted = await mergeSorted(runs, (text) => text, pacer);
    for (const text of sorted.slice(this.#limit)) {
      this.#texts.delete(text);
      budget.release(TEXT_BYTES + 2 * text.length);
    }
    this.#last = sorted[this.#limit - 1];
    return sorted.slice(0, this.#limit);
  }
}
