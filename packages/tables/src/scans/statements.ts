/* Writes the Ringtide statements of a scan. */

import { hasCode, PathPattern, type Precision, splitPath, TICKS_PER_MS } from "@ringtide/common";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { SeriesTable } from "../base/series-table.ts";
import type { DeviceFilter, Scan, TableColumn } from "../base/tables.ts";
import { floorDivide } from "./vectors.ts";

/** Inclusive bounds, in the cluster's precision. */
interface TickRange {
  readonly from: bigint;
  readonly to: bigint;
}

/** A part of a scan's range that one statement reads. */
export interface Span extends TickRange {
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
  const window = aggregation?.window;
  if (!aggregates || ((window?.sizeUs ?? 0n) * perMs) % 1000n !== 0n) return [{ from, to }];
  if (window === undefined) return [{ from, to, isAggregated: true }];
  const size = tickFrom(window.sizeUs);
  const origin = tickFrom(window.originUs);
  const last = to - from < MAX_WINDOWS * size && to < MAX_TIME ? to : min(to, BigInt(Date.now() + DAY_MS) * perMs);
  const first = max(from, max(last - MAX_WINDOWS * size, tickFrom(aggregation?.alignedFromUs ?? 0n)));
  const start = origin + floorDivide(first - origin, size) * size;
  if (first > last || last + size >= MAX_TIME) return [{ from, to }];
  const spans: Span[] = [
    { from, to: first - 1n },
    { from: first, to: last, isAggregated: true, groupBy: ` GROUP BY ([${start}, ${last + 1n}), ${size}${precision})` },
    { from: last + 1n, to },
  ];
  return spans.filter((span) => span.from <= span.to);
}

/** Backquotes keep a name such as `time` or `1d` from being read as something else. */
export function nodeText(node: string): string {
  return node.startsWith('"') || node === "**" ? node : `\`${node}\``;
}

function pathText(path: string): string {
  return new PathPattern(path).nodes.map((node) => (/^[a-z_][\w:]*$/i.test(node) ? node : nodeText(node))).join(".");
}

function literal(text: string): string {
  return `'${text.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
}

/** Returns a name for ALL AS that hides no field. */
export function markerOf({ fieldTypes }: SeriesTable): string {
  let name = "_row";
  while (fieldTypes.has(name)) name += "_";
  return name;
}

/** Item i is named `c` followed by i. Returns undefined if the filter excludes all devices. */
export function statementOf(
  series: SeriesTable,
  items: readonly string[],
  span: Span,
  filter: DeviceFilter | undefined,
): string | undefined {
  const listed = filter && listedDevices(series, filter);
  if (listed?.length === 0) return undefined;
  const isShort =
    listed && listed.length * items.length <= MAX_PATTERNS && listed.join().length <= MAX_CONDITION_LENGTH;
  const from = (isShort ? listed : series.devices).map(pathText).join(", ");
  const tags = filter && tagCondition(series, filter);
  const conditions = tags === undefined || tags.length > MAX_CONDITION_LENGTH ? [] : [tags];
  if (span.from > MIN_TIME) conditions.push(`time >= ${span.from}`);
  if (span.to < MAX_TIME) conditions.push(`time <= ${span.to}`);
  const where = conditions.length === 0 ? "" : ` WHERE ${conditions.join(" AND ")}`;
  const select = items.map((item, at) => `${item} AS c${at}`).join(", ");
  return `SELECT ${select} FROM ${from}${where}${span.groupBy ?? ""} ALIGN BY DEVICE ALL AS ${markerOf(series)}`;
}

/** Returns undefined if the filter may hold for other devices than those that it names. */
function listedDevices(series: SeriesTable, filter: DeviceFilter): readonly string[] | undefined {
  if (filter.kind === "in") {
    if (filter.values.length > 0 && series.table.columns[filter.column]?.role !== "device") return undefined;
    const patterns = series.devices.map((text) => new PathPattern(text));
    return filter.values.filter((path) => matchesAny(patterns, path));
  }
  const lists = filter.operands.map((one) => listedDevices(series, one)).filter((list) => list !== undefined);
  if (filter.kind === "and") return lists.sort((a, b) => a.length - b.length)[0];
  return lists.length === filter.operands.length ? lists.flat() : undefined;
}

function matchesAny(patterns: readonly PathPattern[], device: string): boolean {
  try {
    // A device's path leaves room for a measurement.
    const nodes = splitPath(`${device}.s`).slice(0, -1);
    return patterns.some((pattern) => pattern.matches(nodes));
  } catch (error) {
    if (hasCode(error, "PATH_INVALID")) return false;
    throw error;
  }
}

function tagCondition(series: SeriesTable, filter: DeviceFilter): string | undefined {
  if (filter.kind === "in") {
    const { role, key } = series.table.columns[filter.column] as TableColumn;
    if (role !== "tag" || series.storedTags.has(key) || filter.values.length === 0) return undefined;
    return `TAGS(${literal(key)}) IN (${filter.values.map(literal).join(", ")})`;
  }
  const parts = filter.operands.flatMap((one) => tagCondition(series, one) ?? []);
  if (filter.kind === "or" && parts.length < filter.operands.length) return undefined;
  return parts.length <= 1 ? parts[0] : `(${parts.join(` ${filter.kind.toUpperCase()} `)})`;
}
