import type { Precision } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";

export type Format = "table" | "csv" | "json";

/** How rows are shown. */
export interface RowStyle {
  readonly format: Format;
  readonly precision: Precision;
  /** Time zone of the times in tables and CSV. */
  readonly zone: string;
  /** Width of the terminal in columns, or 0 for no limit. Wider rows are printed on several lines. */
  readonly width: number;
  /** In CSV, prefixes an apostrophe to strings that a spreadsheet would treat as formulas. */
  readonly forSpreadsheets: boolean;
  /** Called for each CSV string that a spreadsheet would treat as a formula. */
  readonly onFormula: () => void;
}

export interface Printer {
  row(values: readonly (Value | null)[]): void;
  /** Call after the last row. */
  end(): void;
}
