/* Writes the Ringtide statements of a scan. */

import {
  floorDivide,
  hasCode,
  PathPattern,
  type Precision,
  splitPath,
  TICKS_PER_MS,
  ticksLiteral,
} from "@ringtide/common";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { SeriesTable } from "../base/series-table.ts";
import type { DeviceFilter, Scan, TableColumn } from "../base/tables.ts";

/** A part of a scan's range that one statement reads. The bounds are inclusive, and in the cluster's precision. */
export interface Span {
  readonly from: bigint;
  readonly to: bigint;
  readonly isAggregated?: true;
  readonly groupBy?: string;
}

/** The cluster's limit is ten million. */
const MAX_WINDOWS = 9_000_000n;
const DAY_MS = 86_400_000;
/** Longer conditions are not pushed down. */
const MAX_CONDITION_LENGTH = 65_536;
/** The cluster plans a pattern for each device and select item. */
const MAX_PATTERNS = 10_000;

const min = (a: bigint, b: bigint): bigint => (a < b ? a : b);
const max = (a: bigint, b: bigint): bigint => (a > b ? a : b);

/**
 * GROUP BY needs a finite range. An open one is cut to the times that usually have points, and what lies outside is read
 * as rows. That costs less than asking for the first and the last time.
 */
export function spansOf({ range, aggregation }: Scan, aggregates: boolean, precision: Precision): readonly Span[] {
  const perMs = TICKS_PER_MS[precision];
  const tickFrom = (us: bigint): bigint => -floorDivide(-us * perMs, 1000n);
  const from = range.fromUs === undefined ? MIN_TIME : max(MIN_TIME, tickFrom(range.fromUs));
  const to = range.toUs === undefined ? MAX_TIME : min(MAX_TIME, tickFrom(range.toUs + 1n) - 1n);
  if (from > to) return [];
  const windowUs = aggregation?.windowUs ?? 0n;
  if (!aggregates) return [{ from, to }];
  if (windowUs === 0n) return [{ from, to, isAggregated: true }];
  const size = tickFrom(windowUs);
  const last = to - from < MAX_WINDOWS * size && to < MAX_TIME ? to : min(to, BigInt(Date.now() + DAY_MS) * perMs);
  const first = max(from, max(last - MAX_WINDOWS * size, tickFrom(aggregation?.alignedFromUs ?? 0n)));
  const start = floorDivide(first, size) * size;
  if (first > last || last + size >= MAX_TIME) return [{ from, to }];
  const bounds = `${ticksLiteral(start, precision)}, ${ticksLiteral(last + 1n, precision)}`;
  const spans: Span[] = [
    { from, to: first - 1n },
    { from: first, to: last, isAggregated: true, groupBy: ` GROUP BY ([${bounds}), ${size}${precision})` },
    { from: last + 1n, to },
  ];
  return spans.filter((span) => span.from <= span.to);
}

/** Backquotes keep a name such as `time` or `1d` from being read as something else. */
export function nodeText(node: string): string {
  return node.startsWith('"') || node === "**" ? node : `\`${node}\``;
}

export function pathText(path: string): string {
  return new PathPattern(path).nodes.map((node) => (/^[a-z_][\w:]*$/i.test(node) ? node : nodeText(node))).join(".");
}

function literal(text: string): string {
  return `'${text.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
}

/** Returns a name for ALL AS that hides no field. */
export function markerOf({ table }: SeriesTable): string {
  let name = "_row";
  while (table.columns.some(({ key }) => key === name)) name += "_";
  return name;
}

/** Item i is named `c` followed by i. Returns undefined if the filters exclude all devices. */
export function statementOf(
  series: SeriesTable,
  items: readonly string[],
  span: Span,
  scan: Scan,
  precision: Precision,
): string | undefined {
  const source = sourceOf(series, items.length, span, scan, precision);
  const select = items.map((item, at) => `${item} AS c${at}`).join(", ");
  const clause = span.groupBy ?? (scan.limit === undefined ? "" : ` LIMIT ${scan.limit}`);
  return source && `SELECT ${select} ${source}${clause} ALIGN BY DEVICE ALL AS ${markerOf(series)}`;
}

/** It selects all fields, because any of them can make a row the latest. Its `*` also matches the devices below. */
export function lastStatementOf(series: SeriesTable, span: Span, scan: Scan, precision: Precision): string | undefined {
  const source = sourceOf(series, 1, span, scan, precision);
  return source && `SELECT LAST * ${source}`;
}

/** The clauses FROM and WHERE. */
function sourceOf(
  series: SeriesTable,
  items: number,
  span: Span,
  { filters }: Scan,
  precision: Precision,
): string | undefined {
  const listed = listedDevices(series, filters);
  if (listed?.length === 0) return undefined;
  const isShort = listed && listed.length * items <= MAX_PATTERNS && listed.join().length <= MAX_CONDITION_LENGTH;
  const from = (isShort ? listed : series.devices).map(pathText).join(", ");
  const tags = filters.flatMap((filter) => tagCondition(series, filter) ?? []);
  const conditions = tags.join().length > MAX_CONDITION_LENGTH ? [] : tags;
  if (span.from > MIN_TIME) conditions.push(`time >= ${ticksLiteral(span.from, precision)}`);
  if (span.to < MAX_TIME) conditions.push(`time <= ${ticksLiteral(span.to, precision)}`);
  const where = conditions.length === 0 ? "" : ` WHERE ${conditions.join(" AND ")}`;
  return `FROM ${from}${where}`;
}

/** Returns undefined if no filter names the devices. */
function listedDevices({ table, devices }: SeriesTable, filters: Scan["filters"]): readonly string[] | undefined {
  const filter = filters.find(({ column }) => table.columns[column]?.role === "device");
  const patterns = devices.map((text) => new PathPattern(text));
  return filter?.values.filter((path) => matchesAny(patterns, path));
}

export function matchesAny(patterns: readonly PathPattern[], device: string): boolean {
  try {
    // A device's path leaves room for a measurement.
    const nodes = splitPath(`${device}.s`).slice(0, -1);
    return patterns.some((pattern) => pattern.matches(nodes));
  } catch (error) {
    if (hasCode(error, "PATH_INVALID")) return false;
    throw error;
  }
}

function tagCondition({ table, storedTags }: SeriesTable, { column, values }: DeviceFilter): string | undefined {
  const { role, key } = table.columns[column] as TableColumn;
  if (role !== "tag" || storedTags.has(key)) return undefined;
  return `TAGS(${literal(key)}) IN (${values.map(literal).join(", ")})`;
}
