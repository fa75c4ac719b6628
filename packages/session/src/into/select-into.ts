import { type ExpiredRows, requireWritable } from "@ringtide/cluster";
import {
  assert,
  hasCode,
  isWildcard,
  Pacer,
  PathPattern,
  policyOfPath,
  RingtideError,
  randomId,
  requireExactCopy,
  splitPath,
  splitSeries,
} from "@ringtide/common";
import {
  type DialectRules,
  findMeasurements,
  hintNote,
  isAboutSkippedSeries,
  lossesOf,
  type Note,
  noteText,
  plainNote,
  type QueryResult,
  type ResultSources,
  readPaths,
  type SeriesOptions,
} from "@ringtide/query";
import {
  callsIn,
  formatTimestamp,
  hasKeyedTargets,
  hasPlaceholder,
  hasPlainSets,
  type IntoDevice,
  keyItemsOf,
  type SelectIntoStatement,
  seriesIn,
  setIntoOf,
} from "@ringtide/sql";
import type { Guard } from "../access/guard.ts";
import { expiredNote } from "../expired-rows.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Queries, WorkingQuery } from "../queries.ts";
import type { StatementRequest, StatementResult } from "../requests.ts";
import type { Session } from "../session.ts";
import { blocksOf, contentOf, inBlockGroups, type Piece, type Routing, type TargetBlock } from "./blocks.ts";
import { deviceListQuery, fleetItemOf, isFleet, openByDevice } from "./fleet-query.ts";
import { FleetTargets } from "./fleet-targets.ts";
import { LineRows } from "./line-rows.ts";
import { type Partition, partitionOptions, partitionsOf } from "./partitions.ts";
import { pathsOf } from "./paths.ts";
import { PatternIndex } from "./pattern-index.ts";
import { openForListedTargets } from "./quoted-sources.ts";
import { showWritten } from "./report.ts";
import { SetTargets } from "./set-targets.ts";
import { SkippedTargets } from "./skipped-targets.ts";
import { namesOf, TargetChecks } from "./target-checks.ts";
import { TargetWriter } from "./target-writer.ts";
import {
  bytesOfTargets,
  type RangeOf,
  requireCount,
  TARGET_BYTES,
  type Target,
  TargetSummary,
  TOO_MANY_TARGETS,
  targetsOf,
} from "./targets.ts";
import { skippingOtherTypes } from "./wildcard-types.ts";
import { WriteNumbers } from "./write-numbers.ts";

const MUST_BUFFER = "INTO writes to series that it reads, so it must buffer its whole result";

/** What a statement has matched. If the rows name the targets, each column counts as one target. */
interface Matched {
  readonly targets: TargetSummary;
  /** If the query is read device by device, only the columns are complete. */
  readonly sources: ResultSources;
  readonly sourceCount: number;
  readonly notesOfQuery: readonly Note[];
  readonly notesOfStatement: readonly string[];
}

/** Called when the targets are known, before the first write. */
export type OnTargets = (matched: Matched) => RangeOf;

/** What a statement is about to write. */
interface Output extends Routing {
  readonly targets: Iterable<Target>;
  readonly summary: TargetSummary;
  readonly partitions: AsyncIterable<Iterable<Partition>>;
  /** True if the query may read what it writes. */
  readonly isRead: boolean;
  readonly lines?: LineRows | undefined;
}

/** The whole result of a statement, before any of it is written. */
export interface Computed {
  readonly blocks: readonly TargetBlock[];
  /** The targets that can be written, or if the rows name them, one for each column. */
  readonly targets: readonly Target[];
  readonly query: WorkingQuery;
}

interface RunOptions extends Pick<SeriesOptions, "keepsMissing" | "reportsExcluded"> {
  readonly numbers: WriteNumbers;
  readonly onTargets: OnTargets | undefined;
  /** Nobody sees the error of a continuous query in time, so its run succeeds without the targets that it cannot write. */
  readonly isContinuous: boolean;
  /** Called between reading some rows and writing them. It may throw. */
  readonly beforeWrite?: (() => Promise<void>) | undefined;
  /** If set, the result is buffered, and only the blocks that this returns are written. */
  readonly revise?: ((computed: Computed) => Promise<readonly TargetBlock[]>) | undefined;
}

export interface IntoOutcome {
  readonly targets: Iterable<Target>;
  /** The number of targets whose columns exist. */
  readonly targetCount: number;
  readonly points: number;
  /** Only with `asLines`. */
  readonly lines: Pick<LineRows, "count" | "mergedCount"> | undefined;
  /** False for aggregates without windows, which are written at time 0. */
  readonly hasTime: boolean;
  /** The most points of any entry of `targets`. */
  readonly maxWritten: number;
  readonly expired: ExpiredRows | undefined;
  /** Notes on the series that were not read, and on those that were not written. */
  readonly skippedSources: readonly string[];
  readonly skippedTargets: readonly string[];
  readonly roundingNote: string | undefined;
  /** Notes on the points that were read. */
  readonly finalNotes: readonly Note[];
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
  readonly rows: QueryResult;
  readonly sources: ResultSources;
  readonly pacer: Pacer;
  /** Notes about the statement itself. */
  readonly notes: readonly string[];
}

const TIME_ZERO_HINT =
  "aggregates without windows are written at time 0, so the result for another time range would replace this one. To keep a point for each period, add GROUP BY time() with its length";

function hasTimeCondition({ select: { where } }: SelectIntoStatement): boolean {
  return where !== undefined && callsIn(where).some(({ inputs }) => inputs.some(({ kind }) => kind === "time"));
}

/** A continuous query and InfluxQL report what they skip or round, and write the rest. */
function rulesOf({ dialect }: Session, { asLines }: SelectIntoStatement, { isContinuous }: RunOptions): DialectRules {
  return { ...dialect.rules, mixedNumbers: isContinuous || asLines !== undefined ? "noted" : "exact" };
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

  /** Runs the statement, and returns the result that the session's dialect expects. `afterWrite` may add notes. */
  async answer(
    session: Session,
    statement: SelectIntoStatement,
    request: StatementRequest,
    now: bigint,
    afterWrite?: (targets: Iterable<Target>) => Promise<readonly string[]>,
  ): Promise<StatementResult> {
    const numbers = this.#unusedNumbers.pop() ?? new WriteNumbers(randomId(this.#options.random));
    try {
      let notes: Note[] = [];
      const onTargets: OnTargets = ({ notesOfQuery, notesOfStatement }) => {
        notes = [...notesOfStatement.map(plainNote), ...notesOfQuery];
        return () => undefined;
      };
      const how = { numbers, onTargets, isContinuous: false };
      const outcome = await this.run(session, statement, request, now, how);
      const { targets, points, lines, maxWritten, expired, skippedSources, roundingNote, finalNotes } = outcome;
      if (lines !== undefined)
        return {
          kind: "done",
          affected: lines.count,
          mergedRows: lines.mergedCount,
          redirect: undefined,
          expired,
          notes: skippedSources.concat(roundingNote ?? []).map(plainNote),
        };
      if (expired !== undefined) notes.push(plainNote(expiredNote(expired, this.#options.precision, session.zone)));
      const known = new Set(notes.map(noteText));
      notes.push(...finalNotes.filter((note) => !known.has(noteText(note))));
      const takesHints = request.takesHints === true && session.dialect.rules.hasNotes;
      if (takesHints && !outcome.hasTime && points > 0 && hasTimeCondition(statement))
        notes.push(hintNote(TIME_ZERO_HINT));
      if (afterWrite !== undefined) notes.push(...(await afterWrite(targets)).map(plainNote));
      const { writes, lists } = session.dialect;
      if (writes.separatesQueries)
        return {
          kind: "done",
          affected: points,
          redirect: undefined,
          expired,
          notes,
        };
      const rows = { ...showWritten(targets, maxWritten, statement.select, lists), notes };
      return { kind: "rows", rows, served: () => "", expired };
    } finally {
      this.#unusedNumbers.push(numbers);
    }
  }

  /** Settles only when no write is in flight any more. An error reports what was already written. */
  async run(
    session: Session,
    statement: SelectIntoStatement,
    request: StatementRequest,
    now: bigint,
    how: RunOptions,
  ): Promise<IntoOutcome> {
    const { cluster, clock } = this.#options;
    requireWritable(cluster.metaState);
    const { wildcardTypes, notes } = skippingOtherTypes(statement, session.dialect.rules);
    const { keepsMissing = false, reportsExcluded } = how;
    const series = { keepsMissing, wildcardTypes };
    const { select } = statement;
    const rules = rulesOf(session, statement, how);
    let writer: TargetWriter | undefined;
    const runOf = (query: WorkingQuery, rows: QueryResult): Run => {
      const sources = rows.sources?.();
      assert(sources !== undefined, "a SELECT knows its sources");
      // Keyed targets have no check before the first write, so the others are completed before an error is reported.
      const skipped = new SkippedTargets(how.isContinuous || hasKeyedTargets(select));
      writer = this.#writerFor(session, statement, request, how, skipped);
      return {
        ...how,
        session,
        statement,
        request,
        writer,
        skipped,
        query,
        rows,
        sources,
        pacer: new Pacer(clock),
        notes,
      };
    };
    const execute = async (query: WorkingQuery): Promise<IntoOutcome> => {
      const hints = { sql: request.takesHints === true ? request.sql : undefined, isStored: how.isContinuous };
      const open: WorkingQuery["open"] = (read, forms, within) =>
        query.open(read, { rules, reportsExcluded, ...forms, ...hints }, within);
      const item = fleetItemOf(statement, rules);
      const writeList = async (): Promise<IntoOutcome> => {
        const read = (within?: readonly string[]) => open(select, listOptionsOf(statement), within);
        const rows = await openForListedTargets(
          { ...statement, keepsMissing },
          session.dialect,
          new Pacer(clock),
          read,
        );
        return await this.#writeListed(runOf(query, rows));
      };
      if (item === undefined) return await writeList();
      if (!(await isFleet(query, select, { keepsOrder: !how.isContinuous })))
        try {
          return await writeList();
        } catch (error) {
          // The schema tells neither the size of the blocks nor the length of all paths.
          if (!hasCode(error, "QUERY_TOO_LARGE") || writer?.hasBegun === true) throw error;
        }
      // One device with another type must not stop a continuous query, which converts numbers to their targets' types.
      const keepsTypes = !select.alignByDevice && !how.isContinuous;
      const run = runOf(query, await openByDevice({ ...query, open }, select, rules, keepsTypes));
      return await this.#write(run, await this.#outputOfFleet(run, item));
    };
    const watch = this.#guard.watch(session.principal, select);
    try {
      return await this.#queries.use({ session, statement: select, series, request, now, watch }, execute);
    } catch (error) {
      throw writer === undefined ? error : await writer.explain(error);
    }
  }

  #writerFor(
    { principal }: Session,
    { asLines }: SelectIntoStatement,
    { sql }: StatementRequest,
    { numbers, isContinuous }: RunOptions,
    skipped: SkippedTargets,
  ): TargetWriter {
    const { rights } = this.#guard;
    return new TargetWriter(async (blocks, isAligned) => {
      const names = blocks.flatMap(({ targets }) => namesOf(targets));
      await rights.require(principal, () => rights.missingForSeries(principal.name, names), sql);
      const isInferred = asLines !== undefined || isContinuous;
      if (asLines !== undefined) await this.#requireStorageGroup(names[0]?.device as string);
      return numbers.write((id) =>
        this.#options.cluster.data.write({ ...contentOf(blocks), isAligned, isInferred }, id),
      );
    }, skipped);
  }

  /** Creates a missing storage group as line protocol does, but not for a retention policy that was dropped meanwhile. */
  async #requireStorageGroup(device: string): Promise<void> {
    const { metaState, data } = this.#options.cluster;
    if (metaState.storageGroupOf(device) !== undefined) return;
    const { database, policy } = policyOfPath(device);
    if (metaState.policies.find(database)?.policies.some(({ name }) => name === policy) !== true)
      throw new RingtideError("STORAGE_GROUP_NOT_FOUND", `retention policy not found: ${policy}`);
    await data.createStorageGroupFor(device, true);
  }

  async #writeListed(run: Run): Promise<IntoOutcome> {
    try {
      const isKeyed = hasKeyedTargets(run.statement.select);
      return await this.#write(run, isKeyed ? this.#outputOfSets(run) : await this.#outputOfList(run));
    } finally {
      await run.rows.batches[Symbol.asyncIterator]().return?.();
    }
  }

  async #write(run: Run, output: Output): Promise<IntoOutcome> {
    const { targets, summary, isRead, lines } = output;
    const { statement, request, writer, query, rows, sources, skipped, pacer, isContinuous } = run;
    if (!isContinuous && statement.asLines === undefined) requireExactCopy(lossesOf(rows).map(noteText));
    const droppedByChecks = skipped.droppedCount;
    if (isRead) requireFirstAttempt(request);
    const ready = await this.#readyBlocks(run, output);
    if (!isContinuous) skipped.throwIfAny();
    for await (const some of ready) {
      await run.beforeWrite?.();
      for (const block of some) {
        query.check();
        const sending = writer.add(block);
        if (sending !== undefined) await sending;
        if (pacer.isDue) await pacer.pace();
      }
    }
    query.check();
    await writer.finish();
    // The summary of keyed targets counts columns, which are never dropped.
    const droppedByWrites = hasKeyedTargets(statement.select) ? 0 : skipped.droppedCount - droppedByChecks;
    // If no target can be written, waiting costs the others nothing, and a corrected query catches up.
    if (!isContinuous || summary.writable <= droppedByWrites) skipped.throwIfAny();
    const rounded = lines?.roundedField === undefined ? undefined : Array.from(targets)[lines.roundedField];
    return {
      targets,
      targetCount: summary.count,
      points: writer.writtenPoints,
      lines,
      hasTime: rows.hasTime,
      maxWritten: writer.maxWritten,
      expired: writer.expired,
      skippedSources: rows.notes?.filter(isAboutSkippedSeries).map(noteText) ?? [],
      skippedTargets: skipped.notes,
      finalNotes: rows.finalNotes?.() ?? [],
      roundingNote: rounded && `${rounded.path} got values beyond ±2^53, whose last digits may have been rounded`,
      emptyColumns: sources.columns.flatMap(({ name, isMissing }) => (isMissing ? name : [])),
    };
  }

  async #readyBlocks(
    run: Run,
    output: Output,
  ): Promise<AsyncIterable<Iterable<TargetBlock>> | Iterable<Iterable<TargetBlock>>> {
    const { revise, query, skipped } = run;
    const blocks = this.#blocksOf(run, output);
    if (revise === undefined) return output.isRead ? [await complete(blocks, run)] : blocks;
    const all = await complete(blocks, run);
    const targets = Array.from(output.targets).filter((target) => !skipped.has(target) && !target.column.isMissing);
    return [await revise({ blocks: all, targets, query })];
  }

  async #outputOfList(run: Run): Promise<Output> {
    const { statement, rows, sources, pacer, skipped } = run;
    requireMemory(run, bytesOfTargets(sources), TOO_MANY_TARGETS);
    const targets = await targetsOf({ ...statement, keepsMissing: run.keepsMissing === true }, sources, pacer, skipped);
    const checks = new TargetChecks(run, this.#options.cluster, this.#guard);
    await checks.checkPrivileges(targets);
    const paths = new Set(await checks.fit(targets));
    const summary = new TargetSummary().add(targets, skipped);
    const rangeOf = announce(run, summary, new Set(sources.series).size);
    for (const target of targets) target.range = rangeOf?.(target);
    const isRead = await readsAny(paths, sources, run);
    const bySource = Map.groupBy(targets, ({ sourceDevice }) => sourceDevice);
    const groups = new Map(Array.from(bySource, ([source, some]) => [source, inBlockGroups(some)]));
    const partitions = partitionsOf(rows, statement.select);
    return {
      targets,
      summary,
      isRead,
      partitions,
      targetsOf: ({ key }) => groups.get(key) ?? [],
      ...widening(run, checks),
    };
  }

  /** The devices are listed after the query has started, so the list has all that existed at its start. */
  async #outputOfFleet(run: Run, item: IntoDevice): Promise<Output> {
    const { session, statement, query, rows, sources, pacer, skipped, isContinuous } = run;
    const { select, into } = statement;
    const targets = new FleetTargets({
      item,
      keepsMissing: run.keepsMissing === true,
      select,
      columns: sources.columns,
      skipped,
      pacer,
      requireMemory: (bytes) => requireMemory(run, bytes, TOO_MANY_TARGETS),
    });
    const skipsSeries = !select.alignByDevice && (rows.notes ?? []).some(isAboutSkippedSeries);
    const rules = { ...session.dialect.rules, hasNotes: false };
    await targets.list(await query.open(deviceListQuery(select, skipsSeries), { mixesDevices: true, rules }));
    const isPositional = !select.alignByDevice && into.form === "devices" && !item.measurements.some(hasPlaceholder);
    if (isPositional && !isContinuous) requireCount(1, targets.sourceCount);
    const checks = new TargetChecks(run, this.#options.cluster, this.#guard);
    const mayRead = await readTestOf(run);
    let isRead = false;
    const summary = new TargetSummary();
    await targets.check(async (some) => {
      query.check();
      await checks.checkPrivileges(some);
      await checks.fit(some);
      isRead ||= some.some((target) => !skipped.has(target) && mayRead(target));
      summary.add(some, skipped);
    });
    const rangeOf = announce(run, summary, targets.sourceCount);
    if (rangeOf !== undefined) await targets.limit(rangeOf);
    const partitions = partitionsOf(rows, { ...select, alignByDevice: true });
    return {
      targets,
      summary,
      isRead,
      partitions,
      targetsOf: ({ key = "" }) => targets.of(key),
      ...widening(run, checks),
    };
  }

  #outputOfSets(run: Run): Output {
    const { session, statement, rows, sources, skipped } = run;
    const { select, asLines } = statement;
    const end = sources.columns.length - (asLines?.tagColumns.length ?? 0);
    const columns = sources.columns.slice(keyItemsOf(select).length, end);
    const lines = asLines && new LineRows(select.alignByTags?.keys.length ?? 0, columns.length, asLines.mayRound);
    const targets = new SetTargets({
      statement,
      columns,
      skipped,
      requireMemory: (bytes, why) => requireMemory(run, bytes, why),
      timeText: (ticks) => formatTimestamp(ticks, this.#options.precision, session.zone),
    });
    const summary = new TargetSummary().add(targets.totals, skipped);
    const checks = new TargetChecks(run, this.#options.cluster, this.#guard);
    // Without placeholders, the statement has required the privilege on the parent of all targets.
    const needsPrivileges = setIntoOf(statement).parent.some(hasPlaceholder);
    const check = async (pieces: readonly Piece[]): Promise<void> => {
      const added = targets.unchecked.splice(0);
      if (needsPrivileges) await checks.checkPrivileges(added);
      if (added.length > 0) await checks.fit(added);
      if (lines !== undefined || run.isContinuous) await checks.widen(pieces);
    };
    const rangeOf = announce(run, summary, 0);
    const partitions = partitionsOf(rows, select);
    return {
      targets: targets.totals,
      summary,
      isRead: mayReadTargetDevices(run),
      lines,
      partitions: lines?.of(partitions) ?? partitions,
      targetsOf: (partition) => targets.of(partition, rangeOf),
      check,
    };
  }

  #blocksOf({ rows, skipped, pacer }: Run, output: Output): AsyncIterable<Iterable<TargetBlock>> {
    const { metaState } = this.#options.cluster;
    const style = {
      descending: rows.descending && output.lines === undefined,
      skipped,
      encoderVersion: metaState.encoderVersion,
      // A buffered result takes less memory as encoded blocks.
      usesRowBatches: !output.isRead,
    };
    return blocksOf(output.partitions, output, style, pacer);
  }
}

/** A continuous query runs unattended, so its targets follow sources that become wider. */
function widening({ isContinuous }: Run, checks: TargetChecks): Pick<Routing, "check"> {
  return isContinuous ? { check: (pieces) => checks.widen(pieces) } : {};
}

function listOptionsOf({ select, asLines }: SelectIntoStatement): Parameters<WorkingQuery["open"]>[1] {
  return {
    ...partitionOptions(select),
    listsDevices: !hasKeyedTargets(select) || hasPlainSets(select),
    integerSources: asLines?.integerSources,
  };
}

function announce(run: Run, targets: TargetSummary, sourceCount: number): RangeOf | undefined {
  const { onTargets, sources, rows, notes } = run;
  return onTargets?.({ targets, sources, sourceCount, notesOfQuery: rows.notes ?? [], notesOfStatement: notes });
}

/** Returns a test for whether the query may read a target. Unlike `readsAny`, it needs no list of the sources. */
async function readTestOf(run: Run): Promise<(target: Target) => boolean> {
  const { statement, session, query } = run;
  if (!mayReadTargetDevices(run)) return () => false;
  const { reads } = pathsOf(statement, session.dialect);
  const patterns = reads.map((nodes) => nodes.join("."));
  const found = await query.askLeaders((cluster) => findMeasurements(patterns, cluster, query.options));
  const index = new PatternIndex<true>();
  const names = new Set<string>();
  for (const nodes of reads) {
    const name = nodes.at(-1) as string;
    // The name may be an alias in some devices.
    for (const { measurement } of [{ measurement: name }, ...(found.get(name) ?? [])]) {
      index.add(nodes.with(-1, measurement), true);
      names.add(measurement);
    }
  }
  const readsAnyName = names.values().some(isWildcard);
  return ({ device, measurement }) =>
    (readsAnyName || names.has(measurement)) && index.overlapping([[...splitPath(device), measurement]]).size > 0;
}

/** True when the query reads one of the series, or would if it existed. */
async function readsAny(
  paths: ReadonlySet<string>,
  sources: ResultSources,
  { session, statement, pacer }: Run,
): Promise<boolean> {
  const depth = session.dialect.rules.fixesDepth ? "!" : "";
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
async function complete(blocks: AsyncIterable<Iterable<TargetBlock>>, run: Run): Promise<readonly TargetBlock[]> {
  const all: TargetBlock[] = [];
  const targets = new Set<Target>();
  let bytes = 0;
  for await (const some of blocks)
    for (const block of some) {
      all.push(block);
      for (const target of block.targets) targets.add(target);
      bytes += block.sizeBytes;
      requireMemory(run, bytes + targets.size * TARGET_BYTES, MUST_BUFFER);
      if (run.pacer.isDue) await run.pacer.pace();
    }
  return all;
}

function requireMemory({ rows, query }: Run, bytes: number, why: string): void {
  if (rows.bufferedBytes() + bytes <= query.options.maxMemoryBytes) return;
  throw new RingtideError(
    "QUERY_TOO_LARGE",
    `the query needs more than ${query.options.maxMemoryBytes} bytes of memory: ${why}. Narrow its paths or time range`,
  );
}
