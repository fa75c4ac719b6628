import type { ExpiredRows, NewSeries } from "@ringtide/cluster";
import { type ErrorCode, hasCode, type RequestId, RingtideError, splitSeries } from "@ringtide/common";
import type { WrittenRow } from "@ringtide/engine";

/** A series that rejected its values, while the rest of the write succeeded. */
export interface RefusedSeries {
  readonly path: string;
  readonly code: ErrorCode;
  readonly message: string;
  /** The type of the values and the type of the series, if known. */
  readonly have: string | undefined;
  readonly want: string | undefined;
  /** The timestamps of the rejected rows. Undefined means all rows. */
  readonly times: ReadonlySet<string> | undefined;
}

/**
 * Writes without the values that their series reject, as IoTDB clients expect: a row with one bad value keeps its good
 * ones. `without` returns the remainder: undefined if it is empty, and the same object if nothing was removed. Each
 * round removes something, so the loop ends. All rounds share one request number, so a group that has already applied
 * its part does not write it again.
 */
export async function writePartially<Part extends object, Result>(
  all: Part,
  without: (part: Part, refused: readonly RefusedSeries[]) => Part | undefined,
  write: (part: Part, request: RequestId) => Promise<Result>,
  nextRequest: () => RequestId,
): Promise<{
  readonly result: Result | undefined;
  readonly refused: readonly RefusedSeries[];
  /** The first rejection. */
  readonly error: RingtideError | undefined;
}> {
  const refused: RefusedSeries[] = [];
  let first: RingtideError | undefined;
  let isRepeated = false;
  let request = nextRequest();
  for (let part: Part | undefined = all; part !== undefined; ) {
    try {
      return { result: await write(part, request), refused, error: first };
    } catch (error) {
      if (!hasCode(error, "TYPE_MISMATCH", "VALUE_OUT_OF_RANGE", "SERIES_LIMIT")) throw error;
      const series = refusedSeries(error);
      if (series.length === 0) {
        // The series was created concurrently, and the next error will name it. The group remembers this outcome, so
        // the retry needs a new number.
        if (isRepeated) throw error;
        isRepeated = true;
        request = nextRequest();
        continue;
      }
      const left = without(part, series);
      if (left === part) throw error;
      for (const one of series) refused.push(one);
      first ??= error;
      part = left;
    }
  }
  return { result: undefined, refused, error: first };
}

/** Returns the series that a write error lists. If the list was truncated, the next round reports the rest. */
export function refusedSeries({ code, message, details }: RingtideError): readonly RefusedSeries[] {
  if (code === "SERIES_LIMIT") return seriesOverLimit(details);
  const { path, refused = path === undefined ? [] : [{ ...details, message }] } = details;
  if (!Array.isArray(refused)) return [];
  return refused.flatMap((series: Readonly<Record<string, unknown>>) =>
    typeof series["path"] !== "string"
      ? []
      : {
          path: series["path"],
          code,
          message: String(series["message"]),
          have: typeof series["have"] === "string" ? series["have"] : undefined,
          want: typeof series["want"] === "string" ? series["want"] : undefined,
          times: Array.isArray(series["times"]) ? new Set(series["times"].map(String)) : undefined,
        },
  );
}

function seriesOverLimit({ newSeries, reason }: RingtideError["details"]): readonly RefusedSeries[] {
  if (!Array.isArray(newSeries)) return [];
  return (newSeries as readonly NewSeries[]).flatMap(([device, measurements]) =>
    measurements.map((measurement): RefusedSeries => {
      const path = `${device}.${measurement}`;
      const message = `cannot create ${path}: ${reason}`;
      return { path, code: "SERIES_LIMIT", message, have: undefined, want: undefined, times: undefined };
    }),
  );
}

/** Returns the rows without the values that their series rejected. */
export function withoutRefused(
  rows: readonly WrittenRow[],
  refused: readonly RefusedSeries[],
): readonly WrittenRow[] | undefined {
  const byPath = new Map(refused.map((series) => [series.path, series]));
  const isRefused = ({ device, time }: WrittenRow, measurement: string) => {
    const series = byPath.get(`${device}.${measurement}`);
    return series !== undefined && series.times?.has(String(time)) !== false;
  };
  let isSame = true;
  const left = rows.flatMap((row) => {
    const kept = row.measurements.map((measurement) => !isRefused(row, measurement));
    if (!kept.includes(false)) return [row];
    isSame = false;
    if (!kept.includes(true)) return [];
    const isKept = (_: unknown, i: number) => kept[i] === true;
    return [{ ...row, measurements: row.measurements.filter(isKept), values: row.values.filter(isKept) }];
  });
  if (isSame) return rows;
  return left.length === 0 ? undefined : left;
}

/** The error for a write that was partly rejected. */
class PartlyRefused extends RingtideError {
  readonly refused: readonly RefusedSeries[];
  /** The expired rows in the part that was written. */
  readonly expired: ExpiredRows | undefined;

  constructor(refused: readonly RefusedSeries[], code: ErrorCode, message: string, expired: ExpiredRows | undefined) {
    super(code, message);
    this.expired = expired;
    this.refused = refused;
  }
}

/** Builds the error for a partly rejected write, with the first rejection's `code`. The text is IoTDB's: keep it. */
export function partlyRefused(
  refused: readonly RefusedSeries[],
  code: ErrorCode = refused[0]?.code === "SERIES_LIMIT" ? "SERIES_LIMIT" : "TYPE_MISMATCH",
  expired?: ExpiredRows,
): RingtideError {
  const names = new Set(refused.map(({ path }) => splitSeries(path).measurement));
  const message = `failed to insert measurements [${[...names].join(", ")}] caused by ${refused[0]?.message}`;
  return new PartlyRefused(refused, code, message, expired);
}

/** Returns the expired rows among those that a partly rejected write has written. */
export function expiredIn(error: unknown): ExpiredRows | undefined {
  return error instanceof PartlyRefused ? error.expired : undefined;
}

/** Returns the series that rejected their values, or undefined for other errors. */
export function refusedIn(error: unknown): readonly RefusedSeries[] | undefined {
  return error instanceof PartlyRefused ? error.refused : undefined;
}
