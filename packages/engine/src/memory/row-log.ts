import type { ColumnStatistics } from "@ringtide/tsfile";
import { type NewRow, type PageList, pageOf, startOf } from "./row-pages.ts";

/** Rows that arrived one after another, in one page and one era. Only the newest segment grows. */
export interface Segment {
  readonly page: DataView;
  /** The address of the page's first byte. */
  readonly address: number;
  readonly era: number;
  /** The least and greatest time, as offsets from the start of the era. */
  first: number;
  last: number;
  rows: number;
  /** For each row, the id of its device, and its position in the page. */
  deviceIds: Uint32Array;
  places: Uint16Array;
  /** See `boundsIn`. */
  bounds: Map<string, ColumnStatistics | undefined> | undefined;
}

const ROW_BYTES = 6;
/** Approximate memory of a segment's objects. */
const SEGMENT_BYTES = 320;
const MIN_CAPACITY = 16;

/** Lists the buffered rows in the order of their arrival. A scan of a fleet follows it instead of each device's chain. */
export class RowLog {
  #segments: Segment[] = [];
  #open: Segment | undefined;
  #pages: PageList | undefined;
  #rows = 0;

  get segments(): readonly Segment[] {
    return this.#segments;
  }

  get rows(): number {
    return this.#rows;
  }

  get sizeBytes(): number {
    return ROW_BYTES * this.#rows + SEGMENT_BYTES * this.#segments.length;
  }

  add(deviceId: number, pages: PageList, address: number, { era, offset }: NewRow): void {
    const page = pageOf(pages, address);
    const open = this.#open;
    const segment = open?.page === page && open.era === era ? open : this.#begin(pages, address, era);
    if (segment.rows === segment.deviceIds.length) resize(segment, 4 * segment.rows);
    if (offset < segment.first) segment.first = offset;
    if (offset > segment.last) segment.last = offset;
    segment.deviceIds[segment.rows] = deviceId;
    segment.places[segment.rows++] = startOf(address);
    this.#rows++;
  }

  #begin(pages: PageList, address: number, era: number): Segment {
    const before = this.#open;
    if (before !== undefined && before.rows < before.deviceIds.length) resize(before, before.rows);
    this.keepPages(pages);
    const capacity = Math.max(MIN_CAPACITY, before?.rows ?? 0);
    this.#open = {
      page: pageOf(pages, address),
      address: address - startOf(address),
      era,
      first: Number.POSITIVE_INFINITY,
      last: Number.NEGATIVE_INFINITY,
      rows: 0,
      deviceIds: new Uint32Array(capacity),
      places: new Uint16Array(capacity),
      bounds: undefined,
    };
    this.#segments.push(this.#open);
    return this.#open;
  }

  /** Forgets the rows of pages that were dropped. The list of pages is another object after each drop. */
  keepPages(pages: PageList): void {
    if (pages === this.#pages) return;
    this.#pages = pages;
    this.#segments = this.#segments.filter(({ page, address }) => pageOf(pages, address) === page);
    this.#rows = this.#segments.reduce((sum, { rows }) => sum + rows, 0);
    if (this.#open !== this.#segments.at(-1)) this.#open = undefined;
  }
}

function resize(segment: Segment, capacity: number): void {
  const deviceIds = new Uint32Array(capacity);
  const places = new Uint16Array(capacity);
  deviceIds.set(segment.deviceIds.subarray(0, segment.rows));
  places.set(segment.places.subarray(0, segment.rows));
  segment.deviceIds = deviceIds;
  segment.places = places;
}
