import type { DataTypeName } from "@ringtide/tsfile";
import type { Quotes } from "./records.ts";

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
  readonly timeColumn?: string | undefined;
  readonly dates?: DateOrder | "spreadsheet" | undefined;
  readonly decimal?: DecimalSign | undefined;
  /** Of times that are numbers. */
  readonly unit?: "s" | "ms" | "us" | "ns" | undefined;
  /** Of dates without an offset. */
  readonly zone?: string | undefined;
  readonly types?: Readonly<Partial<Record<ValueKind, DataTypeName>>> | undefined;
}

/** A value of the file, in a message. */
export function shown(text: string): string {
  return `'${text.length > 60 ? `${text.slice(0, 57)}...` : text}'`;
}

/** Why a value cannot be taken. It is returned, not thrown: a file may have millions of them. */
export class Refusal {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}
