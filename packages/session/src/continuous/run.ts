import { hasCode, listed, TICKS_PER_MS } from "@ringtide/common";
import { type DialectRules, earlier, later, noteText, type SeriesOptions, usesHeldValues } from "@ringtide/query";
import { formatTimestamp, hasKeyedTargets, levelsOf } from "@ringtide/sql";
import type { Guard } from "../access/guard.ts";
import { needsToCopy } from "../access/needs.ts";
import { expiredNote } from "../expired-rows.ts";
import type { IntoOutcome, OnTargets, SelectInto } from "../into/select-into.ts";
import { skippingOtherTypes } from "../into/wildcard-types.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Queries } from "../queries.ts";
import type { StatementRequest } from "../requests.ts";
import { Session } from "../session.ts";
import { MAX_LISTED } from "../ttl/scope.ts";
import type { Assignment, RunOutcome } from "./assignment.ts";
import type { Definition, SqlDefinition } from "./definition.ts";
import { hasNoTime } from "./dependences.ts";
import { type Ask, type Beginning, EXPIRY_MARGIN_MS, LookBack } from "./look-back.ts";
import type { RunRows } from "./row-grid.ts";
import type { RunRange } from "./schedule.ts";
import { SourceExpiry, trackSourceTtl } from "./source-ttl.ts";

export interface RunParts {
  readonly guard: Guard;
  readonly queries: Queries;
  readonly into: SelectInto;
}

export interface Run {
  readonly assignment: Assignment;
  readonly definition: SqlDefinition;
  readonly border: bigint;
  readonly range: RunRange;
  /** True if the run stopped waiting for an upstream query. */
  readonly isEarly: boolean;
}

interface ComputedRun extends RunOutcome {
  /** Some target has kept its earlier results before this time, because their source rows may have expired. */
  readonly keptBefore?: bigint;
}

/** If a run exceeds the query limits after looking back this many times its own range, the next try looks back less. */
const FAR_BACK = 16n;
/** A target may be skipped only in the runs that have rows for it, so `doctor` keeps reporting it for this long. */
const REPORTED_MS = 5n * 60_000n;

/** Computes and writes the rows of one run, as the creator of the query. */
export async function computeRun(options: SessionServiceOptions, parts: RunParts, run: Run): Promise<ComputedRun> {
  const { assignment, definition, border, range, isEarly } = run;
  const { grid, schedule } = definition;
  const { into } = parts;
  const rows = grid.rowsOf(range);
  if (rows.start >= rows.end) return {};
  const { session, request, ask, wildcardTypes } = await actAsCreator(options, parts, assignment, definition, border);
  const { zone } = session;
  const { last, lookBackLimit: limit } = assignment;
  const newFrom = last === undefined ? rows.start : later(rows.start, grid.rowsOf(schedule.rangeOf(last)).end);
  const lookBack = new LookBack({ options, definition, ask, rows, newFrom, limit });
  const beganMs = options.clock.monotonicMs();
  try {
    const beginning = await lookBack.find();
    let keptBefore = rows.start;
    const onSkip = (end: bigint): void => {
      keptBefore = later(keptBefore, end);
    };
    const limited = limitTargets(options, definition, { assignment, rows, newFrom, beginning, beganMs, onSkip });
    const body = statementOver(definition, { start: beginning.from, end: rows.readEnd });
    const reportsExcluded = wildcardTypes !== undefined;
    const writing = { numbers: assignment.numbers, onTargets: limited, isContinuous: true, reportsExcluded };
    const outcome = await despiteMissingSources((keepsMissing) =>
      into.run(session, body, request, border, { ...writing, keepsMissing }),
    );
    const { points, targetCount, expired } = outcome;
    if (!lookBack.hasGivenUp) assignment.lookBackLimit = undefined;
    const output = { points, targets: targetCount };
    const since = formatTimestamp(rows.start, options.precision, zone);
    const omission = omissionOf(outcome, border, options, reportsExcluded);
    // Missing readings are normal before the query was created, and harmless in windows that keep their results.
    const expectsMissing = rows.start < later(keptBefore, BigInt(assignment.query.order.created));
    const warnings = [
      ...notesOnSeries(outcome),
      ...outcome.finalNotes.filter(({ kind }) => !(expectsMissing && kind === "missingConsumption")).map(noteText),
      isEarly && earlyRunNote(since),
      expired !== undefined && expiredNote(expired, options.precision, zone),
      lookBack.hasGivenUp &&
        `the first rows from ${since} on were computed without an earlier value, which is too far back to read in one query`,
    ].filter((warning) => warning !== false);
    return {
      output,
      ...(omission !== undefined && { omission }),
      isIncomplete: last !== undefined && newFrom < rows.end && keptBefore > newFrom,
      ...(keptBefore > rows.start && { keptBefore }),
      ...(warnings.length > 0 && { warning: warnings.join("; ") }),
    };
  } catch (error) {
    const back = rows.start - lookBack.earliest;
    const isTooMuch = hasCode(error, "QUERY_TOO_LARGE") || hasCode(error, "QUERY_TIMEOUT");
    // Otherwise one device that returns after a year would stall the query for all devices.
    if (isTooMuch && back > FAR_BACK * (rows.readEnd - rows.start)) assignment.lookBackLimit = back / FAR_BACK;
    throw error;
  }
}

type Attempt = Pick<Assignment, "order" | "session" | "over" | "kind">;

interface Creator extends ReturnType<typeof creatorOf> {
  readonly ask: Ask;
  readonly wildcardTypes: SeriesOptions["wildcardTypes"];
}

/** Checks the privileges of a query's creator, and prepares the reads of a run. */
export async function actAsCreator(
  options: SessionServiceOptions,
  { guard, queries }: RunParts,
  attempt: Attempt,
  definition: SqlDefinition,
  border: bigint,
  timeoutMs = 0,
): Promise<Creator> {
  const { statement, dialect } = definition;
  const { session, request: unlimited } = creatorOf(options, attempt, definition);
  const request = { ...unlimited, timeoutMs };
  const { principal } = session;
  await guard.requireFor(session, needsToCopy(statement.body), request.sql);
  const { wildcardTypes } = skippingOtherTypes(statement.body, dialect.rules);
  // These reads need only the times of values, so one device's large integer must not fail them for all devices.
  const rules: DialectRules = { ...dialect.rules, mixedNumbers: "rounded" };
  const ask: Ask = (select, read) => {
    const series = { keepsMissing: true, wildcardTypes };
    const asked = { session, statement: select, series, request, now: border, watch: guard.watch(principal, select) };
    return queries.use(asked, (query) =>
      read({ ...query, open: (one, forms, within) => query.open(one, { rules, ...forms }, within) }, select),
    );
  };
  return { session, request, ask, wildcardTypes };
}

/** Returns the session and the request with which a run acts as the creator of its query. */
export function creatorOf(
  options: SessionServiceOptions,
  assignment: Attempt,
  { dialect }: Pick<Definition, "dialect">,
): { readonly session: Session; readonly request: StatementRequest } {
  const { user: name, zone, sql } = assignment.order;
  const credential = options.cluster.metaState.access.credentialOf(name);
  const principal = { name, credential, from: "", endpoint: "client" } as const;
  const session = new Session({ session: assignment.session, principal, zone, dialect: dialect.name }, 0);
  const { signal } = assignment.over;
  const how = { statementId: 1, numbering: undefined, timeoutMs: 0, consistency: "strong" } as const;
  const request = { ...how, sql, signal, origin: `${assignment.kind} ${assignment.order.name}` };
  return { session, request };
}

/** The upstream query is not named, because this query's creator may not be allowed to see it. */
export function earlyRunNote(since: string): string {
  return `the run for the rows from ${since} on stopped waiting for an upstream query because its source rows were about to expire under their TTL: its results lack what that query writes later`;
}

/**
 * Runs a query's SELECT INTO, and if that fails on its sources, runs it again with empty columns for those that are
 * missing. It cannot begin with those: INTO may list targets only for the series that exist.
 */
export async function despiteMissingSources(
  run: (keepsMissing: boolean) => Promise<IntoOutcome>,
): Promise<IntoOutcome> {
  try {
    // Devices and tag sets often lack a measurement, which needs no report.
    return { ...(await run(false)), emptyColumns: [] };
  } catch (error) {
    if (!hasCode(error, "PATH_NOT_FOUND", "SQL_SEMANTIC", "TYPE_MISMATCH")) throw error;
    return await run(true);
  }
}

export function notesOnSeries({ skippedSources, skippedTargets, emptyColumns }: IntoOutcome): readonly string[] {
  const empty = `these columns are empty, because they have no source series: ${listed(emptyColumns, MAX_LISTED)}`;
  return [...skippedSources, ...skippedTargets, ...(emptyColumns.length > 0 ? [empty] : [])];
}

export function omissionOf(
  { skippedSources, skippedTargets }: Pick<IntoOutcome, "skippedSources" | "skippedTargets">,
  border: bigint,
  { precision }: SessionServiceOptions,
  expectsOtherTypes: boolean,
): RunOutcome["omission"] {
  const text = [...skippedSources, ...skippedTargets].join("; ");
  if (text === "") return undefined;
  if (skippedTargets.length > 0) return { text, until: String(border + REPORTED_MS * TICKS_PER_MS[precision]) };
  return { text, until: String(border), ...(expectsOtherTypes && { isRemark: true }) };
}

/** Returns the query's SELECT INTO restricted to a range. */
export function statementOver({ statement: { body }, grid, dependences }: SqlDefinition, range: RunRange) {
  const isCutOff = dependences.some(({ fill }) => fill?.isBuiltIn !== true);
  return { ...body, select: grid.selectOver(body.select, range, isCutOff) };
}

interface RunPlan {
  readonly assignment: Assignment;
  readonly rows: RunRows;
  readonly newFrom: bigint;
  readonly beginning: Beginning;
  readonly beganMs: number;
  /** Called if a target does not get the rows before `end`. */
  readonly onSkip: (end: bigint) => void;
}

/** Limits each target to the run's rows, except those that would be computed from partly expired data. */
function limitTargets(options: SessionServiceOptions, definition: SqlDefinition, plan: RunPlan): OnTargets | undefined {
  const { select } = definition.statement.body;
  if (hasNoTime(select)) return undefined;
  const { assignment, rows, newFrom, beginning, beganMs, onSkip } = plan;
  const holdsValues = levelsOf(select).some(usesHeldValues);
  return ({ sources }) => {
    // The read has already started, so it sees everything that has not expired by now.
    const expiry = new SourceExpiry(definition, options);
    trackSourceTtl(assignment, definition.reads, options);
    const { last, finalBefore = rows.start } = assignment;
    // A new window has no result to protect. After going back, the query does not know which windows are new.
    const writableFrom = later(rows.start, last === undefined ? finalBefore : earlier(finalBefore, newFrom));
    const now = options.cluster.time.nowTicks();
    const wasSlow = definition.dependences.length > 0 && options.clock.monotonicMs() - beganMs > EXPIRY_MARGIN_MS;
    const rangeOf = (scope: string, expiredBefore: bigint | undefined): RunRange => {
      const edge = expiredBefore ?? beginning.from;
      // What the look-back found may have expired since.
      let safe = wasSlow && edge > beginning.from ? later(newFrom, writableFrom) : writableFrom;
      // A held value needs a point before its window. In the older half of the TTL, that point may have expired since
      // an earlier run wrote the correct result.
      if (holdsValues && expiredBefore !== undefined) safe = later(safe, earlier(newFrom, (expiredBefore + now) / 2n));
      const start = later(later(safe, edge), beginning.rightFrom.get(scope) ?? safe);
      if (start > rows.start) onSkip(start);
      return { start, end: rows.end };
    };
    if (hasKeyedTargets(select)) {
      const edge = expiry.edgeOf("", sources);
      // If all rows of the run have expired, there is no tag set to report it.
      if (edge !== undefined && edge > rows.start) onSkip(edge);
      return ({ sourceDevice, column }) => rangeOf(expiry.scopeOf(sourceDevice, column), edge);
    }
    const ranges = new Map<string, RunRange>();
    return ({ sourceDevice, column }) => {
      const scope = expiry.scopeOf(sourceDevice, column);
      // The targets of a device are adjacent, so a fleet needs no entry for each device.
      if (sourceDevice !== undefined && !ranges.has(scope)) ranges.clear();
      const range = ranges.get(scope) ?? rangeOf(scope, expiry.edgeOf(scope, sources));
      ranges.set(scope, range);
      return range;
    };
  };
}
