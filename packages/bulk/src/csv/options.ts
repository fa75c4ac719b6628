import type { DataTypeName, SeriesTypeName } from "@ringtide/tsfile";
import type { Quotes } from "./parsing/records.ts";

export type DateOrder = "dmy" | "mdy" | "ymd";
export type DecimalSign = "point" | "comma";
/** What the values of a column look like, in the words of IoTDB's -typeInfer. */
export type ValueKind = "boolean" | "int" | "long" | "double";

/** What a user says of a file. What is left out is found in the file. */
export interface ReadOptions {
  /** The device, for titles that are no paths. */
  readonly into?: string | undefined;
  readonly encoding?: string | undefined;
  readonly separator?: string | undefined;
  readonly quotes?: Quotes | undefined;
  /** The names of the columns, with commas, instead of the file's header. */
  readonly header?: string | undefined;
  /** Columns with an empty or repeated header get a name. */
  readonly nameColumns?: true | undefined;
  readonly skipped?: readonly string[] | undefined;
  /** One column, or several with commas. */
  readonly timeColumn?: string | undefined;
  readonly timeFormat?: string | undefined;
  /** The time from which numbers count, or the day of times without a date. */
  readonly start?: string | undefined;
  /** Of dates without one. */
  readonly year?: string | undefined;
  /** One column, or several with commas. */
  readonly deviceColumn?: string | undefined;
  readonly measurementColumn?: string | undefined;
  readonly duplicates?: "last" | undefined;
  /** What stands for no value: `WORD` in all columns but those of texts, `COLUMN=WORD` in that column. */
  readonly nulls?: readonly string[] | undefined;
  readonly columnTypes?: readonly (readonly [column: string, type: SeriesTypeName])[] | undefined;
  readonly dates?: DateOrder | "spreadsheet" | undefined;
  readonly decimal?: DecimalSign | undefined;
  /** Of times that are numbers. */
  readonly unit?: "d" | "h" | "min" | "s" | "ms" | "us" | "ns" | undefined;
  /** Of dates without an offset. */
  readonly zone?: string | undefined;
  readonly types?: Readonly<Partial<Record<ValueKind, DataTypeName>>> | undefined;
}

/** A value of the file, in a message. */
export function shown(text: string): string {
  return `'${text.length > 60 ? `${text.slice(0, 57)}...` : text}'`;
}

/** A copy of a field, to be kept. The field itself would keep its whole piece of the file in memory. */
export function ownText(text: string): string {
  return Buffer.from(text).toString();
}

/** Why a value cannot be taken. It is returned, not thrown: a file may have millions of them. */
export class Refusal {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}
