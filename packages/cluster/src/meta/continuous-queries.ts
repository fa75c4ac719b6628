import { MAX_CONTINUOUS_QUERIES, type NodeId, policyOfPath, saltOf } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import type { DeletionRecord, ListedDeletions } from "../base/deletion-record.ts";
import type { ContinuousProgress, ProgressNote } from "../base/progress.ts";
import { type Access, ROOT_USER } from "./access.ts";
import { AlertHistory, type EpisodeRecord, recordOf, removedEpisodes, type StoredHistory } from "./alert-history.ts";
import { type AlertPause, addPause, MAX_PAUSE_BYTES } from "./alert-pauses.ts";
import { replacedAlert, withInheritance } from "./alert-replacement.ts";
import {
  type AlertChange,
  changedAlert,
  droppedAlert,
  type EpisodeEnd,
  exceedsLimits,
  type StoredAlert,
  withEndedPauses,
  withPauses,
} from "./alerts.ts";
import type {
  Assignment,
  ContinuousCommand,
  ContinuousDefinition,
  ReassignCommand,
  RefreshCommand,
  ReplaceAlertCommand,
  RewriteCommand,
} from "./continuous-command.ts";
import type { MetaPart } from "./part.ts";

// The IoTDB port, also that of released nodes, matches some error messages of this file.
// Do not reword those listed in iotdb/src/apply-errors.ts.

export interface ContinuousQuery {
  /** The lowest number that was unused when the query was created. It determines the query's reserved session. */
  readonly place: number;
  readonly order: ContinuousDefinition;
  /** The owner of the query, `order.user`, was dropped. */
  readonly isOrphan?: true;
  /** The node that runs it, or 0 if it is unassigned. */
  readonly node: NodeId;
  /** Increases with each assignment, even across successive queries with the same `place`. */
  readonly attempt: number;
  /** The serial of this attempt's report that `progress` comes from, or 0 if there was none. */
  readonly serial: number;
  readonly progress: ContinuousProgress;
  /** Set if the query is an alert rule. Rules and other queries may have the same names. */
  readonly alert?: StoredAlert;
  /** The ranges of REFRESH that are not done yet, oldest first. */
  readonly refreshes?: readonly Refresh[];
}

/** A request to recompute the windows that overlap the ticks [from, to). Numbers ascend within a query. */
interface Refresh {
  readonly number: number;
  readonly from: string;
  readonly to: string;
}

const MAX_REFRESHES = 16;

export interface StoredRule extends ContinuousQuery {
  readonly alert: StoredAlert;
}

function isRule(query: ContinuousQuery): query is StoredRule {
  return query.alert !== undefined;
}

/** Returns the queries and rules that name the user as their owner, including orphans, but no dropped rules. */
export function queriesOfUser(all: readonly ContinuousQuery[], user: string): readonly ContinuousQuery[] {
  return all.filter(({ order, alert }) => order.user === user && alert?.droppedAt === undefined);
}

/** A query that was dropped with its database. */
interface DroppedQuery extends Pick<ContinuousQuery, "order" | "progress" | "isOrphan"> {
  /** The numbers of the deletions of the database's storage groups. */
  readonly deletions: readonly number[];
}

type HasDatabase = (database: string) => boolean;
type SupportsFeature = (feature: "alertChanges" | "alertHistory" | "alertManagement" | "reassignedQueries") => boolean;

interface StoredQueries {
  readonly alertHistory?: StoredHistory;
  readonly droppedQueries?: readonly DroppedQuery[];
  /** The continuous queries. Absent until the first one is created. */
  readonly continuous?: { readonly lastAttempt: number; readonly queries: readonly ContinuousQuery[] };
}

const NO_PROGRESS: ContinuousProgress = { skipped: 0 };
const OUTDATED_USER: ApplyOutcome = {
  ok: false,
  code: "UNAUTHENTICATED",
  message: "the user was dropped or has a new password",
};

/** The continuous queries and alert rules, with their definitions, assignments and progress. */
export class ContinuousQueries implements MetaPart<ContinuousCommand, StoredQueries> {
  readonly #access: Access;
  readonly #supports: SupportsFeature;
  #history = new AlertHistory();
  /** By place. */
  #queries = new Map<number, ContinuousQuery>();
  #dropped: readonly DroppedQuery[] = [];
  #lastAttempt = 0;
  #list: readonly ContinuousQuery[] | undefined;
  #withoutRules: readonly ContinuousQuery[] | undefined;
  #rules: readonly StoredRule[] | undefined;

  constructor(access: Access, supports: SupportsFeature = () => true) {
    this.#access = access;
    this.#supports = supports;
  }

  get history(): StoredHistory | undefined {
    return this.#history.store();
  }

  /** In order of creation. Returns the same array until something changes. */
  get list(): readonly ContinuousQuery[] {
    this.#list ??= Array.from(this.#queries.values());
    return this.#list;
  }

  get withoutRules(): readonly ContinuousQuery[] {
    this.#withoutRules ??= this.list.filter((query) => !isRule(query));
    return this.#withoutRules;
  }

  get rules(): readonly StoredRule[] {
    this.#rules ??= this.list.filter(isRule);
    return this.#rules;
  }

  /** Returns the current state of a rule, or undefined if that attempt is over. */
  alertOf(place: number, attempt: number): StoredAlert | undefined {
    const query = this.#queries.get(place);
    return query?.attempt === attempt ? query.alert : undefined;
  }

  execute(command: ContinuousCommand): ApplyOutcome {
    switch (command.kind) {
      case "createContinuousQuery":
        return this.#create(command.order, command.salt);
      case "dropContinuousQuery":
        return this.#drop(command.name, command.created);
      case "assignContinuousQueries":
        return this.#assign(command.assignments);
      case "renewContinuousQueries": {
        const own = this.list.filter(({ node }) => node === command.node);
        return this.#assign(own.map(({ place, attempt, node }) => ({ place, before: attempt, node })));
      }
      case "noteContinuousProgress":
        for (const note of command.notes) this.#note(note);
        return { ok: true, affected: 0 };
      case "createAlert": {
        const alert = { receiver: command.receiver, labels: command.labels, episodes: [], revision: 0, skipped: 0 };
        return this.#create(command.order, command.salt, alert);
      }
      case "dropAlert":
        return this.#dropRule(command.name, command.at, command.created);
      case "replaceAlert":
        return this.#withRule(command.order.name, command.created, (rule) => this.#replaceRule(rule, command));
      case "pauseAlert":
        return this.#withRule(command.name, command.created, (rule) => this.#pauseRule(rule, command.pause));
      case "resumeAlert":
        return this.#withRule(command.name, command.created, (rule) => this.#resumeRule(rule, command.key, command.at));
      case "changeAlert":
        return this.#changeRule(command.place, command.attempt, command.change);
      case "reassignQueries":
        return this.#reassign(command);
      case "rewriteQuery":
        return this.#rewrite(command);
      case "refreshQuery":
        return this.#withQuery(command.name, command.created, (query) => this.#refresh(query, command));
      case "alterQuery":
        return this.#withQuery(command.name, command.created, (query) => this.#alter(query, command.repairs));
    }
  }

  #refresh(query: ContinuousQuery, { from, to }: RefreshCommand): ApplyOutcome {
    const { refreshes = [], progress, order } = query;
    if (refreshes.length >= MAX_REFRESHES) {
      const message = `continuous query ${order.name} already has ${MAX_REFRESHES} ranges to refresh: wait for them, or use one longer range`;
      return { ok: false, code: "CONTINUOUS_QUERY_LIMIT", message };
    }
    const number = (refreshes.at(-1)?.number ?? progress.refreshed ?? 0) + 1;
    this.#set({ ...query, refreshes: [...refreshes, { number, from, to }] });
    return { ok: true, affected: 1 };
  }

  #alter(query: ContinuousQuery, repairs: boolean): ApplyOutcome {
    const { withoutRepair: _, ...order } = query.order;
    this.#set({ ...query, order: repairs ? order : { ...order, withoutRepair: true } });
    return { ok: true, affected: 1 };
  }

  /** The attempt continues, because its node already runs the rewritten text. */
  #rewrite({ place, created, sql, sqlVersion, changes, valueNames }: RewriteCommand): ApplyOutcome {
    const query = this.#queries.get(place);
    if (query?.order.created !== created || query.order.sqlVersion !== undefined) return { ok: true, affected: 0 };
    const notes = { ...(changes.length > 0 && { changes }), ...(valueNames && { valueNames }) };
    this.#set({ ...query, order: { ...query.order, sql, sqlVersion, ...notes } });
    return { ok: true, affected: 1 };
  }

  /** Returns the refusal of DROP USER if it would stop a query or rule. The logs of earlier versions have such drops. */
  refusalToDrop(user: string): ApplyOutcome | undefined {
    if (!this.#supports("reassignedQueries") || user === ROOT_USER) return undefined;
    if (queriesOfUser(this.list, user).every(({ isOrphan }) => isOrphan)) return undefined;
    // It has no names, because the caller may not be allowed to see them.
    const message = `user ${user} owns alerts or continuous queries: first run REASSIGN OWNED, or drop them`;
    return { ok: false, code: "USER_OWNS_QUERIES", message };
  }

  #reassign({ from, to, salt, checked }: ReassignCommand): ApplyOutcome {
    const owned = queriesOfUser(this.list, from);
    if (owned.length === 0 && !this.#access.hasUser(from))
      return { ok: false, code: "ACCESS_NOT_FOUND", message: `there is no user ${from}` };
    const moved = owned.filter(({ isOrphan }) => from !== to || isOrphan === true);
    const createdAt = new Map(checked.map(({ place, created }) => [place, created]));
    if (!this.#isCurrentUser(to, salt) || moved.some(({ place, order }) => createdAt.get(place) !== order.created)) {
      const message = `user ${to}, or the alerts and continuous queries of ${from}, changed meanwhile: repeat the statement`;
      return { ok: false, code: "ACCESS_INVALID", message };
    }
    const rules = moved.filter(isRule);
    const successors = rules.map(({ alert }) => ({ order: { user: to }, alert }));
    if (exceedsLimits(this.rules, rules, successors)) {
      const message = `the alerts of ${from} would exceed the limit of stored instances for user ${to}: choose another user`;
      return { ok: false, code: "CONTINUOUS_QUERY_LIMIT", message };
    }
    for (const query of moved) {
      const { isOrphan, ...kept } = query;
      if (isRule(query)) this.#history.reassign(query, to);
      // An attempt that continues keeps the progress that its node has not saved yet. That of an orphan may have
      // ended on its node, and its request numbers must not be used again.
      const restart = isOrphan && { attempt: ++this.#lastAttempt, serial: 0 };
      this.#set({ ...kept, order: { ...query.order, user: to }, ...restart });
    }
    return { ok: true, affected: moved.length };
  }

  /** Orphans the user's queries, so that a later user with the same name does not inherit them. */
  userDropped(user: string): void {
    for (const query of this.list) if (query.order.user === user) this.#set({ ...query, isOrphan: true });
    this.#dropped = this.#supports("reassignedQueries")
      ? this.#dropped.map((query) => (query.order.user === user ? { ...query, isOrphan: true } : query))
      : this.#dropped.filter(({ order }) => order.user !== user);
    this.#history.userDropped(user);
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
      const { order, progress, isOrphan } = query;
      const records = query.deletions.map((number) => listed.find(number));
      if (records.includes(undefined)) continue;
      // `#add` refuses a name that was created again since.
      if (records.every((record) => record?.isUndone) && hasDatabase(order.database ?? ""))
        this.#add({ order, progress, ...(isOrphan && { isOrphan }) });
      else waiting.push(query);
    }
    this.#dropped = waiting;
  }

  #create(order: ContinuousDefinition, salt: string, alert?: StoredAlert): ApplyOutcome {
    return this.#isCurrentUser(order.user, salt)
      ? this.#add({ order, progress: NO_PROGRESS, ...(alert && { alert }) })
      : OUTDATED_USER;
  }

  #isCurrentUser(user: string, salt: string): boolean {
    const credential = this.#access.credentialOf(user);
    return user === ROOT_USER || (credential !== undefined && saltOf(credential) === salt);
  }

  #add({ order, ...state }: Pick<ContinuousQuery, "order" | "progress" | "alert" | "isOrphan">): ApplyOutcome {
    const { alert } = state;
    const { name } = order;
    if (alert !== undefined && this.#ruleNamed(name) !== undefined) {
      // The request table stores the message, so it must equal that of a released node.
      const advice = this.#supports("alertManagement")
        ? "change it with CREATE OR REPLACE ALERT, or drop it first"
        : "drop it first";
      return { ok: false, code: "ALERT_EXISTS", message: `alert ${name} already exists: ${advice}` };
    }
    if (alert === undefined && this.#named(name) !== undefined)
      return { ok: false, code: "CONTINUOUS_QUERY_EXISTS", message: `continuous query ${name} exists already` };
    if (this.#queries.size >= MAX_CONTINUOUS_QUERIES) {
      const what =
        alert === undefined && this.rules.length === 0 ? "continuous queries" : "continuous queries and alerts";
      const message = `the limit of ${MAX_CONTINUOUS_QUERIES} ${what} is reached: drop some, or combine them with wildcards`;
      return { ok: false, code: "CONTINUOUS_QUERY_LIMIT", message };
    }
    const place = this.#freePlace();
    this.#set({ place, order, node: 0, attempt: ++this.#lastAttempt, serial: 0, ...state });
    return { ok: true, affected: 1 };
  }

  #freePlace(): number {
    let place = 0;
    while (this.#queries.has(place)) place++;
    return place;
  }

  #drop(name: string, created?: string): ApplyOutcome {
    return this.#withQuery(name, created, (query) => {
      this.#delete(query);
      return { ok: true, affected: 1 };
    });
  }

  #withQuery(
    name: string,
    created: string | undefined,
    change: (query: ContinuousQuery) => ApplyOutcome,
  ): ApplyOutcome {
    const query = this.#named(name);
    if (query === undefined || (created !== undefined && created !== query.order.created))
      return { ok: false, code: "CONTINUOUS_QUERY_NOT_FOUND", message: `there is no continuous query ${name}` };
    return change(query);
  }

  #dropRule(name: string, at: string, created?: string): ApplyOutcome {
    const rule = this.#ruleNamed(name);
    if (rule === undefined || (created !== undefined && created !== rule.order.created))
      return { ok: false, code: "ALERT_NOT_FOUND", message: `there is no alert ${name}` };
    const alert = droppedAlert(rule.alert, at);
    this.#record(rule, alert, "skipped", () => ({ at, isRemoved: true }));
    return this.#setAlert(rule, alert);
  }

  #withRule(name: string, created: string, change: (rule: StoredRule) => ApplyOutcome): ApplyOutcome {
    const rule = this.#ruleNamed(name);
    if (rule?.order.created === created) return change(rule);
    const message = `alert ${name} was dropped or replaced meanwhile: repeat the statement`;
    return { ok: false, code: "ALERT_NOT_FOUND", message };
  }

  /** The new attempt stops a run or delivery of the former definition, and invalidates its changes. */
  #replaceRule(rule: StoredRule, command: ReplaceAlertCommand): ApplyOutcome {
    const { salt, receiver, labels, part, firstRun } = command;
    const { name, user, created, formerPaths = [] } = command.order;
    if (!this.#isCurrentUser(user, salt)) return OUTDATED_USER;
    const { alert, predecessor } = replacedAlert(rule.alert, { receiver, labels, part, at: created });
    const order = withInheritance(command.order, alert);
    const successors = [{ order, alert }, ...(predecessor ? [{ order: rule.order, alert: predecessor }] : [])];
    const lacksPlace = predecessor !== undefined && this.#queries.size >= MAX_CONTINUOUS_QUERIES;
    if (lacksPlace || exceedsLimits(this.rules, [rule], successors)) {
      const limit = lacksPlace ? "continuous queries and alerts" : "stored instances";
      const message = `replacing alert ${name} would exceed the limit of ${limit}: keep its owner, BY TAGS, LABELS and NOTIFY, or drop it and create it again`;
      return { ok: false, code: "CONTINUOUS_QUERY_LIMIT", message };
    }
    if (predecessor !== undefined) {
      const place = this.#freePlace();
      this.#set({ ...rule, place, attempt: ++this.#lastAttempt, serial: 0, progress: NO_PROGRESS, alert: predecessor });
    }
    const episodes = [...alert.episodes, ...(predecessor?.episodes ?? [])];
    this.#record(rule, { ...rule.alert, episodes }, "skipped", () => ({ at: created, isReplaced: true }));
    if (formerPaths.length === 0) this.#history.continueAs(rule.order, order);
    // A new condition does not apply to the past, and a new EVERY has other run times.
    const { skipped, silentFrom, next = firstRun } = rule.progress;
    const progress =
      part === "destination"
        ? { ...rule.progress, ...(next !== undefined && { next }) }
        : { skipped, ...(silentFrom !== undefined && { silentFrom }) };
    const { isOrphan: _, ...owned } = rule;
    return this.#setAlert({ ...owned, order, attempt: ++this.#lastAttempt, serial: 0, progress }, alert);
  }

  #pauseRule(rule: StoredRule, pause: AlertPause): ApplyOutcome {
    const pauses = addPause(rule.alert.pauses ?? [], pause);
    if (pauses !== undefined) return this.#setAlert(rule, withPauses(rule.alert, pauses), pause.from);
    const message = `the paused instances of alert ${rule.order.name} exceed ${MAX_PAUSE_BYTES / 1024} KiB: resume some, pause the whole alert, or exclude devices with WHERE`;
    return { ok: false, code: "CONTINUOUS_QUERY_LIMIT", message };
  }

  #resumeRule(rule: StoredRule, key: string | undefined, at: string | undefined): ApplyOutcome {
    const { pauses = [] } = rule.alert;
    const remaining = key === undefined ? [] : pauses.filter(({ instance }) => instance?.key !== key);
    this.#setAlert(rule, withPauses(rule.alert, remaining), at);
    return { ok: true, affected: pauses.length - remaining.length };
  }

  #changeRule(place: number, attempt: number, change: AlertChange): ApplyOutcome {
    const rule = this.#queries.get(place);
    if (rule?.alert === undefined || rule.attempt !== attempt) return { ok: true, affected: 0 };
    const alert = changedAlert(rule.alert, rule.order.user, change, this.rules);
    if (alert === undefined) return { ok: true, affected: 0 };
    const ends = new Map(change.kind === "evaluated" ? change.resolved.map((end) => [end.key, end]) : []);
    const delivery = change.kind === "delivered" || change.kind === "abandoned" ? change.kind : "skipped";
    this.#record(rule, alert, delivery, (key) => ends.get(key));
    return this.#setAlert(rule, alert, "at" in change ? change.at : undefined);
  }

  /** Adds the rule's episodes that are missing from its next state to the history. */
  #record(
    rule: ContinuousQuery,
    next: StoredAlert,
    delivery: EpisodeRecord["delivery"],
    endOf: (key: string) => EpisodeEnd | undefined,
  ): void {
    if (!this.#supports("alertHistory")) return;
    const removed = removedEpisodes(rule.alert?.episodes ?? [], next.episodes, endOf);
    const records = removed.map((episode) => recordOf(episode, next, delivery));
    this.#history.add(rule, records, this.rules);
  }

  /** `at` is the time of a command that may have ended pauses. */
  #setAlert(rule: ContinuousQuery, changed: StoredAlert, at?: string): ApplyOutcome {
    const keepsPauses = at !== undefined && rule.alert !== undefined && this.#supports("alertChanges");
    const alert = keepsPauses ? withEndedPauses(rule.alert, changed, at) : changed;
    if (alert.droppedAt !== undefined && alert.episodes.length === 0) this.#delete(rule);
    else this.#set({ ...rule, alert });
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
    if (query === undefined || !isNews(note, query)) return;
    const { serial, progress } = note;
    const { refreshes: all = [], ...rest } = query;
    const refreshes = all.filter(({ number }) => number > (progress.refreshed ?? 0));
    this.#set({ ...rest, serial, progress, ...(refreshes.length > 0 && { refreshes }) });
  }

  #named(name: string): ContinuousQuery | undefined {
    return this.withoutRules.find(({ order }) => order.name === name);
  }

  #ruleNamed(name: string): StoredRule | undefined {
    return this.rules.find(({ order, alert }) => order.name === name && alert.droppedAt === undefined);
  }

  #set(query: ContinuousQuery): void {
    this.#queries.set(query.place, query);
    this.#invalidateLists(query);
  }

  #delete(query: ContinuousQuery): void {
    this.#queries.delete(query.place);
    this.#invalidateLists(query);
  }

  #invalidateLists(changed: ContinuousQuery): void {
    this.#list = undefined;
    if (isRule(changed)) this.#rules = undefined;
    else this.#withoutRules = undefined;
  }

  store(): StoredQueries {
    if (this.#lastAttempt === 0) return {};
    const alertHistory = this.history;
    return {
      continuous: { lastAttempt: this.#lastAttempt, queries: this.list },
      ...(this.#dropped.length > 0 && { droppedQueries: this.#dropped }),
      ...(alertHistory && { alertHistory }),
    };
  }

  restore({ continuous, droppedQueries = [], alertHistory }: StoredQueries): void {
    this.#history = new AlertHistory(alertHistory);
    this.#dropped = droppedQueries;
    this.#queries = new Map(continuous?.queries.map((query) => [query.place, query]));
    this.#lastAttempt = continuous?.lastAttempt ?? 0;
    this.#list = undefined;
    this.#withoutRules = undefined;
    this.#rules = undefined;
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
  // A query may have been reassigned or rewritten in between.
  const keyOf = (query: ContinuousQuery): string =>
    JSON.stringify([isRule(query), query.order.name, query.order.created]);
  const progressOf = new Map(earlier.map((query) => [keyOf(query), query.progress]));
  const queries = state.continuous.queries.map((query) => ({
    ...query,
    progress: progressOf.get(keyOf(query)) ?? NO_PROGRESS,
  }));
  return JSON.stringify({ ...state, continuous: { ...state.continuous, queries } });
}
