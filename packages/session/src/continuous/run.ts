import { hasCode, listed, supports, TICKS_PER_MS } from "@ringtide/common";
import { type DialectRules, earlier, later, noteText, type SeriesOptions } from "@ringtide/query";
import { formatTimestamp, type SelectIntoStatement } from "@ringtide/sql";
import type { Guard } from "../access/guard.ts";
import { needsToCopy } from "../access/needs.ts";
import { expiredNote } from "../expired-rows.ts";
import type { Computed, IntoOutcome, SelectInto } from "../into/select-into.ts";
import type { RangeOf } from "../into/targets.ts";
import { skippingOtherTypes } from "../into/wildcard-types.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Queries } from "../queries.ts";
import type { StatementRequest } from "../requests.ts";
import { Session } from "../session.ts";
import { MAX_LISTED } from "../ttl/scope.ts";
import type { Assignment, RunOutcome } from "./assignment.ts";
import type { Chains } from "./chains.ts";
import type { Comparison } from "./comparison.ts";
import type { Definition, Definitions, SqlDefinition } from "./definition.ts";
import { hasNoTime } from "./dependences.ts";
import { type FinalityOf, finalityOfTargets } from "./finality.ts";
import { ColumnHorizons, type Horizons } from "./horizons.ts";
import { type Ask, LookBack } from "./look-back.ts";
import { firstHeldTimes } from "./neighbors.ts";
import type { RunRange } from "./schedule.ts";
import type { Read } from "./source-reads.ts";

export interface RunParts {
  readonly guard: Guard;
  readonly queries: Queries;
  readonly into: SelectInto;
}

export interface QueryParts extends RunParts {
  readonly definitions: Definitions;
  readonly chains: Chains;
}

export interface Run<Kind extends Definition> {
  readonly assignment: Assignment;
  readonly definition: Kind;
  readonly border: bigint;
  readonly range: RunRange;
  /** Earlier rows may have results, which are replaced only if they are not final. */
  readonly newFrom: bigint;
  /** Read before the rows. */
  readonly horizons: Horizons;
  /** True if the run stopped waiting for an upstream query, and will not be repaired. */
  readonly isEarly: boolean;
  /** Set if the run is a slice of a repair. */
  readonly repair?: { readonly within: readonly string[] | undefined; readonly comparison: Comparison };
}

/** If a run exceeds the query limits after looking back this many times its own range, the next try looks back less. */
const FAR_BACK = 16n;
/** A target may be skipped only in the runs that have rows for it, so `doctor` keeps reporting it for this long. */
const REPORTED_MS = 5n * 60_000n;

/** Computes and writes the rows of one run, as the creator of the query. */
export async function computeRun(
  options: SessionServiceOptions,
  parts: RunParts,
  run: Run<SqlDefinition>,
): Promise<RunOutcome> {
  const { assignment, definition, border, range, isEarly, repair } = run;
  const rows = definition.grid.rowsOf(range);
  if (rows.start >= rows.end) return {};
  const { session, request, ask, wildcardTypes } = await actAsCreator(options, parts, run);
  const { zone } = session;
  const horizons = new ColumnHorizons(definition.statement.body.select, run.horizons);
  const lookBack = new LookBack({ options, definition, ask, rows, horizons, limit: assignment.lookBackLimit });
  try {
    const beginning = await lookBack.find();
    const read = readAsCreator(options, parts, assignment, definition, repair?.within);
    const needsHeld = definition.reach.holdsValues && run.newFrom > rows.start;
    const heldRange = { start: beginning.from, end: rows.end };
    const held = needsHeld ? await firstHeldTimes(read, definition.reads, run.horizons, heldRange) : new Map();
    const finalityOf = finalityOfTargets({ horizons, beginning, held, rows, hasGivenUp: lookBack.hasGivenUp });
    const body = statementOver(definition, { start: beginning.from, end: rows.readEnd });
    const reportsExcluded = wildcardTypes !== undefined;
    const writing = { ...writingOf(run, rows, body, finalityOf), reportsExcluded };
    const outcome = await despiteMissingSources((keepsMissing) =>
      parts.into.run(session, body, request, border, { ...writing, keepsMissing }),
    );
    const { points, targetCount, expired } = outcome;
    if (!lookBack.hasGivenUp && repair === undefined) assignment.lookBackLimit = undefined;
    const since = formatTimestamp(rows.start, options.precision, zone);
    const omission = omissionOf(outcome, border, options, reportsExcluded);
    // Missing readings are normal before the query was created, and harmless in windows that keep their results.
    const expectsMissing = rows.start < later(run.newFrom, BigInt(assignment.query.order.created));
    const warnings = [
      ...notesOnSeries(repair?.within === undefined ? outcome : { ...outcome, emptyColumns: [] }),
      ...outcome.finalNotes.filter(({ kind }) => !(expectsMissing && kind === "missingConsumption")).map(noteText),
      isEarly && earlyRunNote(since),
      expired !== undefined && expiredNote(expired, options.precision, zone),
      lookBack.hasGivenUp &&
        `the first rows from ${since} on were computed without an earlier value, which is too far back to read in one query`,
    ].filter((warning) => warning !== false);
    return {
      output: { points, targets: targetCount },
      skipsTargets: outcome.skippedTargets.length > 0,
      ...(omission !== undefined && { omission }),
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
async function actAsCreator(
  options: SessionServiceOptions,
  { guard, queries }: RunParts,
  { assignment, definition, border, repair }: Run<SqlDefinition>,
): Promise<Creator> {
  const { statement, dialect } = definition;
  const { session, request } = sourceReaderOf(options, assignment, definition, repair?.within);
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

/** Like `creatorOf`, for a continuous query. Expiry waits for it, so it also reads the rows that a TTL hides. */
export function sourceReaderOf(
  options: SessionServiceOptions,
  attempt: Attempt,
  definition: Definition,
  within: readonly string[] | undefined,
): ReturnType<typeof creatorOf> {
  const { session, request } = creatorOf(options, attempt, definition);
  const showsExpired = supports(options.cluster.metaState, "repairedQueries");
  return { session, request: { ...request, within, showsExpired } };
}

/** Returns a function that runs further queries as the creator. With `within`, they see only those subtrees. */
export function readAsCreator(
  options: SessionServiceOptions,
  { guard, queries }: RunParts,
  attempt: Attempt,
  definition: Definition,
  within: readonly string[] | undefined,
): Read {
  const { session, request } = sourceReaderOf(options, attempt, definition, within);
  return (statement, read) => {
    const watch = guard.watch(session.principal, statement);
    const now = options.cluster.time.nowTicks();
    return queries.use({ session, statement, request, now, watch }, (query) => read(query.open, query));
  };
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

/** Returns how a run writes the results of a statement. */
export function writingOf(
  { assignment, definition, newFrom, horizons, repair }: Run<Definition>,
  rows: RunRange,
  statement: SelectIntoStatement,
  finalityOf: FinalityOf,
): Parameters<SelectInto["run"]>[4] {
  const writing = { numbers: assignment.numbers, isContinuous: true, beforeWrite: horizons.confirm };
  if (hasNoTime(statement.select) && definition.translated === undefined) return { ...writing, onTargets: undefined };
  if (repair !== undefined) {
    const revise = (computed: Computed) =>
      repair.comparison.differing(statement, definition.writes, computed, finalityOf);
    return { ...writing, onTargets: () => () => rows, revise };
  }
  // A new window has no result to protect.
  const ranges = new Map<bigint, RunRange>();
  const rangeOf: RangeOf = (target) => {
    const { replaceableFrom = rows.start } = finalityOf(target, true);
    const start = later(rows.start, earlier(replaceableFrom, newFrom));
    const range = ranges.get(start) ?? { start, end: rows.end };
    ranges.set(start, range);
    return range;
  };
  return { ...writing, onTargets: () => rangeOf };
}
