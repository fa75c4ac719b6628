/* Reads the current rows of the changed spans, as far as they fit into a page. */

import { hasCode, type Pacer, type PathPattern } from "@ringtide/common";
import {
  type ReplicaStorage,
  type ScanBatch,
  type ScannedSeries,
  type Series,
  SeriesPatterns,
  type TimeRange,
} from "@ringtide/engine";
import { seriesTypeOf, timeAt } from "@ringtide/tsfile";
import type { Step } from "../base/subscription-progress.ts";
import { bytesOfItem, type PageText, RowLayout } from "./page-text.ts";

/** One scan reads at most this many spans. */
const MAX_SPANS = 4096;
/** The factor by which that number grows from 1, and shrinks when the rows of a scan do not fit. */
const GROWTH = 8;

export type RowsStep = Extract<Step, { kind: "rows" }>;

interface PageRowsParts {
  readonly storage: ReplicaStorage;
  readonly pattern: PathPattern;
  /** The rows were written by the entries in (after, upTo]. */
  readonly after: number;
  readonly upTo: number;
  readonly page: PageText;
  readonly ticksPerSecond: bigint;
  readonly pacer: Pacer;
  /** True when the page should end, although it has room. */
  readonly isLate: () => boolean;
  readonly signal: AbortSignal;
}

interface Span extends TimeRange {
  readonly deviceId: number;
  /** As JSON. */
  readonly device: string;
  readonly layout: RowLayout;
}

/** Returns false to end the scan. */
type RowVisitor = (span: Span, batch: ScanBatch, row: number) => boolean;

export class PageRows {
  readonly #parts: PageRowsParts;
  readonly #patterns: SeriesPatterns;
  readonly #layouts = new Map<string, RowLayout>();
  /** Valid for `#schemaVersion`. */
  readonly #layoutsByKind = new Map<number, RowLayout>();
  #schemaVersion: symbol | undefined;
  #spansPerScan = 1;
  #maxSpansPerScan = MAX_SPANS;

  constructor(parts: PageRowsParts) {
    this.#parts = parts;
    this.#patterns = new SeriesPatterns([parts.pattern]);
  }

  /** Adds the rows from `start` on, by device id and time. Returns where the next page begins, if any rows are left. */
  async read(start: RowsStep): Promise<RowsStep | undefined> {
    const { storage, pattern, after, upTo, signal } = this.#parts;
    const startTime = BigInt(start.time);
    const waiting: Span[] = [];
    const request = { after, upTo, patterns: [pattern], fromId: start.deviceId, signal };
    for await (const { id, device, spans } of storage.changes.spans(request)) {
      const layout = this.#layoutOf(device);
      if (layout.series.length === 0) continue;
      for (const span of spans) {
        const from = id === start.deviceId && startTime > span.from ? startTime : span.from;
        if (from <= span.to) waiting.push({ deviceId: id, device: JSON.stringify(device), layout, from, to: span.to });
      }
      const next = waiting.length >= this.#spansPerScan ? await this.#readWaiting(waiting) : undefined;
      if (next !== undefined) return next;
    }
    return this.#readWaiting(waiting);
  }

  /**
   * The devices of a scan interleave, so a page can end only between two scans, or within a scan of one span. Scans
   * therefore grow while their rows fit.
   */
  async #readWaiting(waiting: Span[]): Promise<RowsStep | undefined> {
    for (let first = waiting[0]; first !== undefined; first = waiting[0]) {
      // The first scan runs in any case.
      if (this.#spansPerScan > 1 && this.#parts.isLate()) return stepAt(first, first.from);
      const spans = waiting.slice(0, this.#spansPerScan);
      try {
        if (spans.length === 1) {
          const next = await this.#readOne(first);
          if (next !== undefined) return next;
        } else if (!(await this.#readAll(spans))) {
          this.#maxSpansPerScan = Math.ceil(spans.length / GROWTH);
          this.#spansPerScan = this.#maxSpansPerScan;
          continue;
        }
      } catch (error) {
        // The next page has the new type.
        if (hasCode(error, "TYPE_CHANGED")) return stepAt(first, first.from);
        throw error;
      }
      waiting.splice(0, spans.length);
      this.#spansPerScan = Math.min(this.#spansPerScan * GROWTH, this.#maxSpansPerScan);
    }
    return undefined;
  }

  async #readOne(span: Span): Promise<RowsStep | undefined> {
    const { layout, device } = span;
    let next: RowsStep | undefined;
    await this.#scan([span], span, (_, batch, row) => {
      if (this.#parts.page.add(layout.head, layout.rowText(device, batch, row))) return true;
      next = stepAt(span, timeAt(batch.times, row));
      return false;
    });
    return next;
  }

  /** Adds the rows of all spans, or none if they do not fit. */
  async #readAll(spans: readonly Span[]): Promise<boolean> {
    const { page, ticksPerSecond } = this.#parts;
    const rowsByHead = new Map<string, string[]>();
    let bytes = 0;
    const collect: RowVisitor = ({ layout, device }, batch, row) => {
      const text = layout.rowText(device, batch, row);
      const rows = rowsByHead.get(layout.head);
      if (rows === undefined) rowsByHead.set(layout.head, [text]);
      else rows.push(text);
      bytes += bytesOfItem(text);
      return bytes <= page.roomBytes;
    };
    for (const similar of bySimilarTimes(spans, ticksPerSecond))
      if (!(await this.#scan(similar.spans, similar, collect))) return false;
    return page.addAll(rowsByHead, bytes);
  }

  /** Returns false if the visitor has ended the scan. */
  async #scan(spans: readonly Span[], { from, to }: TimeRange, visit: RowVisitor): Promise<boolean> {
    const { storage, after, pacer, signal } = this.#parts;
    const devices = Uint32Array.from(spans, ({ deviceId }) => deviceId);
    const seriesOf = (at: number): readonly ScannedSeries[] => (spans[at] as Span).layout.series;
    for await (const batch of storage.changes.scanAfter(after, { devices, seriesOf, range: { from, to }, signal })) {
      if (batch.kind === "rows" && !visitRows(batch, spans, visit)) return false;
      if (pacer.isDue) await pacer.pace();
    }
    return true;
  }

  #layoutOf(device: string): RowLayout {
    const { schema } = this.#parts.storage;
    if (this.#schemaVersion !== schema.version) this.#layoutsByKind.clear();
    this.#schemaVersion = schema.version;
    const kind = schema.device(device)?.kind ?? 0;
    const whole = this.#layoutsByKind.get(kind) ?? this.#shared(schema.ofDevice(device).map(scannedSeries));
    if (kind !== 0) this.#layoutsByKind.set(kind, whole);
    const matching = this.#patterns.among(device, whole.measurements);
    if (matching.length === whole.series.length) return whole;
    const names = new Set(matching);
    return this.#shared(whole.series.filter(({ measurement }) => names.has(measurement)));
  }

  #shared(series: readonly ScannedSeries[]): RowLayout {
    const layout = new RowLayout(series);
    const known = this.#layouts.get(layout.head) ?? layout;
    this.#layouts.set(layout.head, known);
    return known;
  }
}

function scannedSeries(series: Series): ScannedSeries {
  return { measurement: series.measurement, type: seriesTypeOf(series) };
}

function stepAt({ deviceId }: Span, time: bigint): RowsStep {
  return { kind: "rows", deviceId, time: String(time) };
}

/** Skips the rows that the scan has read only because another span has other times. */
function visitRows(batch: ScanBatch, spans: readonly Span[], visit: RowVisitor): boolean {
  const { runs, times } = batch;
  for (let run = 0; run < runs.count; run++) {
    const span = spans[runs.ids[run] as number] as Span;
    const first = Number(span.from - times.base);
    const last = Number(span.to - times.base);
    for (let row = runs.from[run] as number; row < (runs.to[run] as number); row++) {
      const offset = times.offsets[row] as number;
      if (offset >= first && offset <= last && !visit(span, batch, row)) return false;
    }
  }
  return true;
}

interface SimilarSpans {
  readonly spans: Span[];
  readonly from: bigint;
  to: bigint;
  shortest: bigint;
}

/** A scan has one time range. Spans share a scan only if that range is not much longer than any of them. */
function bySimilarTimes(spans: readonly Span[], slack: bigint): readonly SimilarSpans[] {
  const all: SimilarSpans[] = [];
  for (const span of spans.toSorted((a, b) => (a.from < b.from ? -1 : Number(a.from > b.from)))) {
    const last = all.at(-1);
    const length = span.to - span.from;
    const to = last !== undefined && last.to > span.to ? last.to : span.to;
    const shortest = last !== undefined && last.shortest < length ? last.shortest : length;
    if (last === undefined || to - last.from > 2n * shortest + slack) {
      all.push({ spans: [span], from: span.from, to: span.to, shortest: length });
      continue;
    }
    last.spans.push(span);
    last.to = to;
    last.shortest = shortest;
  }
  for (const similar of all) similar.spans.sort((a, b) => a.deviceId - b.deviceId);
  return all;
}
