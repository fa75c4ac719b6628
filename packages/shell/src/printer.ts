import type { Precision } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";

export type Format = "table" | "csv" | "json";

/** How rows are shown. */
export interface RowStyle {
  readonly format: Format;
  readonly precision: Precision;
  /** Time zone of the times in tables and CSV. */
  readonly zone: string;
  /** Width of the terminal in columns. Wider rows are printed on several lines. 0: there is no limit. */
  readonly width: number;
  /** In CSV, texts that a spreadsheet would take for formulas get an apostrophe in front. */
  readonly forSpreadsheets: boolean;
  /** Called for each text in CSV that a spreadsheet would take for a formula. */
  readonly onFormula: () => void;
}

export interface Printer {
  row(values: readonly (Value | null)[]): void;
  /** Call after the last row. */
  end(): void;
}
