import { type DeletionRecord, type RestoreReport, requireWritable, type UndoResult } from "@ringtide/cluster";
import {
  asRingtideError,
  counted,
  hasCode,
  listed,
  type RequestId,
  RingtideError,
  randomId,
  requireShortPath,
  TICKS_PER_MS,
} from "@ringtide/common";
import { plainNote, type ResultSet } from "@ringtide/query";
import { formatTimestamp } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import { type Need, on, type StatementOf } from "../access/needs.ts";
import { noPermission } from "../access/rights.ts";
import type { RunningQueries } from "../admin/running-queries.ts";
import { WriteNumbers } from "../into/write-numbers.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { showRows } from "../show-rows.ts";
import { notesOnCluster, notesOnPoints, summaryOf } from "./notes.ts";
import { needsToUndo } from "./privileges.ts";

const { INT64, TEXT } = DataType;
const MAX_RUNNING = 4;
const MAX_LISTED_GAPS = 3;

type UndoStatement = StatementOf<"undoDeletion">;

interface UndoContext {
  readonly session: Session;
  readonly request: StatementRequest;
  readonly now: bigint;
}

interface RunningUndo {
  readonly numbers: ReadonlySet<number>;
  report: RestoreReport | undefined;
  share: number;
}

/** Executes SHOW DELETIONS, UNDO DELETION and PURGE DELETIONS. */
export class UndoStatements {
  readonly #options: SessionServiceOptions;
  readonly #guard: Guard;
  readonly #queries: RunningQueries;
  readonly #running = new Set<RunningUndo>();
  /** Reused, because each takes a place in the request table of every group. */
  readonly #unusedNumbers: WriteNumbers[] = [];
  #purges = 0;

  constructor(options: SessionServiceOptions, guard: Guard, queries: RunningQueries) {
    this.#options = options;
    this.#guard = guard;
    this.#queries = queries;
  }

  /** A listed deletion must apply once in each group, so it needs a request id even if its client sent none. */
  withRequestId<T>(request: RequestId | undefined, act: (request: RequestId) => Promise<T>): Promise<T> {
    if (request !== undefined) return act(request);
    const numbers = this.#unusedNumbers.pop() ?? new WriteNumbers(randomId(this.#options.random));
    return numbers.write(act).finally(() => this.#unusedNumbers.push(numbers));
  }

  async show({ session, request }: UndoContext): Promise<ResultSet> {
    const { cluster, precision } = this.#options;
    const records = cluster.metaState.deletions.list.filter((record) => this.#maySee(session, record));
    const states = (await cluster.deletions.states(records, request.signal)).map((stored) => {
      const undo = this.#running.values().find(({ numbers }) => numbers.has(stored.record.number));
      return undo === undefined ? stored : { state: "restoring", reason: progressOf(undo) };
    });
    const time = (ms: number | undefined): string | undefined =>
      ms === undefined ? undefined : formatTimestamp(BigInt(ms) * TICKS_PER_MS[precision], precision, session.zone);
    const column = (name: string, of: (record: DeletionRecord, row: number) => string | undefined) =>
      [name, TEXT, records.map(of)] as const;
    return showRows(
      ["Number", INT64, records.map(({ number }) => BigInt(number))],
      // IoTDB clients take a column named Time for the timestamps of the rows.
      column(session.dialect.name === "ringtide" ? "Time" : "DeletedAt", ({ atMs }) => time(atMs)),
      column("User", ({ user, isOrphan }) => (isOrphan ? `${user} (dropped)` : user)),
      column("Statement", shownStatement),
      column("KeptUntil", ({ untilMs }) => time(untilMs)),
      column("State", (_, row) => states[row]?.state),
      column("Reason", (_, row) => states[row]?.reason),
    );
  }

  #maySee({ principal: { name } }: Session, { user, isOrphan }: DeletionRecord): boolean {
    return (user === name && !isOrphan) || this.#guard.rights.missing(name, [{ privilege: "MONITOR" }]) === undefined;
  }

  async undo(statement: UndoStatement, context: UndoContext): Promise<ResultSet> {
    const { cluster } = this.#options;
    const { session, request } = context;
    const { into } = statement;
    await cluster.coordinator.catchUpMeta("strong", cluster.coordinator.writeDeadline(), request.signal);
    requireWritable(cluster.metaState);
    const records = this.#recordsOf(statement);
    await this.#guard.rights.require(session.principal, () => this.#missing(session, records, into), request.sql);
    if (into !== undefined && records[0]?.target.kind === "ttl")
      throw new RingtideError("SQL_SEMANTIC", "a TTL change has no points to copy: undo it without INTO");
    if (into !== undefined) await this.#createDatabase(into, context);
    const result = await this.#run(records, into, context);
    // Problems name paths, and another user may have begun the resumed deletions' undo.
    const own = result.resumed.filter((record) => this.#missing(session, [record], undefined) === undefined);
    const shown = own.length === result.resumed.length ? result : { ...result, problems: [] };
    const notes = [
      ...notesOnPoints(records, shown, cluster.metaState),
      ...(into === undefined ? notesOnCluster([...records, ...own], cluster.metaState) : []),
    ];
    // A deletion that failed or was undone before has nothing left to restore in place.
    const finished = new Set(records.flatMap(({ number, isUndone }) => (isUndone && into === undefined ? number : [])));
    const gaps = result.incomplete
      .filter(({ number }) => !finished.has(number))
      .map(({ number, slots, reason }) => `${counted(slots, "slot")} of deletion ${number} (${reason})`);
    if (gaps.length > 0) {
      const message = `${summaryOf(result)}, but could not restore ${listed(gaps, MAX_LISTED_GAPS)}`;
      throw new RingtideError("UNDO_INCOMPLETE", [message, ...notes].join("; "));
    }
    const rows = showRows(
      ["Restored", INT64, [BigInt(result.restored)]],
      ["Superseded", INT64, [BigInt(result.superseded)]],
      ["Covered", INT64, [BigInt(result.covered)]],
      ["Expired", INT64, [BigInt(result.expired)]],
      ["Rejected", INT64, [BigInt(result.rejected)]],
      ["Series", INT64, [BigInt(result.series)]],
    );
    // Some calls of IoTDB clients return only a status.
    const takesSummary = request.takesSummary === true || session.dialect.name !== "ringtide";
    return { ...rows, notes: (takesSummary ? [summaryOf(result), ...notes] : notes).map(plainNote) };
  }

  /** Like UNDO, it runs as a listed query without a deadline. Returns the number of deletions that were listed. */
  async purge(id: RequestId | undefined, { session, request, now }: UndoContext): Promise<number> {
    const { cluster } = this.#options;
    if (this.#purges >= MAX_RUNNING)
      throw new RingtideError("OVERLOADED", `this node already runs ${MAX_RUNNING} PURGE statements: retry later`);
    const abort = new AbortController();
    session.begin(request.statementId, abort);
    const query = this.#queries.begin(session, request, now, abort);
    this.#purges++;
    try {
      return await cluster.deletions.purge(id, AbortSignal.any([abort.signal, request.signal]));
    } catch (error) {
      throw request.signal.aborted ? new RingtideError("QUERY_CANCELLED", "the client disconnected") : error;
    } finally {
      this.#purges--;
      query.end();
      session.end(request.statementId);
    }
  }

  #recordsOf({ ranges }: UndoStatement): readonly DeletionRecord[] {
    const { deletions } = this.#options.cluster.metaState;
    const records: DeletionRecord[] = [];
    let number = 0;
    for (const { first, last } of ranges.toSorted((a, b) => a.first - b.first))
      for (number = Math.max(number, first); number <= last; number++) {
        const record = deletions.find(number);
        if (record === undefined) {
          const why = number < deletions.firstNumber ? "has expired or was purged" : "does not exist";
          throw new RingtideError("DELETION_NOT_FOUND", `deletion ${number} ${why}: see SHOW DELETIONS`);
        }
        records.push(record);
      }
    // A range of numbers may include synced deletions, which go on covering their points.
    if (records.every(({ isSynced }) => isSynced))
      throw new RingtideError(
        "DELETION_NOT_FOUND",
        `deletion ${records[0]?.number} was synced: undo it in its source cluster`,
      );
    return records.filter(({ isSynced }) => !isSynced);
  }

  /** Omits the path if the user may not see the deletion. */
  #missing(session: Session, records: readonly DeletionRecord[], into: string | undefined): Need | undefined {
    for (const record of records) {
      const need = this.#guard.rights.missing(session.principal.name, needsToUndo(record.target, into));
      if (need !== undefined) return this.#maySee(session, record) ? need : { privilege: need.privilege };
    }
    return undefined;
  }

  /** The database does not get `default_ttl`, which could hide the restored points at once. */
  async #createDatabase(path: string, { session, request }: UndoContext): Promise<void> {
    const { metaState, coordinator } = this.#options.cluster;
    if (metaState.storageGroupOf(path) !== undefined) return;
    requireShortPath(path, "the database");
    await this.#guard.require(session.principal, on("SET_STORAGE_GROUP", [path]), request.sql);
    try {
      await coordinator.writeMeta(undefined, { kind: "createStorageGroup", path });
    } catch (error) {
      if (hasCode(error, "STORAGE_GROUP_EXISTS")) await coordinator.catchUpMetaForWrite();
      if (metaState.storageGroupOf(path) === undefined) throw error;
    }
  }

  /** Runs as a listed query, which can be canceled and killed, but has no deadline. */
  async #run(
    records: readonly DeletionRecord[],
    into: string | undefined,
    { session, request, now }: UndoContext,
  ): Promise<UndoResult> {
    const { metaState, deletions } = this.#options.cluster;
    if (this.#running.size >= MAX_RUNNING)
      throw new RingtideError("OVERLOADED", `this node already runs ${MAX_RUNNING} UNDO statements: retry later`);
    const undo: RunningUndo = { numbers: new Set(records.map(({ number }) => number)), report: undefined, share: 0 };
    let checkedChanges: number | undefined;
    const onProgress = (report: RestoreReport, share: number): void => {
      undo.report = report;
      undo.share = share;
      requireWritable(metaState);
      if (checkedChanges === metaState.access.changes) return;
      checkedChanges = metaState.access.changes;
      this.#guard.requireCurrent(session.principal);
      const need = this.#missing(session, records, into);
      if (need !== undefined) throw noPermission(session.principal.name, need);
    };
    const abort = new AbortController();
    const signal = AbortSignal.any([abort.signal, request.signal]);
    session.begin(request.statementId, abort);
    const query = this.#queries.begin(session, request, now, abort, () => progressOf(undo));
    this.#running.add(undo);
    try {
      return await deletions.undo({ records, into, signal, onProgress });
    } catch (error) {
      const cause = request.signal.aborted ? new RingtideError("QUERY_CANCELLED", "the client disconnected") : error;
      const { code, message, details } = asRingtideError(abort.signal.reason ?? cause);
      const summary = undo.report === undefined ? "restored no points" : summaryOf(undo.report);
      throw new RingtideError(code, `${message}. UNDO has ${summary} so far, and can be repeated`, { details, cause });
    } finally {
      this.#running.delete(undo);
      query.end();
      session.end(request.statementId);
    }
  }
}

function progressOf({ report, share }: RunningUndo): string {
  return `${Math.floor(share * 100)}% of the devices, ${counted(report?.restored ?? 0, "point")} restored`;
}

/** One statement can drop several databases, and each has its own number. */
function shownStatement({ statement, target }: DeletionRecord): string {
  return target.kind === "database" && /[*,…]/.test(statement) ? `${statement} (${target.path})` : statement;
}
