import type { DataTypeName, SeriesTypeName } from "@ringtide/tsfile";
import type { Quotes } from "./parsing/records.ts";

export type DateOrder = "dmy" | "mdy" | "ymd";
export type DecimalSign = "point" | "comma";
/** The category of a column's values, as named by IoTDB's -typeInfer. */
export type ValueKind = "boolean" | "int" | "long" | "double";

/** The user's parsing options; omitted ones are detected. Keys and values are hashed into resume files: keep them. */
export interface ReadOptions {
  /** The file is an asset list: it has devices and their tags instead of points. */
  readonly tags?: true;
  /** Show what would be stored, and write nothing. */
  readonly preview?: true | undefined;
  /** Replace points with other values. */
  readonly overwrite?: true | undefined;
  /** Whether the tables of the import share `into`, or each gets a device below it. By default, their times decide. */
  readonly devices?: "shared" | "separate" | undefined;
  /** The file to read in a ZIP archive. */
  readonly entry?: string | undefined;
  /** The sheet to read in a workbook. */
  readonly sheet?: string | undefined;
  /** Not a flag: the text was converted from a sheet, and quotes mark the texts that look like thousands. */
  readonly isSheet?: true;
  /** The device, for headers that are not paths. */
  readonly into?: string | undefined;
  /** An InfluxDB database, or `database/policy`, in place of `into`. */
  readonly database?: string | undefined;
  /** The measurement of all rows, in InfluxDB's sense: the level below the database. */
  readonly measurement?: string | undefined;
  /** One or more comma-separated columns. */
  readonly tagColumn?: string | undefined;
  readonly encoding?: string | undefined;
  readonly separator?: string | undefined;
  readonly quotes?: Quotes | undefined;
  /** Comma-separated column names that replace the file's header. */
  readonly header?: string | undefined;
  /** The number of the header's line, starting at 1. */
  readonly headerLine?: number | undefined;
  /** Generate names for columns with an empty or duplicate header. */
  readonly nameColumns?: true | undefined;
  readonly skipped?: readonly string[] | undefined;
  /** One or more comma-separated columns. */
  readonly timeColumn?: string | undefined;
  readonly timeFormat?: string | undefined;
  /** The origin of elapsed times, or the date for times of day. */
  readonly start?: string | undefined;
  /** The year for dates without one. */
  readonly year?: string | undefined;
  /** One or more comma-separated columns. */
  readonly deviceColumn?: string | undefined;
  readonly measurementColumn?: string | undefined;
  readonly duplicates?: "last" | undefined;
  /** Null markers: `WORD` applies to all non-text columns, and `COLUMN=WORD` to that column. */
  readonly nulls?: readonly string[] | undefined;
  readonly columnTypes?: readonly (readonly [column: string, type: SeriesTypeName])[] | undefined;
  readonly dates?: DateOrder | "spreadsheet" | undefined;
  /** What to do with a sheet's date cells if their day and month seem swapped. */
  readonly dateCells?: "swap" | "keep" | undefined;
  readonly decimal?: DecimalSign | undefined;
  /** The unit of numeric times. */
  readonly unit?: "d" | "h" | "min" | "s" | "ms" | "us" | "ns" | undefined;
  /** The time zone for dates without an offset. */
  readonly zone?: string | undefined;
  readonly types?: Readonly<Partial<Record<ValueKind, DataTypeName>>> | undefined;
}

/** Quotes and shortens text from the file for a message. */
export function shown(text: string): string {
  return `'${text.length > 60 ? `${text.slice(0, 57)}...` : text}'`;
}

/** Copies a field for long-term use. The field is a slice that would keep its entire read buffer in memory. */
export function ownText(text: string): string {
  return Buffer.from(text).toString();
}

/** Why a value is rejected. It is returned instead of thrown, because a file may have millions of them. */
export class Refusal {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}
