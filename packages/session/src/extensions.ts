import type { ResultSet } from "@ringtide/query";
import { CALLED, isAggregate, type Statement } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import type { ListStyle } from "./dialects/dialect.ts";
import { showRows } from "./show-rows.ts";

export type Extension = Extract<Statement["kind"], "showFunctions" | "showTriggers">;

/** The column names up to IoTDB 0.13, and from 1.0 on. */
const COLUMNS: Readonly<Record<Extension, readonly [earlier: readonly string[], later: readonly string[]]>> = {
  showFunctions: [
    ["function name", "function type", "class name (UDF)"],
    ["FunctionName", "FunctionType", "ClassName(UDF)", "State"],
  ],
  showTriggers: [
    ["trigger name", "status", "event", "path", "class name", "attributes"],
    ["TriggerName", "Event", "Type", "State", "PathPattern", "ClassName", "NodeID"],
  ],
};

/** Implements SHOW FUNCTIONS and SHOW TRIGGERS. Ringtide has only built-in functions, and no triggers. */
export function showExtensions(kind: Extension, { isLater, functions }: ListStyle): ResultSet {
  const [earlier, later] = COLUMNS[kind];
  const known = kind === "showFunctions" ? CALLED.filter((name) => functions?.has(name) !== false) : [];
  // Built-in functions have no Java class, and are always available.
  const rows = known.toSorted().map((name) => {
    const type = isAggregate(name) ? "native" : "built-in UDTF";
    return [name.toUpperCase(), type, "", "AVAILABLE"];
  });
  const [first = "", ...others] = isLater ? later : earlier;
  return showRows(
    [first, DataType.TEXT, rows.map(([name]) => name)],
    ...others.map((name, at) => [name, DataType.TEXT, rows.map((row) => row[at + 1])] as const),
  );
}
