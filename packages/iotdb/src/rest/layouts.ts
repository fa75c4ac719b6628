import { type ErrorCode, isNode, MAX_PATH_LENGTH, RingtideError, splitPath } from "@ringtide/common";
import type { SentRows } from "@ringtide/session";
import { ownPath } from "@ringtide/sql";
import { type RowBatch, SeriesType } from "@ringtide/tsfile";
import { type RejectedValues, shown } from "./rejected-values.ts";

/** The rows of one write. */
export interface Lot {
  /** Set if they can be sent as a row batch, which costs far less than a column for each value. */
  readonly batch?: RowBatch | undefined;
  readonly columns: () => readonly SentRows[];
}

/** What an insert request asks for. */
export interface Insert {
  /** Lots must be written in order, so that a later value of a series and time wins. */
  readonly lots: readonly Lot[];
  readonly isAligned: boolean;
  readonly rejected: RejectedValues;
}

/** Why values cannot be written. It is not an Error, because a request may have one for every record. */
export interface Problem {
  readonly code: ErrorCode;
  readonly reason: string;
}

/** A measurement in Ringtide's spelling, with the type that the request declares. */
export interface Field {
  readonly name: string;
  readonly type: SeriesType;
}

export type Layout = readonly (Field | Problem)[];

const TYPES: ReadonlyMap<string, SeriesType> = new Map(Object.entries(SeriesType));

/** Matches names with types. The lists must be equally long. */
export function layoutOf(names: readonly string[], types: readonly string[], quotesKeywords: boolean): Layout {
  const seen = new Set<string>();
  return names.map((sent, i) => {
    const name = sent.length > 2 * MAX_PATH_LENGTH ? "" : ownPath(sent, quotesKeywords);
    const typeSent = shown(types[i] ?? "");
    const type = TYPES.get(typeSent.toUpperCase());
    if (!isNode(name) || !name.isWellFormed())
      return { code: "PATH_INVALID", reason: `'${shown(sent)}' is not a valid measurement name without backquotes` };
    if (type === undefined)
      return { code: "TYPE_MISMATCH", reason: `${name} has the unknown type '${typeSent}': use ${[...TYPES.keys()]}` };
    if (seen.has(name)) return { code: "TABLET_SHAPE", reason: `${name} occurs twice` };
    seen.add(name);
    return { name, type };
  });
}

/** Converts a device from IoTDB's spelling to Ringtide's. */
export function deviceOf(sent: string, quotesKeywords: boolean): string | Problem {
  const device = sent.length > 2 * MAX_PATH_LENGTH ? sent : ownPath(sent, quotesKeywords);
  try {
    if (splitPath(device).length > 1 && device.isWellFormed()) return device;
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
  }
  const advice = "use a path such as root.plant.pump1, with unusual names in backquotes";
  return { code: "PATH_INVALID", reason: `'${shown(sent)}' is not a valid device: ${advice}` };
}
