import { MAX_CONTINUOUS_QUERIES, type NodeId, policyOfPath, saltOf } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import type { DeletionRecord, ListedDeletions } from "../base/deletion-record.ts";
import type { ContinuousProgress, ProgressNote } from "../base/progress.ts";
import { type Access, ROOT_USER } from "./access.ts";
import type { Assignment, ContinuousCommand, ContinuousOrder } from "./continuous-command.ts";
import type { MetaPart } from "./part.ts";

// The IoTDB port, also that of released nodes, matches some error messages of this file.
// Do not reword those listed in iotdb/src/apply-errors.ts.

export interface ContinuousQuery {
  /** The lowest number that was unused when the query was created. It determines the query's reserved session. */
  readonly place: number;
  readonly order: ContinuousOrder;
  /** The user who created the query was dropped. */
  readonly isOrphan?: true;
  /** The node that runs it, or 0 if it is unassigned. */
  readonly node: NodeId;
  /** Increases with each assignment, even across successive queries with the same `place`. */
  readonly attempt: number;
  /** The serial of this attempt's report that `progress` comes from, or 0 if there was none. */
  readonly serial: number;
  readonly progress: ContinuousProgress;
}

/** A query that was dropped with its database. */
interface DroppedQuery extends Pick<ContinuousQuery, "order" | "progress"> {
  /** The numbers of the deletions of the database's storage groups. */
  readonly deletions: readonly number[];
}

type HasDatabase = (database: string) => boolean;

interface StoredQueries {
  readonly droppedQueries?: readonly DroppedQuery[];
  /** The continuous queries. Absent until the first one is created. */
  readonly continuous?: { readonly lastAttempt: number; readonly queries: readonly ContinuousQuery[] };
}

const NO_PROGRESS: ContinuousProgress = { skipped: 0 };

/** The continuous queries, with their definitions, assignments and progress. */
export class ContinuousQueries implements MetaPart<ContinuousCommand, StoredQueries> {
  readonly #access: Access;
  /** By place. */
  #queries = new Map<number, ContinuousQuery>();
  #dropped: readonly DroppedQuery[] = [];
  #lastAttempt = 0;
  #list: readonly ContinuousQuery[] | undefined;

  constructor(access: Access) {
    this.#access = access;
  }

  /** In order of creation. Returns the same array until something changes. */
  get list(): readonly ContinuousQuery[] {
    this.#list ??= Array.from(this.#queries.values());
    return this.#list;
  }

  execute(command: ContinuousCommand): ApplyOutcome {
    switch (command.kind) {
      case "createContinuousQuery":
        return this.#create(command.order, command.salt);
      case "dropContinuousQuery":
        return this.#drop(command.name);
      case "assignContinuousQueries":
        return this.#assign(command.assignments);
      case "renewContinuousQueries": {
        const own = this.list.filter(({ node }) => node === command.node);
        return this.#assign(own.map(({ place, attempt, node }) => ({ place, before: attempt, node })));
      }
      case "noteContinuousProgress":
        for (const note of command.notes) this.#note(note);
        return { ok: true, affected: 0 };
    }
  }

  /** Orphans the user's queries, so that a later user with the same name does not inherit them. */
  userDropped(user: string): void {
    for (const query of this.list) if (query.order.user === user) this.#set({ ...query, isOrphan: true });
    this.#dropped = this.#dropped.filter(({ order }) => order.user !== user);
  }

  /** Drops the InfluxQL queries whose database is gone, and keeps them for an undo of `records`. */
  databasesDropped(hasDatabase: HasDatabase, records: readonly DeletionRecord[]): void {
    const byDatabase = Map.groupBy(
      records,
      ({ target }) => target.kind === "database" && policyOfPath(target.path).database,
    );
    const dropped = [...this.#dropped];
    for (const { order, progress, isOrphan } of this.list) {
      if (order.database === undefined || hasDatabase(order.database)) continue;
      this.#drop(order.name);
      const deletions = byDatabase.get(order.database)?.map(({ number }) => number);
      if (deletions !== undefined && isOrphan !== true) dropped.push({ order, progress, deletions });
    }
    this.#dropped = dropped.slice(-MAX_CONTINUOUS_QUERIES);
  }

  /**
   * Restores the dropped queries whose deletions are all undone, and forgets those whose deletions are no longer listed.
   * A query that returned earlier would compute its windows from a part of the points.
   */
  deletionsChanged(hasDatabase: HasDatabase, listed: Pick<ListedDeletions, "find">): void {
    const waiting: DroppedQuery[] = [];
    for (const query of this.#dropped) {
      const { order, progress } = query;
      const records = query.deletions.map((number) => listed.find(number));
      if (records.includes(undefined)) continue;
      // `#add` refuses a name that was created again since.
      if (records.every((record) => record?.isUndone) && hasDatabase(order.database ?? "")) this.#add(order, progress);
      else waiting.push(query);
    }
    this.#dropped = waiting;
  }

  #create(order: ContinuousOrder, salt: string): ApplyOutcome {
    const { user } = order;
    const credential = this.#access.credentialOf(user);
    if (user !== ROOT_USER && (credential === undefined || saltOf(credential) !== salt))
      return { ok: false, code: "UNAUTHENTICATED", message: "the user was dropped or has a new password" };
    return this.#add(order, NO_PROGRESS);
  }

  #add(order: ContinuousOrder, progress: ContinuousProgress): ApplyOutcome {
    const { name } = order;
    if (this.#named(name) !== undefined)
      return { ok: false, code: "CONTINUOUS_QUERY_EXISTS", message: `continuous query ${name} exists already` };
    if (this.#queries.size >= MAX_CONTINUOUS_QUERIES) {
      const message = `the limit of ${MAX_CONTINUOUS_QUERIES} continuous queries is reached: drop some, or combine them with wildcards`;
      return { ok: false, code: "CONTINUOUS_QUERY_LIMIT", message };
    }
    let place = 0;
    while (this.#queries.has(place)) place++;
    this.#set({ place, order, node: 0, attempt: ++this.#lastAttempt, serial: 0, progress });
    return { ok: true, affected: 1 };
  }

  #drop(name: string): ApplyOutcome {
    const query = this.#named(name);
    if (query === undefined)
      return { ok: false, code: "CONTINUOUS_QUERY_NOT_FOUND", message: `there is no continuous query ${name}` };
    this.#queries.delete(query.place);
    this.#list = undefined;
    return { ok: true, affected: 1 };
  }

  #assign(assignments: readonly Assignment[]): ApplyOutcome {
    const attempt = ++this.#lastAttempt;
    for (const { place, before, node } of assignments) {
      const query = this.#queries.get(place);
      if (query?.attempt === before) this.#set({ ...query, node, attempt, serial: 0 });
    }
    return { ok: true, affected: attempt };
  }

  #note(note: ProgressNote): void {
    const query = this.#queries.get(note.place);
    if (query !== undefined && isNews(note, query))
      this.#set({ ...query, serial: note.serial, progress: note.progress });
  }

  #named(name: string): ContinuousQuery | undefined {
    return this.list.find(({ order }) => order.name === name);
  }

  #set(query: ContinuousQuery): void {
    this.#queries.set(query.place, query);
    this.#list = undefined;
  }

  store(): StoredQueries {
    if (this.#lastAttempt === 0) return {};
    return {
      continuous: { lastAttempt: this.#lastAttempt, queries: this.list },
      ...(this.#dropped.length > 0 && { droppedQueries: this.#dropped }),
    };
  }

  restore({ continuous, droppedQueries = [] }: StoredQueries): void {
    this.#dropped = droppedQueries;
    this.#queries = new Map(continuous?.queries.map((query) => [query.place, query]));
    this.#lastAttempt = continuous?.lastAttempt ?? 0;
    this.#list = undefined;
  }
}

/** False for a report from an earlier assignment, and for one that a later report has superseded. */
export function isNews({ attempt, serial }: ProgressNote, query: ContinuousQuery): boolean {
  return attempt === query.attempt && serial > query.serial;
}

/**
 * Builds the meta state for a backup, as JSON: the state from after the data groups were captured, but with the query
 * progress from before. The groups may be missing the points of later runs, so a restored cluster must repeat them.
 */
export function withEarlierProgress(after: string, before: string): string {
  const state = JSON.parse(after) as StoredQueries;
  if (state.continuous === undefined) return after;
  const earlier = (JSON.parse(before) as StoredQueries).continuous?.queries ?? [];
  const progressOf = new Map(earlier.map(({ order, progress }) => [JSON.stringify(order), progress]));
  const queries = state.continuous.queries.map((query) => ({
    ...query,
    progress: progressOf.get(JSON.stringify(query.order)) ?? NO_PROGRESS,
  }));
  return JSON.stringify({ ...state, continuous: { ...state.continuous, queries } });
}
