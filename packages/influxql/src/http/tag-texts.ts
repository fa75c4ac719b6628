import type { TagColumn, TaggedRows } from "@ringtide/query";
import { JsonBytes } from "./json-bytes.ts";

/** The objects of a cache entry. */
const ENTRY_BYTES = 600;

/** The JSON text of some tags for each device of a list. A device's text is written when it is first needed. */
interface RenderedTags {
  /** See `DeviceTags.id`. */
  readonly id: number;
  readonly json: JsonBytes;
  /** The start and the end of each device's text. The end is 0 until it is written. */
  readonly ranges: Uint32Array;
}

/** Writes adjacent tag columns of one batch. Tags are most of the text of `SELECT *`, and repeat in each row of a device. */
export class TagTexts {
  readonly #rows: TaggedRows;
  readonly #keys: readonly string[];
  readonly #rendered: RenderedTags;

  /** The columns must be of the same rows. */
  constructor(columns: readonly [TagColumn, ...TagColumn[]]) {
    const { rows } = columns[0];
    const { tags, deviceOfRow, cache } = rows;
    this.#rows = rows;
    this.#keys = columns.map(({ key }) => key);
    const cacheKey = `tags as JSON ${JSON.stringify(this.#keys)} ${rows.cacheKey}`;
    const known = cache.get(cacheKey) as RenderedTags | undefined;
    const rendered =
      known?.id === tags.id ? known : { id: tags.id, json: new JsonBytes(), ranges: new Uint32Array(2 * tags.count) };
    this.#rendered = rendered;
    const { json, ranges } = rendered;
    const before = json.length;
    for (let row = 0; row < deviceOfRow.length; row++)
      if (ranges[2 * (deviceOfRow[row] as number) + 1] === 0) this.#render(deviceOfRow[row] as number);
    // `write` reads whole words.
    const { length: capacity } = json.reserve(4);
    if (json.length > before) cache.put(cacheKey, rendered, ENTRY_BYTES + capacity + ranges.byteLength);
  }

  #render(device: number): void {
    const { json, ranges } = this.#rendered;
    const values = this.#keys.map((key) => this.#rows.tags.value(device, key)?.toWellFormed() ?? null);
    ranges[2 * device] = json.length;
    json.text(JSON.stringify(values).slice(1, -1));
    ranges[2 * device + 1] = json.length;
  }

  /** Appends the values of a row, with commas between them. */
  write(target: JsonBytes, row: number): void {
    const { json, ranges } = this.#rendered;
    const device = this.#rows.deviceOfRow[row] as number;
    target.copy(json.view, ranges[2 * device] as number, ranges[2 * device + 1] as number);
  }
}
