/* The JSON of the changes in one page. docs/subscriptions.md describes it. */

import { utf8Bytes } from "@ringtide/common";
import type { ChangedDeletion, Gap, ScanBatch, ScannedSeries } from "@ringtide/engine";
import { type Column, MAX_TIME, MIN_TIME, timeAt, typeName } from "@ringtide/tsfile";
import { jsonOf, shownCell } from "@ringtide/tsfile/text";

const NOT_ASCII = /[^\0-\x7f]/;
/** The brackets that close a change, and the comma after it. */
const END_BYTES = 3;
/** A gap with more devices names none. */
const MAX_GAP_DEVICES = 100;

/** Includes the comma that follows the text. */
export function bytesOfItem(text: string): number {
  return 1 + (NOT_ASCII.test(text) ? utf8Bytes(text).length : text.length);
}

/** A change whose last field is a list: the devices of a deletion, or rows. `head` is its JSON up to the first item. */
interface ListChange {
  readonly head: string;
  readonly items: string[];
}

/** Collects changes up to a size. It takes the first item in any case, so that each page makes progress. */
export class PageText {
  readonly #maxBytes: number;
  readonly #lists = new Map<string, ListChange>();
  #gaps: readonly string[] = [];
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get roomBytes(): number {
    return this.#maxBytes - this.#bytes;
  }

  /** Returns false, and adds nothing, if the item does not fit. */
  add(head: string, item: string): boolean {
    if (!this.#reserve(this.#bytesOfHead(head) + bytesOfItem(item))) return false;
    this.#itemsOf(head).push(item);
    return true;
  }

  /** Adds all items or none. `bytes` is the sum of their `bytesOfItem`. */
  addAll(itemsByHead: ReadonlyMap<string, readonly string[]>, bytes: number): boolean {
    let total = bytes;
    for (const head of itemsByHead.keys()) total += this.#bytesOfHead(head);
    if (total > this.roomBytes) return false;
    this.#bytes += total;
    for (const [head, items] of itemsByHead) {
      const list = this.#itemsOf(head);
      for (const item of items) list.push(item);
    }
    return true;
  }

  /** Adds one change for each cause, or none. */
  addGaps(gaps: readonly Gap[]): boolean {
    const texts = Array.from(
      Map.groupBy(gaps, ({ cause }) => cause),
      gapText,
    );
    if (texts.length > 0 && !this.#reserve(texts.reduce((sum, text) => sum + bytesOfItem(text), 0))) return false;
    this.#gaps = texts;
    return true;
  }

  get hasGaps(): boolean {
    return this.#gaps.length > 0;
  }

  /** In the order in which they were begun. */
  changes(): readonly string[] {
    return [...Array.from(this.#lists.values(), ({ head, items }) => `${head}${items.join(",")}]}`), ...this.#gaps];
  }

  #reserve(bytes: number): boolean {
    if (bytes > this.roomBytes && this.#bytes > 0) return false;
    this.#bytes += bytes;
    return true;
  }

  #bytesOfHead(head: string): number {
    return this.#lists.has(head) ? 0 : bytesOfItem(head) + END_BYTES;
  }

  #itemsOf(head: string): string[] {
    const list = this.#lists.get(head) ?? { head, items: [] };
    this.#lists.set(head, list);
    return list.items;
  }
}

export function deletionHead({ from, to }: ChangedDeletion, measurements: readonly string[]): string {
  return `{"kind":"delete","from":"${from}","to":"${to}","measurements":${JSON.stringify(measurements)},"devices":[`;
}

/** The subscribed series of a device. Devices that share this object share scan batches and changes. */
export class RowLayout {
  readonly series: readonly ScannedSeries[];
  readonly measurements: readonly string[];
  readonly head: string;
  readonly #types: readonly string[];

  constructor(series: readonly ScannedSeries[]) {
    const columns = series.map(({ measurement, type }) => ({ name: measurement, type: typeName(type) }));
    this.series = series;
    this.measurements = series.map(({ measurement }) => measurement);
    this.head = `{"kind":"rows","columns":${JSON.stringify(columns)},"rows":[`;
    this.#types = columns.map(({ type }) => type);
  }

  /** `device` is already JSON. Times are strings, like all 64-bit integers, because many parsers would round them. */
  rowText(device: string, { times, columns }: ScanBatch, row: number): string {
    let text = `[${device},"${times.base === 0n ? times.offsets[row] : timeAt(times, row)}"`;
    for (let at = 0; at < columns.length; at++)
      text += `,${jsonOf(shownCell(columns[at] as Column, this.#types[at], row, String))}`;
    return `${text}]`;
  }
}

function gapText([cause, gaps]: readonly [Gap["cause"], readonly Gap[]]): string {
  let from = MAX_TIME;
  let to = MIN_TIME;
  for (const gap of gaps) {
    if (gap.from < from) from = gap.from;
    if (gap.to > to) to = gap.to;
  }
  const devices = new Set(gaps.map(({ device }) => device));
  const isListed = devices.size <= MAX_GAP_DEVICES && !devices.has(undefined);
  return JSON.stringify({
    kind: "gap",
    cause,
    from: String(from),
    to: String(to),
    devices: isListed ? [...devices] : null,
  });
}
