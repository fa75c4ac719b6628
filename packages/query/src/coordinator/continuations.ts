import { firstWhere } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { type ColumnBatch, columnAt, MAX_TIME, MIN_TIME, sliceBatch, timeAt, valueAt } from "@ringtide/tsfile";
import type {
  DevicePart,
  DeviceRun,
  DevicesMessage,
  Fragment,
  ResolvedSeries,
  RowsMessage,
  SetsMessage,
  SetsOperation,
} from "../model.ts";
import { windowGrid } from "../operators/window-grid.ts";
import { intersectRanges } from "../ranges.ts";
import type { ResumedPart } from "../resumed.ts";
import { comparePaths } from "../series.ts";
import type { WindowSpec } from "../window-spec.ts";

/*
 * Derives the fragments that return the rest of an interrupted response. The position is always a key of the result's
 * order (time, device, tag set or path) and never a row number, because writes may have added or removed earlier rows.
 */

export type DataMessage = RowsMessage | DevicesMessage | SetsMessage;

/** What a group has delivered so far. */
export interface Delivered {
  readonly series: readonly ResolvedSeries[];
  /** The last message with rows, devices or tag sets. */
  readonly last: DataMessage | undefined;
  /** The number of rows in `RowsMessage`s. */
  readonly rows: number;
}

/** A request for a part of the rest. The responses to all continuations, in order, form the rest. */
export interface Continuation {
  readonly fragment: Fragment;
  /** The series that the replica must name, if its columns depend on them. */
  readonly series?: readonly ResolvedSeries[] | undefined;
  /** Returns the part of a message that is to be delivered, if any. Without it, all messages are delivered. */
  readonly newIn?: (message: DataMessage) => DataMessage | undefined;
  /** The response ends when the group has delivered this many rows in total. */
  readonly maxRows?: number | undefined;
}

/** Returns no continuation if the response was complete. */
export function continuationsOf(fragment: Fragment, delivered: Delivered): Continuation[] {
  const { operation } = fragment;
  const { series, last } = delivered;
  if (!SELECTS.has(operation.kind)) return last?.kind === "rows" ? afterKey(fragment, last) : [{ fragment }];
  const pinned = { ...fragment, resumed: { series } };
  if (last === undefined) return [{ fragment: pinned, series: fragment.streamsDevices === true ? undefined : series }];
  if (last.kind === "devices") return afterRun(pinned, series, last);
  if (last.kind === "sets") return afterSetRow(pinned, series, last);
  if (fragment.byDevice) return afterListedDevice(pinned, series, last);
  const rest = afterTime(pinned, lastTimeOf(last.batch));
  if (rest === undefined) return [];
  if (operation.kind !== "raw") return [{ fragment: rest, series }];
  // The first replica has skipped the offset.
  const limit = operation.limit === undefined ? undefined : operation.limit - delivered.rows;
  return limit === 0 ? [] : [{ fragment: { ...rest, operation: { ...operation, offset: 0, limit } }, series }];
}

const SELECTS: ReadonlySet<Fragment["operation"]["kind"]> = new Set(["raw", "aggregate", "fill", "sets"]);

function lastTimeOf({ times, rows }: ColumnBatch, row = rows - 1): bigint | undefined {
  return times && timeAt(times, row);
}

/** Narrows a fragment to the rows or windows that follow `time` in the result. Undefined if there can be none. */
function afterTime(fragment: Fragment, time: bigint | undefined): Fragment | undefined {
  const { operation, descending } = fragment;
  if (time === undefined) return undefined;
  if (operation.kind === "raw" || (operation.kind === "sets" && hasPoints(operation))) {
    if (time === (descending ? MIN_TIME : MAX_TIME)) return undefined;
    return within(fragment, descending ? { from: MIN_TIME, to: time - 1n } : { from: time + 1n, to: MAX_TIME });
  }
  if (!("windows" in operation) || operation.windows === undefined) return undefined;
  const grid = windowGrid(operation.windows);
  const window = firstWhere(0, grid.count, (one) => grid.label(one) >= time);
  const [from, to] = descending ? [0, window] : [window + 1, grid.count];
  if (from >= to) return undefined;
  const windows = sliceWindows(operation.windows, from, to);
  return within(
    { ...fragment, operation: { ...operation, windows } },
    { from: grid.first(from), to: grid.last(to - 1) },
  );
}

function hasPoints({ items }: SetsOperation): boolean {
  return items.every(({ name }) => name === undefined);
}

function within(fragment: Fragment, range: TimeRange): Fragment {
  return { ...fragment, range: intersectRanges(fragment.range, range) };
}

/** Returns windows [from, to). */
function sliceWindows(spec: WindowSpec, from: number, to: number): WindowSpec {
  if (spec.kind === "listed") {
    const { firsts, lasts, labels } = spec;
    return { ...spec, firsts: firsts.slice(from, to), lasts: lasts.slice(from, to), labels: labels.slice(from, to) };
  }
  const grid = windowGrid(spec);
  return { ...spec, first: grid.first(from), last: grid.last(to - 1), count: to - from };
}

function ofPart(fragment: Fragment, series: readonly ResolvedSeries[], part: ResumedPart): Fragment {
  return { ...fragment, resumed: { series, part } };
}

/**
 * Streamed devices: the rest of the last device, then the later ones. Each may send as many rows as the first replica
 * could, because the coordinator applies LIMIT and OFFSET across devices itself.
 */
function afterRun(fragment: Fragment, series: readonly ResolvedSeries[], last: DevicesMessage): Continuation[] {
  const { device: key, part, from, rows } = last.runs.at(-1) as DeviceRun;
  const later = { fragment: ofPart(fragment, series, { kind: "after", key }) };
  const { batch } = last.parts[part] as DevicePart;
  const rest = rows === 0 ? undefined : afterTime(fragment, lastTimeOf(batch, from + rows - 1));
  if (rest === undefined) return [later];
  // An empty run would say that the device has no rows at all.
  const newIn = (message: DataMessage) =>
    message.kind === "devices" && message.runs.every((run) => run.rows === 0) ? undefined : message;
  return [{ fragment: ofPart(rest, series, { kind: "only", key }), newIn }, later];
}

/** Like `afterRun`, for devices that are identified by their position among the named series. */
function afterListedDevice(fragment: Fragment, all: readonly ResolvedSeries[], last: RowsMessage): Continuation[] {
  const devices = Array.from(new Set(all.map(({ device }) => device))).sort(comparePaths);
  /** Reads devices [from, to). */
  const ofDevices = (base: Fragment | undefined, from: number, to: number): Continuation[] => {
    if (base === undefined || from >= to) return [];
    const [first, final] = [devices[from] as string, devices[to - 1] as string];
    const series = all.filter(({ device }) => device >= first && device <= final);
    const newIn = (message: DataMessage) =>
      message.kind === "rows" ? { ...message, device: message.device + from } : message;
    return [{ fragment: { ...base, resumed: { series } }, series, newIn }];
  };
  return [
    ...ofDevices(afterTime(fragment, lastTimeOf(last.batch)), last.device, last.device + 1),
    ...ofDevices(fragment, last.device + 1, devices.length),
  ];
}

/**
 * Tag sets: the points of the last set at its last time, the rest of that set, and the later sets. The merge of the sets
 * skips the devices that it already has at that time, and applies the limit of each set.
 */
function afterSetRow(fragment: Fragment, series: readonly ResolvedSeries[], last: SetsMessage): Continuation[] {
  const key = last.sets.at(-1) as string;
  const later = { fragment: ofPart(fragment, series, { kind: "after", key }), series };
  const time = last.batch.rows > (last.ends.at(-2) ?? 0) ? lastTimeOf(last.batch) : undefined;
  if (time === undefined) return [later];
  const operation = { ...(fragment.operation as SetsOperation), keepsEmptySets: false };
  const ofSet = { ...ofPart(fragment, series, { kind: "only", key }), operation };
  const unlimited = { ...ofSet, operation: { ...operation, maxRows: undefined } };
  const atTime = hasPoints(operation) ? within(unlimited, { from: time, to: time }) : undefined;
  const rest = [atTime, afterTime(ofSet, time)].flatMap((one) =>
    one === undefined ? [] : [{ fragment: one, series }],
  );
  return [...rest, later];
}

/**
 * LAST, SHOW and COUNT: rows ascend by their first column. The replica responds from the beginning, and the rows up to
 * the last delivered one are skipped.
 */
function afterKey(fragment: Fragment, last: RowsMessage): Continuation[] {
  // Points without names are the whole response.
  if (last.named !== undefined) return [];
  const { operation } = fragment;
  // Devices are listed in the order of their series.
  const suffix = operation.kind === "listDevices" ? "." : "";
  const keyAt = (batch: ColumnBatch, row: number) => `${valueAt(columnAt(batch, 0), row)}${suffix}`;
  const lastKey = keyAt(last.batch, last.batch.rows - 1);
  // A key of a summary may have several rows. Their lists are merged without duplicates, so all are read again.
  const isNew = (key: string) => key > lastKey || (key === lastKey && operation.kind === "summary");
  const newIn = (message: DataMessage) => {
    if (message.kind !== "rows") return message;
    const { batch } = message;
    const first = firstWhere(0, batch.rows, (row) => isNew(keyAt(batch, row)));
    if (first === batch.rows) return undefined;
    return first === 0 ? message : { ...message, batch: sliceBatch(batch, first, batch.rows) };
  };
  if (!("limit" in operation) || operation.kind === "summary")
    return [{ fragment: { ...fragment, takesPoints: undefined }, newIn }];
  // The replica would count the skipped rows toward the limit, and there may be more of them by now.
  return [
    { fragment: { ...fragment, operation: { ...operation, limit: undefined } }, newIn, maxRows: operation.limit },
  ];
}
