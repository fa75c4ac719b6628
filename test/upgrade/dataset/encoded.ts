import type { TabletInput } from "@ringtide/client";
import { kindNamed, seeded } from "../../../bench/support/data-kinds.ts";

/** Each of these gets another of the encodings that encoder version 3 added. */
const KINDS = ["switch", "floats-as-doubles", "pages", "scaled", "codes", "log-lines"];

export function encodedColumns(rows: number): TabletInput["columns"] {
  return KINDS.map((kind, i) => {
    const { type, maker } = kindNamed(kind);
    return { name: `s${i}`, type, values: Array.from({ length: rows }, maker(seeded(i))) };
  }) as TabletInput["columns"];
}
