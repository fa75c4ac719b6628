import type { Result } from "@ringtide/client";

export type ResultRows = Pick<Result, "columns" | "hasTime" | "batches">;

export const FORMULA_NOTE =
  "note: a spreadsheet would run some of these values as formulas. --for-spreadsheets prevents that; --exact suppresses this note";
