import type { RowWindows } from "@ringtide/sql";
import type { Value } from "@ringtide/tsfile";

type Keep = Extract<RowWindows, { kind: "condition" }>["keep"];

export interface PlainRow {
  readonly time: bigint;
  /** The value of the expression that determines where windows end. */
  readonly decider: Value | null;
}

/** Splits rows into windows, one row at a time. Shares nothing with the code under test. */
export function cutRows<Row extends PlainRow>(rows: readonly Row[], windows: RowWindows): Row[][] {
  if (windows.kind === "episode") throw new Error("episodes have their own model");
  const ignoresNull = windows.kind !== "session" && windows.ignoresNull;
  const seen = rows.filter(({ decider }) => decider !== null || !ignoresNull);
  const cut: Row[][] = [];
  let before: Row | undefined;
  for (const row of seen) {
    const last = cut.at(-1);
    if (windows.kind !== "condition" || row.decider === true) {
      if (last !== undefined && before !== undefined && belongs(windows, row, last, before)) last.push(row);
      else cut.push([row]);
    }
    before = row;
  }
  if (windows.kind === "count") return cut.filter((window) => window.length === windows.rows);
  if (windows.kind !== "condition") return cut;
  return cut.filter(({ length }) => isKept(length, windows.keep));
}

/** Whether a number of rows is one that KEEP allows. */
export function isKept(length: number, { comparison, rows }: Keep): boolean {
  if (comparison === "=") return length === rows;
  if (comparison === "!=") return length !== rows;
  return (comparison.startsWith("<") ? length < rows : length > rows) || (comparison.endsWith("=") && length === rows);
}

function belongs(
  windows: Exclude<RowWindows, { kind: "episode" }>,
  row: PlainRow,
  window: readonly PlainRow[],
  before: PlainRow,
): boolean {
  const first = window[0]?.decider ?? null;
  switch (windows.kind) {
    case "variation":
      if (windows.delta === 0 || first === null || row.decider === null) return row.decider === first;
      return (
        Math.abs(
          typeof first === "bigint" ? Number(BigInt(row.decider) - first) : Number(row.decider) - Number(first),
        ) <= windows.delta
      );
    case "condition":
      return before.decider === true;
    case "session": {
      const distance = row.time - before.time;
      return (distance < 0n ? -distance : distance) <= windows.gap;
    }
    case "count":
      return window.length < windows.rows;
  }
}
