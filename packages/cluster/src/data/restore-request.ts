import { ByteReader, ByteWriter, concatBytes } from "@ringtide/common";
import { type DeletedPart, decodeParts, encodePart } from "@ringtide/engine";

/** Says which listed deletions still apply to restored points. */
export interface RestoreRules {
  /** The deletions that do not apply: those that are or were undone, or all for UNDO … INTO. */
  readonly ignored: readonly number[] | "all";
  /** Log indexes by number, for concurrent deletions that the group may have applied out of the list's order. */
  readonly indexes: readonly (readonly [number: number, index: number])[];
  /** The deletions that an earlier UNDO has left unfinished. It has counted their superseded and covered points. */
  readonly resumed?: readonly number[];
  /** The deletions whose matched series the requests list completely. */
  readonly resolved?: readonly number[];
  /** By number: series with lower ids are older than the deletion. */
  readonly nextSeriesIds?: readonly (readonly [number: number, id: number])[];
}

/** Asks a leader to write those points that have no value and that no later deletion covers. Parts must not overlap. */
export interface RestoreRequest extends RestoreRules {
  readonly epoch: number;
  readonly parts: readonly DeletedPart[];
  /** The series of the same devices that other deletions have matched. Requires the feature `matchedSeries`. */
  readonly matches: readonly DeletedPart[];
}

/** What became of deleted points. Each point counts once. */
export interface RestoreReport {
  restored: number;
  /** Their series has a value at that time. */
  superseded: number;
  covered: number;
  /** Written like restored points, but older than their TTL. */
  expired: number;
  rejected: number;
  /** The number of series that were created again. */
  series: number;
  /** The later deletions that cover points or series. */
  coveredBy: readonly number[];
  /** The deletions of which some points or series were covered or rejected. */
  unfinished: readonly number[];
  /** Why points or aliases were rejected: the first few reasons. */
  problems: readonly string[];
}

const MAX_PROBLEMS = 5;
const COUNTS = ["restored", "superseded", "covered", "expired", "rejected", "series"] as const;

export function emptyReport(): RestoreReport {
  return {
    restored: 0,
    superseded: 0,
    covered: 0,
    expired: 0,
    rejected: 0,
    series: 0,
    coveredBy: [],
    unfinished: [],
    problems: [],
  };
}

export function addReport(total: RestoreReport, more: Partial<RestoreReport>): void {
  for (const count of COUNTS) total[count] += more[count] ?? 0;
  total.coveredBy = union(total.coveredBy, more.coveredBy);
  total.unfinished = union(total.unfinished, more.unfinished);
  total.problems = union(total.problems, more.problems).slice(0, MAX_PROBLEMS);
}

function union<T>(known: readonly T[], more: readonly T[] = []): readonly T[] {
  const added = more.filter((one) => !known.includes(one));
  return added.length === 0 ? known : known.concat(added);
}

export function encodeRestore({ parts, matches, ...rules }: RestoreRequest): Uint8Array {
  const head = JSON.stringify({ ...rules, matchCount: matches.length });
  return concatBytes([new ByteWriter().text(head).view(), ...matches.map(encodePart), ...parts.map(encodePart)]);
}

export function decodeRestore(payload: Uint8Array): RestoreRequest {
  const reader = new ByteReader(payload, "request to restore rows");
  const { matchCount = 0, ...rules } = JSON.parse(reader.text()) as RestoreRules & {
    epoch: number;
    matchCount?: number;
  };
  const all = decodeParts(reader.raw(reader.remaining));
  return { ...rules, matches: all.slice(0, matchCount), parts: all.slice(matchCount) };
}
