import type { ClusterFront } from "@ringtide/cluster";
import { type BrokenRule, hasCode, knows, maxPathLengthOf, pathTooLongError, RingtideError } from "@ringtide/common";
import { findMeasurements, findNamedSeries, type NamedSeries } from "@ringtide/query";
import type { SelectIntoStatement } from "@ringtide/sql";
import { canWiden, DataType, isIntegerType, seriesTypeOf, type Typed, typedAs, typeName } from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import type { WorkingQuery } from "../queries.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { isNumeric } from "./exact-numbers.ts";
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
  readonly #cluster: ClusterFront;
  readonly #guard: Guard;
  /** For each searched measurement, the types and stored names that it has among all possible targets. */
  readonly #variants = new Map<string, readonly NamedSeries[]>();
  #searches = 0;
  #fittedTargets = 0;
  /** The first refusal. Further ones would repeat it in the audit log. */
  #refusal: RingtideError | undefined;

  constructor(run: CheckedRun, cluster: ClusterFront, guard: Guard) {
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
    // During an upgrade, one longer path would fail the lookup of all targets.
    const maxLength = maxPathLengthOf(this.#cluster.metaState);
    for (const target of all)
      if (target.path.length > maxLength) skipped.add(target, pathTooLongError(target.path, maxLength));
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

  /** Changes INT64 series to DOUBLE if their type was inferred. The others keep their type, and refuse fractions. */
  async widen(targets: readonly Target[]): Promise<void> {
    if (targets.length === 0 || !knows(this.#cluster.metaState, "widening")) return;
    const byPath = Map.groupBy(targets, ({ device, measurement }) => `${device}.${measurement}`);
    const { refusals } = await this.#cluster.data.widen({ paths: Array.from(byPath.keys()), onlyInferred: true });
    for (const { path } of refusals) byPath.delete(path);
    for (const target of Array.from(byPath.values()).flat()) target.type = DataType.DOUBLE;
  }

  #fitType(target: Target, series: Typed): void {
    const { session, statement, skipped, isContinuous } = this.#run;
    const { path, column } = target;
    target.type = series.type;
    if (takes(series, column, session.dialect.writes.castsNumbers)) return;
    // The type of a column that devices share depends on which of them exist, so it may change between two runs.
    const isShared = target.sourceDevice !== undefined || statement.select.groupByLevels !== undefined;
    const convertsNumbers = target.total !== undefined || (isContinuous && isShared);
    if (convertsNumbers && isNumeric(series) && isNumeric(column)) return;
    if (series.type === DataType.DOUBLE && isIntegerType(seriesTypeOf(column)) && this.#mayBeWidened(target)) {
      // The leader accepts the integers only if the series was widened.
      target.type = column.type;
      return;
    }
    const have = typeName(seriesTypeOf(column));
    const want = typeName(seriesTypeOf(series));
    const message = `INTO: ${path} is ${want}, but its column ${column.name} is ${have}: use CAST, or another target`;
    const details = { path, have, want, column: column.name };
    skipped.add(target, new RingtideError("TYPE_MISMATCH", message, { details }));
  }

  /** This node may have no replica of the series, or one that lags. */
  #mayBeWidened({ device, measurement }: Target): boolean {
    const { metaState, data } = this.#cluster;
    const local = data.localSchemaOf(device)?.find(device, measurement);
    return local?.type === DataType.DOUBLE ? local.widenedFrom !== undefined : metaState.widenings > 0;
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
    if (this.#searches === MAX_SEARCHES || !knows(this.#cluster.metaState, "streamedDevices")) return;
    const names = new Set(targets.map(({ measurement }) => measurement)).difference(this.#variants);
    if (names.size === 0) return;
    const devices = new Set(pathsOf(statement, session.dialect).writes.map((nodes) => nodes.slice(0, -1).join(".")));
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

function namedByAlias(path: string): RingtideError {
  return new RingtideError("SQL_SEMANTIC", `INTO names ${path} twice: once by its alias`, {
    details: { rule: "intoDuplicateTarget" } satisfies BrokenRule,
  });
}

/** Types with the same storage type accept each other's values, except that not every number is a valid DATE. */
function takes(series: Typed, column: Typed, castsNumbers: boolean): boolean {
  if (series.type === column.type) return series.meaning !== "DATE" || column.meaning === "DATE";
  const areNumbers = series.meaning === undefined && column.meaning === undefined;
  return castsNumbers && areNumbers && canWiden(typeName(column.type), typeName(series.type));
}
