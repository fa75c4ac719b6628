import type { Value } from "@ringtide/tsfile";
import { cellOf, HeldModel, hasSeries } from "./held-model.ts";
import {
  ALL_TIME,
  aggregatesLocf,
  type Cell,
  type HeldQuery,
  type Item,
  isHeldAggregate,
  joinsMachines,
  type Layout,
} from "./held-query.ts";
import { type Machine, type Plant, sortedTimes } from "./random-plant.ts";

/* Arranges the model's values as the rows of a result, and compares them with an actual one. */

export interface HeldRow {
  readonly time: bigint | undefined;
  readonly values: readonly (Value | null)[];
  /** In an expected row, the scale of the terms that each value adds up. It is 1 by default. */
  readonly scales?: readonly number[];
}

interface Column {
  readonly item: Item;
  readonly machines: readonly Machine[];
}

function byLine(machines: readonly Machine[]): Machine[][] {
  return [...Map.groupBy(machines, ({ line }) => line).values()];
}

function isRaw({ items }: HeldQuery): boolean {
  return items[0]?.aggregate === undefined;
}

/** Side by side, most items have no column for a machine that lacks one of their series. */
function hasColumn(machine: Machine, item: Item, layout: Layout): boolean {
  if (isHeldAggregate(item)) return hasSeries(machine, item.term);
  const takesNulls = aggregatesLocf(item) && (item.aggregate === "avg" || layout === "level");
  return item.term.uses
    .slice(0, takesNulls ? 1 : undefined)
    .every(({ measurement }) => machine.points.has(measurement));
}

function columnsOf({ items, layout }: HeldQuery, machines: readonly Machine[]): Column[] {
  if (!joinsMachines(layout)) return items.map((item) => ({ item, machines }));
  return items.flatMap((item) => {
    const complete = machines.filter((machine) => hasColumn(machine, item, layout));
    // The columns of the devices that have the first series come first.
    const rankOf = ({ points }: Machine): number =>
      item.term.uses.findIndex(({ measurement }) => points.has(measurement));
    const ranked = complete.toSorted((a, b) => rankOf(a) - rankOf(b));
    const groups = layout === "level" ? byLine(ranked) : ranked.map((machine) => [machine]);
    return groups.map((group) => ({ item, machines: group }));
  });
}

/** The rows of a device, a tag set or the whole result, each starting with `keys`. */
function partitionRows(
  model: HeldModel,
  query: HeldQuery,
  machines: readonly Machine[],
  keys: readonly Cell[],
): HeldRow[] {
  const columns = columnsOf(query, machines);
  const rows: HeldRow[] = [];
  if (isRaw(query)) {
    const timesOf = (machine: Machine): bigint[] =>
      model.rowTimes(machine, ALL_TIME).filter((time) => query.items.some((item) => model.reads(machine, item, time)));
    const own = new Map(
      columns.flatMap((column) => column.machines).map((machine) => [machine, new Set(timesOf(machine))]),
    );
    for (const time of sortedTimes([...own.values()].flatMap((times) => [...times]))) {
      const values = columns.map(({ item, machines: [first] }) => {
        const machine = first as Machine;
        // Only a held value shows in the rows of other machines.
        const isHeld = item.term.uses.every(({ hasLocf }) => hasLocf);
        const isShown = isHeld ? model.passesAt(machine, time) : own.get(machine)?.has(time);
        return isShown ? model.rowValue(machine, item, time) : null;
      });
      if (values.some((value) => value !== null)) rows.push({ time, values: [...keys, ...values] });
    }
  } else {
    const scales = [...keys.map(() => 1), ...columns.map(({ item }) => model.scaleOf(item))];
    for (const window of query.windows?.list ?? [{ ...ALL_TIME, time: undefined }]) {
      const values = columns.map((column) => model.aggregate(column.machines, column.item, window));
      rows.push({ time: window.time, values: [...keys, ...values], scales });
    }
  }
  return query.descending ? rows.reverse() : rows;
}

export function expectedRows(plant: Plant, query: HeldQuery): HeldRow[] {
  const model = new HeldModel(plant, query);
  const { layout, items, page, descending } = query;
  const paged = (rows: HeldRow[]): HeldRow[] => (page ? rows.slice(page.offset, page.offset + page.limit) : rows);
  const ofLine = (machines: Machine[]): HeldRow[] => partitionRows(model, query, machines, [machines[0]?.line ?? null]);
  const selected = model.machines.filter((machine) => items.some(({ term }) => hasSeries(machine, term)));
  if (layout === "device") return paged(selected.flatMap((one) => partitionRows(model, query, [one], [one.device])));
  if (layout === "tag groups") {
    const lines = byLine(selected).map(ofLine);
    return paged((lines[0] ?? []).flatMap((_, window) => lines.map((rows) => rows[window] as HeldRow)));
  }
  if (layout !== "tag sets") return paged(partitionRows(model, query, model.machines, []));
  if (!isRaw(query)) return byLine(selected).flatMap((machines) => paged(ofLine(machines)));
  const byTime = (a: HeldRow, b: HeldRow): number => Number((a.time ?? 0n) - (b.time ?? 0n)) * (descending ? -1 : 1);
  return byLine(selected).flatMap((machines) => machines.flatMap((one) => ofLine([one])).sort(byTime));
}

function rowText(row: HeldRow | undefined): string {
  return row === undefined ? "no row" : `${row.time}: ${row.values.map(String).join(", ")}`;
}

/** Removes what ALIGN BY TAGS leaves open: the order within one time, and whether a set without values has rows. */
function normalized(query: HeldQuery, rows: readonly HeldRow[]): readonly HeldRow[] {
  if (query.layout !== "tag sets" && query.layout !== "one set") return rows;
  if (isRaw(query)) {
    const ties = Map.groupBy(rows, ({ time, values }) => `${time} ${String(values[0])}`);
    return [...ties.values()].flatMap((tie) => tie.sort((a, b) => (rowText(a) < rowText(b) ? -1 : 1)));
  }
  const keyCount = query.layout === "tag sets" ? 1 : 0;
  const hasValue = ({ values }: HeldRow): boolean =>
    query.items.some(({ aggregate }, at) =>
      aggregate === "count" ? Number(values[keyCount + at]) > 0 : values[keyCount + at] !== null,
    );
  const sets = Map.groupBy(rows, ({ values }) => values.slice(0, keyCount).join());
  return [...sets.values()].filter((set) => set.some(hasValue)).flat();
}

export function isClose(a: Cell, b: Cell, scale = 1): boolean {
  if (typeof a !== "number" || typeof b !== "number") return a === b;
  // A mean of values with both signs may be 0 except for rounding.
  return Math.abs(a - b) <= 1e-12 * Math.abs(b) + 1e-13 * scale;
}

function isSameRow(a: HeldRow | undefined, b: HeldRow | undefined): boolean {
  if (a === undefined || b === undefined || a.time !== b.time || a.values.length !== b.values.length) return false;
  return a.values.every((value, at) => isClose(cellOf(value), cellOf(b.values[at] ?? null), b.scales?.[at]));
}

/** Describes the first row that differs, if there is one. */
export function firstDifference(
  query: HeldQuery,
  actual: readonly HeldRow[],
  expected: readonly HeldRow[],
): string | undefined {
  const left = normalized(query, actual);
  const right = normalized(query, expected);
  for (let at = 0; at < Math.max(left.length, right.length); at++)
    if (!isSameRow(left[at], right[at])) return `row ${at} is (${rowText(left[at])}), expected (${rowText(right[at])})`;
  return undefined;
}
