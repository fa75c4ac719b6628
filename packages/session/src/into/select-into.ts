import { type ClusterFront, type ExpiredRows, requireWritable } from "@ringtide/cluster";
import {
  assert,
  type BrokenRule,
  hasCode,
  maxPathLengthOf,
  Pacer,
  PathPattern,
  pathTooLongError,
  RingtideError,
  randomId,
  splitPath,
  splitSeries,
} from "@ringtide/common";
import type { DeviceBlock } from "@ringtide/engine";
import { findNamedSeries, type ResultSources, readPaths } from "@ringtide/query";
import { formatTimestamp, type SelectIntoStatement, seriesIn, setIntoOf } from "@ringtide/sql";
import { canWiden, seriesTypeOf, type Typed, typedAs, typeName } from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import { expiredNote } from "../expired-rows.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Queries, WorkingQuery } from "../queries.ts";
import type { StatementRequest, StatementResult } from "../requests.ts";
import type { Session } from "../session.ts";
import { type BlockStyle, type TargetBlock, TargetBlocks } from "./blocks.ts";
import { isNumeric } from "./exact-numbers.ts";
import { pathsOf } from "./paths.ts";
import { PatternIndex } from "./pattern-index.ts";
import { showWritten } from "./report.ts";
import { SetBlocks } from "./set-blocks.ts";
import { SetTargets } from "./set-targets.ts";
import { SkippedTargets } from "./skipped-targets.ts";
import { bytesOf, TargetWriter } from "./target-writer.ts";
import { bytesOfTargets, type RangeOf, TARGET_BYTES, type Target, targetsOf } from "./targets.ts";
import { skippingOtherTypes } from "./wildcard-types.ts";
import { WriteNumbers } from "./write-numbers.ts";

type Templates = ClusterFront["metaState"]["templates"];

/** Called when the targets are known, before the first write. With ALIGN BY TAGS, it gets one entry per column. */
export type OnTargets = (
  targets: readonly Target[],
  sources: ResultSources,
  notesOfQuery: readonly string[],
  notesOfStatement: readonly string[],
) => RangeOf;

/** What a statement is about to write. */
interface Output {
  readonly targets: readonly Target[];
  readonly blocks: AsyncIterable<TargetBlock>;
  /** True if the query may read what it writes. */
  readonly isRead: boolean;
}

interface RunOptions {
  readonly numbers: WriteNumbers;
  readonly onTargets: OnTargets | undefined;
  /** Nobody sees the error of a continuous query in time, so its run succeeds without the targets that it cannot write. */
  readonly isContinuous: boolean;
}

export interface IntoOutcome {
  readonly targets: readonly Target[];
  readonly expired: ExpiredRows | undefined;
  /** Notes on the series that were not read, and on those that were not written. */
  readonly skippedSources: readonly string[];
  readonly skippedTargets: readonly string[];
  /** The names of the columns whose series do not exist. */
  readonly emptyColumns: readonly string[];
}

/** One execution of a statement. */
interface Run extends RunOptions {
  readonly skipped: SkippedTargets;
  readonly session: Session;
  readonly statement: SelectIntoStatement;
  readonly request: StatementRequest;
  readonly writer: TargetWriter;
  readonly query: WorkingQuery;
  readonly pacer: Pacer;
  /** Notes about the statement itself. */
  readonly notes: readonly string[];
}

/** Executes SELECT INTO, as a query that keeps its concurrency slot until its rows are written as blocks. */
export class SelectInto {
  readonly #options: SessionServiceOptions;
  readonly #queries: Queries;
  readonly #guard: Guard;
  /** Groups remember a limited number of sessions, so a statement reuses the write session of a finished one. */
  readonly #unusedNumbers: WriteNumbers[] = [];

  constructor(options: SessionServiceOptions, queries: Queries, guard: Guard) {
    this.#options = options;
    this.#queries = queries;
    this.#guard = guard;
  }

  /** Runs the statement, and returns the result that the session's dialect expects. */
  async answer(
    session: Session,
    statement: SelectIntoStatement,
    request: StatementRequest,
    now: bigint,
  ): Promise<StatementResult> {
    const numbers = this.#unusedNumbers.pop() ?? new WriteNumbers(randomId(this.#options.random));
    try {
      const notes: string[] = [];
      const onTargets: OnTargets = (_, __, ofQuery, ofStatement) => {
        notes.push(...ofStatement);
        // A misspelled key would otherwise merge all sets unnoticed, because the result does not list them.
        if (statement.select.alignByTags !== undefined) notes.push(...ofQuery);
        return () => undefined;
      };
      const how = { numbers, onTargets, isContinuous: false };
      const { targets, expired, skippedSources } = await this.run(session, statement, request, now, how);
      if (statement.select.alignByTags === undefined) notes.push(...skippedSources);
      if (expired !== undefined) notes.push(expiredNote(expired, this.#options.precision, session.zone));
      const { writes, lists } = session.dialect;
      if (writes.separatesQueries)
        return {
          kind: "done",
          affected: targets.reduce((sum, { written }) => sum + written, 0),
          redirect: undefined,
          expired,
          notes,
        };
      const rows = { ...showWritten(targets, statement.select, lists), notes };
      return { kind: "rows", rows, served: () => "", expired };
    } finally {
      this.#unusedNumbers.push(numbers);
    }
  }

  /** Settles only when no write is in flight any more. An error reports what was already written. */
  async run(
    session: Session,
    written: SelectIntoStatement,
    request: StatementRequest,
    now: bigint,
    how: RunOptions,
  ): Promise<IntoOutcome> {
    const { cluster, clock } = this.#options;
    requireWritable(cluster.metaState);
    const { statement, notes } = skippingOtherTypes(written, session.dialect.answers, cluster.metaState);
    // Tag sets have no check before the first write, so the other sets are completed before an error is reported.
    const skipped = new SkippedTargets(how.isContinuous || statement.select.alignByTags !== undefined);
    const writer = new TargetWriter(async (blocks, isAligned) => {
      await this.#requireRights(session, blocks, request.sql);
      return how.numbers.write((id) => cluster.data.write({ kind: "blocks", blocks, isAligned }, id));
    }, skipped);
    const watch = this.#guard.watch(session.principal, statement.select);
    try {
      return await this.#queries.use({ session, statement: statement.select, request, now, watch }, (query) =>
        this.#write({ ...how, session, statement, request, writer, skipped, query, pacer: new Pacer(clock), notes }),
      );
    } catch (error) {
      throw await writer.explain(error);
    }
  }

  #requireRights(
    { principal }: Session,
    written: readonly Pick<DeviceBlock, "device" | "measurements">[],
    sql: string,
  ): Promise<void> {
    const { rights } = this.#guard;
    return rights.require(principal, () => rights.missingForSeries(principal.name, written), sql);
  }

  async #write(run: Run): Promise<IntoOutcome> {
    const { statement, request, writer, query, skipped, isContinuous } = run;
    const sources = query.rows.sources?.();
    assert(sources !== undefined, "a SELECT knows its sources");
    const targetBytes = bytesOfTargets(sources);
    requireMemory(query, targetBytes, "INTO has too many targets");
    const { targets, blocks, isRead } =
      statement.select.alignByTags === undefined
        ? await this.#outputOf(run, sources)
        : this.#outputOfSets(run, sources);
    if (isRead) requireFirstAttempt(request);
    const ready = isRead ? await complete(blocks, query, targetBytes) : blocks;
    if (!isContinuous) skipped.throwIfAny();
    for await (const block of ready) {
      query.check();
      await writer.add(block);
    }
    query.check();
    await writer.finish();
    // If no target can be written, waiting costs the others nothing, and a corrected query catches up.
    const hasTarget = targets.some((target) => !target.column.isMissing && !skipped.has(target));
    if (!isContinuous || !hasTarget) skipped.throwIfAny();
    return {
      targets,
      expired: writer.expired,
      skippedSources: query.rows.skipNotes ?? [],
      skippedTargets: skipped.notes,
      emptyColumns: sources.columns.flatMap(({ name, isMissing }) => (isMissing ? name : [])),
    };
  }

  async #outputOf(run: Run, sources: ResultSources): Promise<Output> {
    const { statement, query, pacer, skipped } = run;
    const targets = await targetsOf(statement, sources, pacer, skipped);
    await this.#checkPrivileges(targets, run);
    const existing = await this.#fit(targets, run);
    const rangeOf = run.onTargets?.(targets, sources, query.rows.notes ?? [], run.notes);
    for (const target of targets) target.range = rangeOf?.(target);
    return { targets, blocks: this.#blocksOf(targets, run), isRead: await readsAny(existing, sources, run) };
  }

  async #checkPrivileges(targets: readonly Target[], { session, request, skipped }: Run): Promise<void> {
    const named = targets.map(({ device, measurement }) => ({ device, measurements: [measurement] }));
    try {
      await this.#requireRights(session, named, request.sql);
    } catch (error) {
      if (!skipped.isEnabled || !hasCode(error, "NO_PERMISSION")) throw error;
      for (const [at, one] of named.entries())
        if (this.#guard.rights.missingForSeries(session.principal.name, [one]) !== undefined)
          skipped.add(targets[at], error);
    }
  }

  /** The statement has required the privilege on the parent of all targets, so their names need no check here. */
  #outputOfSets(run: Run, sources: ResultSources): Output {
    const { session, statement, query, pacer } = run;
    const targets = new SetTargets(setIntoOf(statement), sources.columns, run.skipped);
    const blocks = new SetBlocks({
      targets,
      pacer,
      style: this.#styleOf(run),
      rangeOf: run.onTargets?.(targets.totals, sources, query.rows.notes ?? [], run.notes),
      fit: (some) => this.#fit(some, run),
      timeText: (ticks) => formatTimestamp(ticks, this.#options.precision, session.zone),
    });
    return { targets: targets.totals, blocks: blocks.of(query.rows), isRead: mayReadTargetDevices(run) };
  }

  #fit(targets: readonly Target[], run: Run): Promise<ReadonlySet<string>> {
    // During an upgrade, one longer path would fail the lookup of all targets.
    const maxLength = maxPathLengthOf(this.#options.cluster.metaState);
    for (const target of targets)
      if (target.path.length > maxLength) run.skipped.add(target, pathTooLongError(target.path, maxLength));
    const valid = targets.filter((target) => !run.skipped.has(target));
    return fitToSeries(valid, run, this.#guard, this.#options.cluster.metaState.templates);
  }

  #styleOf({ query, skipped }: Run): BlockStyle {
    const { timesOrdered, descending } = query.rows;
    return { timesOrdered, descending, skipped, encoderVersion: this.#options.cluster.metaState.encoderVersion };
  }

  async *#blocksOf(targets: readonly Target[], run: Run): AsyncGenerator<TargetBlock> {
    const { query, pacer } = run;
    if (targets.length === 0) return;
    const blocks = new TargetBlocks(targets, this.#styleOf(run));
    for await (const batch of query.rows.batches)
      for (const block of blocks.of(batch)) {
        yield block;
        if (pacer.isDue) await pacer.pace();
      }
  }
}

/**
 * Gives existing targets the names and types of their series, and returns the paths of the series to be written. A series
 * that cannot store its column is skipped with TYPE_MISMATCH.
 */
async function fitToSeries(
  targets: readonly Target[],
  { session, statement, query, skipped, isContinuous }: Run,
  { rights }: Guard,
  templates: Templates,
): Promise<ReadonlySet<string>> {
  const paths = targets.map(({ path }) => path);
  const existing = await query.askLeaders((cluster) => findNamedSeries(paths, cluster, query.options));
  const written = new Set<string>();
  // The type of a column that devices share depends on which of them exist, so it may change between two runs.
  const { alignByTags, alignByDevice, groupByLevels } = statement.select;
  const convertsNumbers = alignByTags !== undefined || (isContinuous && (alignByDevice || groupByLevels !== undefined));
  for (const target of targets) {
    const { path, column } = target;
    const series = existing.get(path) ?? { ...target, ...newTypeOf(target, templates) };
    const ofDevice = { privilege: "INSERT_TIMESERIES", path: target.device } as const;
    // Aliases need the privilege on the whole device. Keep this text: `iotdb/src/apply-errors.ts` matches it.
    if (series.path !== path && rights.missing(session.principal.name, [ofDevice]) !== undefined)
      skipped.add(target, new RingtideError("SERIES_EXISTS", `${path} exists as an alias`, { details: { path } }));
    target.measurement = series.measurement;
    if (written.has(series.path))
      skipped.add(
        target,
        new RingtideError("SQL_SEMANTIC", `INTO names ${series.path} twice: once by its alias`, {
          details: { rule: "intoDuplicateTarget" } satisfies BrokenRule,
        }),
      );
    written.add(series.path);
    if (column.isMissing || skipped.has(target)) continue;
    const [have, want] = [typeName(seriesTypeOf(column)), typeName(seriesTypeOf(series))];
    const isConverted = convertsNumbers && isNumeric(series) && isNumeric(column);
    if (!isConverted && !takes(series, column, session.dialect.writes.castsNumbers))
      skipped.add(
        target,
        new RingtideError(
          "TYPE_MISMATCH",
          `INTO: ${path} is ${want}, but its column ${column.name} is ${have}: use CAST, or another target`,
          { details: { path, have, want, column: column.name } },
        ),
      );
    target.type = series.type;
  }
  return written;
}

/** Returns the type that a missing target will get: from a template, or else from its column. */
function newTypeOf({ device, measurement, column }: Target, templates: Templates): Typed {
  const series = templates.setOn(device)?.template.series.find((one) => one.measurement === measurement);
  return typedAs(series?.type ?? seriesTypeOf(column));
}

/** Types with the same storage type accept each other's values, except that not every number is a valid DATE. */
function takes(series: Typed, column: Typed, castsNumbers: boolean): boolean {
  if (series.type === column.type) return series.meaning !== "DATE" || column.meaning === "DATE";
  const areNumbers = series.meaning === undefined && column.meaning === undefined;
  return castsNumbers && areNumbers && canWiden(typeName(column.type), typeName(series.type));
}

/** True when the query reads one of the series, or would if it existed. */
async function readsAny(
  paths: ReadonlySet<string>,
  sources: ResultSources,
  { session, statement, pacer }: Run,
): Promise<boolean> {
  const depth = session.dialect.answers.fixesDepth ? "!" : "";
  const read = readPaths(statement.select);
  if (read.some((path) => paths.has(path)) || sources.series.some((path) => paths.has(path))) return true;
  // With ALIGN BY DEVICE, aliases in a condition are not resolved here, so assume that any series is read.
  const filtered = new Set(seriesIn(statement.select.where).length > 0 ? sources.devices : []);
  if (filtered.size > 0 && paths.values().some((path) => filtered.has(splitSeries(path).device))) return true;
  const patterns = read.map((path) => new PathPattern(path + depth)).filter(({ isExact }) => !isExact);
  for (const path of patterns.length === 0 ? [] : paths) {
    if (pacer.isDue) await pacer.pace();
    const nodes = splitPath(path);
    if (patterns.some((pattern) => pattern.matches(nodes))) return true;
  }
  return false;
}

/** Compares devices rather than series, because the aliases of targets are not known in advance. */
function mayReadTargetDevices({ statement, session }: Run): boolean {
  const { reads, writes } = pathsOf(statement, session.dialect);
  const targets = new PatternIndex<true>();
  for (const pattern of writes) targets.add(pattern.with(-1, "*"), true);
  return targets.overlapping(reads).size > 0;
}

/** Rejects a possible retry, because an earlier attempt may have changed what this one would read. */
function requireFirstAttempt({ numbering }: StatementRequest): void {
  if (numbering?.retry === true)
    throw new RingtideError(
      "OUTCOME_UNKNOWN",
      "this INTO writes to series that it reads, so it is not retried automatically",
    );
  if (numbering?.sequence === 0)
    throw new RingtideError(
      "UNSUPPORTED",
      "this INTO writes to series that it reads, and this client might retry it like a query: use a client of version 0.3 or later",
    );
}

/** Buffers all blocks, within the query's memory limit. */
async function complete(
  blocks: AsyncIterable<TargetBlock>,
  query: WorkingQuery,
  heldBytes: number,
): Promise<readonly TargetBlock[]> {
  const all: TargetBlock[] = [];
  let bytes = heldBytes;
  for await (const block of blocks) {
    all.push(block);
    // Targets of tag sets were not counted in advance.
    bytes += bytesOf(block) + (block.targets[0]?.total === undefined ? 0 : block.targets.length * TARGET_BYTES);
    requireMemory(query, bytes, "INTO writes to series that it reads, so it must buffer its whole result");
  }
  return all;
}

function requireMemory({ rows, options: { maxMemoryBytes } }: WorkingQuery, bytes: number, why: string): void {
  if (rows.heldBytes() + bytes <= maxMemoryBytes) return;
  throw new RingtideError(
    "QUERY_TOO_LARGE",
    `the query needs more than ${maxMemoryBytes} bytes of memory: ${why}. Narrow its paths or time range`,
  );
}
