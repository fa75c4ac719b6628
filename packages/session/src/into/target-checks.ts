import { type ClusterApi, widenTargets } from "@ringtide/cluster";
import { type BrokenRule, hasCode, MAX_PATH_LENGTH, parentOf, pathTooLongError, RingtideError } from "@ringtide/common";
import { findMeasurements, findNamedSeries, type NamedSeries } from "@ringtide/query";
import type { SelectIntoStatement } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  convertExactly,
  DataType,
  isNumericType,
  mayBeRounded,
  seriesTypeOf,
  type TypeChange,
  type Typed,
  takeColumn,
  typeAfter,
  typeChangeFor,
  typedAs,
  typeName,
  widensTo,
} from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import type { WorkingQuery } from "../queries.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { type Partition, rowsOfPartition } from "./partitions.ts";
import { pathsOf } from "./paths.ts";
import type { SkippedTargets } from "./skipped-targets.ts";
import type { Target } from "./targets.ts";

/** Targets that are not listed in advance are checked in batches of about this many. */
export const CHECKED_TARGETS = 2000;
/** A search by measurement visits all target devices, so a statement makes few of them, with few patterns. */
const MAX_SEARCHES = 16;
const MAX_SEARCH_PATTERNS = 1000;

interface CheckedRun {
  readonly session: Session;
  readonly statement: SelectIntoStatement;
  readonly request: StatementRequest;
  readonly query: WorkingQuery;
  readonly skipped: SkippedTargets;
  readonly isContinuous: boolean;
}

/** Checks the targets of one statement against the user's privileges and the existing series. */
export class TargetChecks {
  readonly #run: CheckedRun;
  readonly #cluster: ClusterApi;
  readonly #guard: Guard;
  /** For each searched measurement, the types and stored names that it has among all possible targets. */
  readonly #variants = new Map<string, readonly NamedSeries[]>();
  #searches = 0;
  #fittedTargets = 0;
  /** The first refusal. Further ones would repeat it in the audit log. */
  #refusal: RingtideError | undefined;

  constructor(run: CheckedRun, cluster: ClusterApi, guard: Guard) {
    this.#run = run;
    this.#cluster = cluster;
    this.#guard = guard;
  }

  async checkPrivileges(targets: readonly Target[]): Promise<void> {
    const { session, request, skipped } = this.#run;
    const { rights } = this.#guard;
    const missingFor = (some: readonly Target[]) => rights.missingForSeries(session.principal.name, namesOf(some));
    try {
      if (this.#refusal === undefined)
        return await rights.require(session.principal, () => missingFor(targets), request.sql);
    } catch (error) {
      if (!skipped.isEnabled || !hasCode(error, "NO_PERMISSION")) throw error;
      this.#refusal = error;
    }
    for (const target of targets) if (missingFor([target]) !== undefined) skipped.add(target, this.#refusal);
  }

  /**
   * Gives existing targets the names and types of their series, and returns the paths of the series to be written. A
   * series that cannot store its column is skipped with TYPE_MISMATCH.
   */
  async fit(all: readonly Target[]): Promise<readonly string[]> {
    const { session, skipped } = this.#run;
    // One longer path would fail the lookup of all targets.
    for (const target of all)
      if (target.path.length > MAX_PATH_LENGTH) skipped.add(target, pathTooLongError(target.path));
    const targets = all.filter((target) => !skipped.has(target));
    const newTypes = this.#newTypesOf(targets);
    const existing = await this.#findExisting(targets, newTypes);
    const hasAliases = existing.entries().some(([path, series]) => series.path !== path);
    const written = new Set<string>();
    return targets.map((target, at) => {
      const { path } = target;
      const series = existing.size === 0 ? undefined : existing.get(path);
      const storedPath = series?.path ?? path;
      if (hasAliases) {
        const ofDevice = { privilege: "INSERT_TIMESERIES", path: target.device } as const;
        // Aliases need the privilege on the whole device. Keep this text: `iotdb/src/apply-errors.ts` matches it.
        if (storedPath !== path && this.#guard.rights.missing(session.principal.name, [ofDevice]) !== undefined)
          skipped.add(target, new RingtideError("SERIES_EXISTS", `${path} exists as an alias`, { details: { path } }));
        if (written.has(storedPath)) skipped.add(target, namedByAlias(storedPath));
        written.add(storedPath);
        target.measurement = series?.measurement ?? target.measurement;
      }
      if (!target.column.isMissing && !skipped.has(target)) this.#fitType(target, series ?? (newTypes[at] as Typed));
      return storedPath;
    });
  }

  /** Widens the targets that cannot hold a value of the pieces. Those that keep their type reject such values later. */
  async widen(pieces: readonly (readonly [Partition, readonly Target[]])[]): Promise<void> {
    const { session, statement } = this.#run;
    const targets = new Set(pieces.flatMap(([rows, all]) => all.filter((target) => this.#isTooNarrow(target, rows))));
    const pathOf = ({ device, measurement }: Target): string => `${device}.${measurement}`;
    const changeOf = ({ type, column }: Target) => typeChangeFor(type, column.type) as TypeChange;
    // InfluxQL's INTO writes as line protocol does, which never changes a declared type.
    const keepsDeclared = (target: Target): boolean =>
      statement.asLines !== undefined ||
      this.#guard.rights.missing(session.principal.name, [{ privilege: "ALTER_TIMESERIES", path: pathOf(target) }]) !==
        undefined;
    for (const [onlyInferred, some] of Map.groupBy(targets, keepsDeclared)) {
      const changes = new Map(some.map((target) => [pathOf(target), changeOf(target)]));
      const refused = await widenTargets(this.#cluster, changes, { onlyInferred });
      for (const target of some) if (!refused.has(pathOf(target))) target.type = typeAfter(changeOf(target));
    }
  }

  #isTooNarrow(target: Target, partition: Partition): boolean {
    const { statement, skipped } = this.#run;
    const { type, column, place, sourceDevice, range } = target;
    if (typeChangeFor(type, column.type) === undefined || skipped.has(target)) return false;
    const { unfit } = convertExactly(writtenValues(rowsOfPartition(partition), place, range), type);
    // In a column that devices share, such a value may come from a source that is still INT64.
    if (mayBeRounded(unfit) && type === DataType.INT64 && sourceDevice !== undefined)
      return statement.asLines !== undefined;
    return unfit !== undefined;
  }

  #fitType(target: Target, series: Typed): void {
    const { session, statement, skipped, isContinuous } = this.#run;
    const { path, column } = target;
    target.type = series.type;
    if (takes(series, column)) return;
    // The type of a column that devices share depends on which of them exist, so it may change between two runs.
    const isShared = target.sourceDevice !== undefined || statement.select.groupByLevels !== undefined;
    const convertsNumbers = target.total !== undefined || isContinuous || isShared;
    if (convertsNumbers && isNumericType(seriesTypeOf(series)) && isNumericType(seriesTypeOf(column))) return;
    // IoTDB 0.13 rejects a wider target, but widening a series must not break the statements that write to it.
    const takesWider = !session.dialect.writes.separatesQueries || this.#mayBeWidened(target, series);
    if (takesWider && widensTo(seriesTypeOf(column), seriesTypeOf(series))) return;
    const have = typeName(seriesTypeOf(column));
    const want = typeName(seriesTypeOf(series));
    const message = `INTO: ${path} is ${want}, but its column ${column.name} is ${have}: use CAST, or another target`;
    const details = { path, have, want, column: column.name };
    skipped.add(target, new RingtideError("TYPE_MISMATCH", message, { details }));
  }

  /** This node may have no replica of the series, or one that lags. */
  #mayBeWidened({ device, measurement }: Target, { type }: Typed): boolean {
    const { metaState, data } = this.#cluster;
    const local = data.localSchemaOf(device)?.find(device, measurement);
    return local?.type === type ? local.widenedFrom !== undefined : metaState.widenings > 0;
  }

  /** Returns the type that each target gets if it is missing: from a template, or else from its column. */
  #newTypesOf(targets: readonly Target[]): readonly Typed[] {
    const { templates } = this.#cluster.metaState;
    let setting: ReturnType<typeof templates.setOn>;
    return targets.map(({ device, measurement, column }, at) => {
      if (device !== targets[at - 1]?.device) setting = templates.setOn(device);
      const series = setting?.template.series.find((one) => one.measurement === measurement);
      return typedAs(series?.type ?? seriesTypeOf(column));
    });
  }

  /**
   * Looks up the targets that may differ from a new series. A lookup by path costs far more than a write, and in a fleet
   * nearly every measurement has one type and is no alias.
   */
  async #findExisting(
    targets: readonly Target[],
    newTypes: readonly Typed[],
  ): Promise<ReadonlyMap<string, NamedSeries>> {
    const { query } = this.#run;
    if (this.#fittedTargets >= CHECKED_TARGETS) await this.#searchMeasurements(targets);
    this.#fittedTargets += targets.length;
    const mayDiffer = ({ measurement, column }: Target, at: number): boolean => {
      const type = seriesTypeOf(newTypes[at] as Typed);
      const differs = (one: NamedSeries) =>
        one.measurement !== measurement || (!column.isMissing && seriesTypeOf(one) !== type);
      return this.#variants.get(measurement)?.some(differs) ?? true;
    };
    const paths = targets.filter(mayDiffer).map(({ path }) => path);
    return await query.askLeaders((cluster) => findNamedSeries(paths, cluster, query.options));
  }

  async #searchMeasurements(targets: readonly Target[]): Promise<void> {
    const { statement, session, query } = this.#run;
    if (this.#searches === MAX_SEARCHES) return;
    const names = new Set(targets.map(({ measurement }) => measurement)).difference(this.#variants);
    if (names.size === 0) return;
    const devices = new Set(pathsOf(statement, session.dialect).writes.map((nodes) => parentOf(nodes)));
    if (devices.size === 0 || devices.size * names.size > MAX_SEARCH_PATTERNS) return;
    this.#searches++;
    const patterns = Array.from(devices).flatMap((device) => Array.from(names, (name) => `${device}.${name}`));
    try {
      const found = await query.askLeaders((cluster) => findMeasurements(patterns, cluster, query.options));
      for (const name of names) this.#variants.set(name, found.get(name) ?? []);
    } catch (error) {
      // The devices are too diverse, or a pattern is too long. Lookups by path give the same result.
      if (!hasCode(error, "QUERY_TOO_LARGE", "PATH_INVALID")) throw error;
      this.#searches = MAX_SEARCHES;
    }
  }
}

/** Groups consecutive targets by device, so that a privilege on the device is checked once. */
export function namesOf(targets: readonly Target[]): readonly { device: string; measurements: string[] }[] {
  const names: { device: string; measurements: string[] }[] = [];
  for (const { device, measurement } of targets) {
    const last = names.at(-1);
    if (last?.device === device) last.measurements.push(measurement);
    else names.push({ device, measurements: [measurement] });
  }
  return names;
}

/** Leaves out the rows that a continuous query reads only to look back. The rows may be in any order. */
function writtenValues(batch: ColumnBatch, place: number, range: Target["range"]): Column {
  const { rows, times } = batch;
  const column = columnAt(batch, place);
  if (range === undefined || times === undefined) return column;
  const start = Number(range.start - times.base);
  const end = Number(range.end - times.base);
  const written: number[] = [];
  for (let row = 0; row < rows; row++) {
    const offset = times.offsets[row] as number;
    if (offset >= start && offset < end) written.push(row);
  }
  return written.length === rows ? column : takeColumn(column, new Uint32Array(written));
}

function namedByAlias(path: string): RingtideError {
  return new RingtideError("SQL_SEMANTIC", `INTO names ${path} twice: once by its alias`, {
    details: { rule: "intoDuplicateTarget" } satisfies BrokenRule,
  });
}

/** Types with the same storage type accept each other's values, except that not every number is a valid DATE. */
function takes(series: Typed, column: Typed): boolean {
  return series.type === column.type && (series.meaning !== "DATE" || column.meaning === "DATE");
}
