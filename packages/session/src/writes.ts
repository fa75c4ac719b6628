import type { ClusterApi, Written } from "@ringtide/cluster";
import { PathPattern, type RequestId, RingtideError } from "@ringtide/common";
import type { SeriesFilter, WrittenRow } from "@ringtide/engine";
import { type DeleteDataStatement, fixTime, type InsertStatement, type PathText } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { Deleter } from "./deleter.ts";
import type { Dialect, NeededPaths } from "./dialects/dialect.ts";
import { partlyRefused, withoutRefused, writePartially } from "./partial-writes.ts";
import type { Session } from "./session.ts";

interface HowInserted {
  readonly isAligned: boolean;
  readonly aliasesCount: boolean;
}

/** Says which series a deletion reaches through its paths. */
export interface DeletionReach {
  /** True if a path may end in an alias. */
  readonly aliasesCount: boolean;
  readonly filter?: SeriesFilter;
}

/** Executes the statements that write points, and those that delete series and points. */
export class Writes {
  readonly #cluster: ClusterApi;

  constructor(cluster: ClusterApi) {
    this.#cluster = cluster;
  }

  insert(request: RequestId | undefined, rows: readonly WrittenRow[], how: HowInserted): Promise<Written> {
    return this.#cluster.data.write({ kind: "rows", rows, ...how }, request);
  }

  /** Inserts rows for an IoTDB client; see `SessionService.insertRows`. */
  async insertWhatFits(
    session: Session,
    rows: readonly WrittenRow[],
    how: HowInserted,
    nextRequest = (): RequestId => session.nextRequest(),
  ): Promise<Written> {
    const numbers = session.dialect.writes.newNumbers;
    const { result, refused, error } = await writePartially(
      rows,
      withoutRefused,
      (part, request) => this.#cluster.data.write({ kind: "rows", rows: part, numbers, ...how }, request),
      nextRequest,
    );
    if (refused.length > 0) throw partlyRefused(refused, error?.code, result?.expired);
    return result ?? { affected: 0, redirect: undefined };
  }

  async deleteTimeseries(
    deleter: Deleter,
    { paths, aliasesCount, filter }: DeletionReach & { readonly paths: readonly PathText[] },
    dialect: Dialect,
  ): Promise<Written> {
    const patterns = patternsOf(paths, dialect);
    const affected = await deleter.delete({ kind: "series", patterns, aliasesCount, filter }, () =>
      refuseMissing(patterns, dialect.writes.deletionNeeds.series, filter),
    );
    return { affected, redirect: undefined };
  }

  async deleteData(
    deleter: Deleter,
    statement: DeleteDataStatement & DeletionReach,
    now: bigint,
    dialect: Dialect,
  ): Promise<Written> {
    const from = statement.from === undefined ? MIN_TIME : fixTime(statement.from, now);
    const to = statement.to === undefined ? MAX_TIME : fixTime(statement.to, now);
    if (from > to) return { affected: 0, redirect: undefined };
    const patterns = patternsOf(statement.paths, dialect);
    const { aliasesCount, filter, removesEmpty } = statement;
    const affected = await deleter.delete(
      { kind: "points", patterns, from, to, aliasesCount, filter, removesEmpty },
      () => refuseMissing(patterns, dialect.writes.deletionNeeds.data, filter),
    );
    return { affected, redirect: undefined };
  }

  /** Flushes every data group. Any group may hold devices of any storage group, so the names are only validated. */
  async flush(storageGroups: readonly string[]): Promise<void> {
    const { coordinator, data, metaState } = this.#cluster;
    // Catch up, or a storage group that was just created through another node would be missed.
    if (storageGroups.length > 0) await coordinator.catchUpMetaForWrite();
    const missing = storageGroups.find((name) => metaState.storageGroupOf(name) !== name);
    if (missing !== undefined) throw new RingtideError("STORAGE_GROUP_NOT_FOUND", `${missing} is not a database`);
    await data.flush();
  }
}

/** Converts the paths of a deletion to patterns, according to the dialect. */
export function patternsOf(paths: readonly Pick<PathText, "text">[], { rules }: Dialect): readonly PathPattern[] {
  const { fixesDepth, partialNamesInSelectOnly } = rules;
  const patterns = paths.map(({ text }) => new PathPattern(fixesDepth ? `${text}!` : text));
  const partial = partialNamesInSelectOnly ? patterns.find(({ hasPartialNames }) => hasPartialNames) : undefined;
  if (partial === undefined) return patterns;
  throw new RingtideError("PATH_NOT_FOUND", `${partial.path} does not exist`, { details: { path: partial.path } });
}

/** For a deletion that matched nothing: throws PATH_NOT_FOUND if one of the paths must exist. */
export function refuseMissing(
  patterns: readonly PathPattern[],
  needed: NeededPaths,
  filter: SeriesFilter | undefined,
): void {
  // Like a wildcard, a condition on tags may match nothing.
  if (filter !== undefined && needed !== "all paths") return;
  const missing = patterns.find(({ isExact }) => needed === "all paths" || (needed === "exact paths" && isExact));
  if (missing === undefined) return;
  throw new RingtideError(
    "PATH_NOT_FOUND",
    `no series ${missing.path} exists${filter === undefined ? "" : " with these tags"}`,
    { details: { path: missing.path } },
  );
}

export function writtenRows({ device, measurements, rows }: InsertStatement, now: bigint): readonly WrittenRow[] {
  return rows.map(({ time, values }) => ({
    device,
    time: time === undefined ? undefined : fixTime(time, now),
    measurements,
    values: values.map((value) => (value.kind === "now" ? { kind: "integer", value: fixTime(value, now) } : value)),
  }));
}
