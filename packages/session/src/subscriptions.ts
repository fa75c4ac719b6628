/* The statements and calls of subscriptions, and who may use them. */

import { type ClusterApi, completeUntilMs, requireFeature, type Subscription } from "@ringtide/cluster";
import { abortWith, counted, printable, type RequestId, RingtideError, ticksOf } from "@ringtide/common";
import { BATCH_LIMITS, type SubscriptionReport } from "@ringtide/proto";
import { type Note, plainNote, type ResultSet } from "@ringtide/query";
import { formatTimestamp } from "@ringtide/sql";
import { DataType, type Value } from "@ringtide/tsfile";
import type { Guard } from "./access/guard.ts";
import { type Need, on, type StatementOf } from "./access/needs.ts";
import type { Principal } from "./access/principal.ts";
import { abortOnFailedCheck } from "./access/recheck.ts";
import { noPermission } from "./access/rights.ts";
import type { SessionServiceOptions } from "./options.ts";
import type { Session } from "./session.ts";
import { showRows } from "./show-rows.ts";
import { hasSeries } from "./templates/search.ts";

/** Positions are saved every 10 s, so a consumer that keeps up stays well below this lag. */
const BEHIND_MS = 60_000;
/** A subscription has one consumer, but a node may not notice at once that an earlier call was abandoned. */
const MAX_CALLS = 4;
const MAX_SHOWN_NAME = 64;

const EXPORT: Need = { privilege: "EXPORT" };

/** The read privilege alone must not be enough to delay expiry. */
export function needsToSubscribe(pattern: string): readonly Need[] {
  return [EXPORT, ...on("READ_TIMESERIES", [pattern])];
}

export interface NextChanges {
  readonly name: string;
  readonly token: string | undefined;
  /** See `NextChangesRequest` in client.proto. */
  readonly consumer?: number | undefined;
  readonly waitMs: number;
  readonly maxBytes: number | undefined;
  readonly signal: AbortSignal;
}

export class Subscriptions {
  readonly #options: SessionServiceOptions;
  readonly #cluster: ClusterApi;
  readonly #guard: Guard;
  /** The subscription id of each call in progress. */
  readonly #calls = new Map<AbortController, number>();
  #stopped: RingtideError | undefined;

  constructor(options: SessionServiceOptions, guard: Guard) {
    this.#options = options;
    this.#cluster = options.cluster;
    this.#guard = guard;
  }

  async create(
    { principal }: Session,
    id: RequestId | undefined,
    { name, path, isFromStart }: StatementOf<"createSubscription">,
    signal: AbortSignal,
  ): Promise<{ readonly affected: number; readonly notes: readonly Note[] }> {
    await requireFeature(this.#cluster, "subscriptions", "subscriptions can be created");
    const pattern = path.text;
    const isMatched = await hasSeries(this.#options, [pattern, `${pattern}.**`], undefined);
    const wanted = { name, pattern, user: principal.name, isFromStart };
    const affected = await this.#cluster.subscriptions.create(id, wanted, signal);
    return { affected, notes: isMatched ? [] : [plainNote(`no series matches ${pattern} yet`)] };
  }

  /** Allowed for the owner, and for users who could create the subscription. */
  async drop({ principal }: Session, request: RequestId | undefined, name: string, sql: string): Promise<number> {
    await requireFeature(this.#cluster, "subscriptions", "subscriptions can be dropped");
    const found = await this.#find(name);
    if (found !== undefined && found.user !== principal.name && !this.#mayManage(principal, found))
      throw this.#refusal(
        principal,
        sql,
        `subscription ${name} belongs to another user: dropping it needs EXPORT, and READ_TIMESERIES on its pattern`,
      );
    // The command is sent even for an unknown name: it may be a retry, which must get its original outcome.
    const command = { kind: "dropSubscription", id: found?.id ?? 0, name: shownName(name) } as const;
    return (await this.#cluster.coordinator.writeMeta(request, command)).affected;
  }

  maySee(principal: Principal, subscription: Pick<Subscription, "user" | "pattern">): boolean {
    if (subscription.user === principal.name || this.#has(principal.name, [{ privilege: "MONITOR" }])) return true;
    return this.#mayManage(principal, subscription);
  }

  show({ principal, zone }: Session): ResultSet {
    const { TEXT, INT64 } = DataType;
    const { precision } = this.#cluster.record;
    const all = this.reports();
    const shown = all.filter((report) => this.maySee(principal, report));
    const column = (name: string, type: DataType, of: (report: SubscriptionReport) => Value | undefined) =>
      [name, type, shown.map(of)] as const;
    const timeText = (ms: number): string => formatTimestamp(ticksOf(ms, precision), precision, zone);
    const rows = showRows(
      column("name", TEXT, ({ name }) => name),
      column("pattern", TEXT, ({ pattern }) => pattern),
      column("user", TEXT, ({ user }) => user),
      column("state", TEXT, ({ state }) => state),
      column("lag", INT64, ({ lagMs }) => BigInt(lagMs)),
      column("last gap", TEXT, ({ lastGapMs }) => (lastGapMs === undefined ? undefined : timeText(lastGapMs))),
    );
    if (shown.length === all.length) return rows;
    const note = `the list omits ${counted(all.length - shown.length, "subscription")} of other users, because you lack MONITOR`;
    return { ...rows, notes: [plainNote(note)] };
  }

  /** Sorted by name. Checks no privilege. */
  reports(): readonly SubscriptionReport[] {
    const { metaState, time } = this.#cluster;
    const reports = metaState.subscriptions.map((subscription): SubscriptionReport => {
      const { name, pattern, user, gapMs, progress } = subscription;
      const lagMs = Math.max(0, Math.round(time.nowMs - completeUntilMs(progress)));
      const state = this.#stateOf(subscription, lagMs);
      return { name, pattern, user, state, lagMs, ...(gapMs > 0 && { lastGapMs: gapMs }) };
    });
    return reports.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  #stateOf({ user, pattern, consumer }: Subscription, lagMs: number): SubscriptionReport["state"] {
    if (!this.#has(user, on("READ_TIMESERIES", [pattern]))) return "denied";
    if (consumer === 0) return "new";
    return lagMs < BEHIND_MS ? "active" : "behind";
  }

  /** Acknowledges the token's batch, and returns the JSON of the next one. */
  async next(principal: Principal, request: NextChanges): Promise<string> {
    const { name, token, consumer, waitMs, maxBytes = BATCH_LIMITS.maxBytes } = request;
    requireWithin("wait_ms", waitMs, 0, BATCH_LIMITS.maxWaitMs);
    requireWithin("max_bytes", maxBytes, BATCH_LIMITS.minBytes, BATCH_LIMITS.maxBytes);
    const subscription = await this.#requireOwn(principal, name);
    const call = this.#admit(subscription);
    const unlink = abortWith(call, request.signal);
    const check = (): void => this.#requireStillAllowed(principal, subscription);
    const endChecks = abortOnFailedCheck(call, this.#options.clock, check);
    let endStatement: (() => void) | undefined;
    try {
      endStatement = this.#guard.limits.begin(principal.name, 0);
      const json = await this.#cluster.subscriptions.next(subscription, {
        token,
        consumer,
        waitMs,
        maxBytes,
        signal: call.signal,
      });
      check();
      return json;
    } finally {
      endStatement?.();
      endChecks();
      unlink();
      this.#calls.delete(call);
    }
  }

  /** Ends the calls that wait, so that a node can stop at once. Consumers continue on another node. */
  stop(): void {
    this.#stopped = new RingtideError("SHUTTING_DOWN", "the node is stopping");
    for (const call of this.#calls.keys()) call.abort(this.#stopped);
  }

  async #requireOwn(principal: Principal, name: string): Promise<Subscription> {
    const found = await this.#find(name);
    if (found === undefined) {
      // This node may not have seen its creation.
      await this.#cluster.coordinator.confirmMeta();
      if (this.#cluster.metaState.subscriptions.some((one) => one.name === name))
        return this.#requireOwn(principal, name);
      throw new RingtideError(
        "SUBSCRIPTION_NOT_FOUND",
        `there is no subscription ${shownName(name)}: create it with CREATE SUBSCRIPTION`,
      );
    }
    const what = `the changes of subscription ${name}`;
    if (found.user !== principal.name) throw this.#refusal(principal, what, notOwnerText(name));
    await this.#guard.require(principal, on("READ_TIMESERIES", [found.pattern]), what);
    return found;
  }

  #requireStillAllowed(principal: Principal, { id, name, pattern }: Subscription): void {
    this.#guard.requireCurrent(principal);
    const current = this.#cluster.metaState.subscriptions.find((one) => one.id === id);
    if (current === undefined) throw new RingtideError("SUBSCRIPTION_NOT_FOUND", `subscription ${name} was dropped`);
    if (current.user !== principal.name) throw new RingtideError("NO_PERMISSION", notOwnerText(name));
    const need = this.#guard.rights.missing(principal.name, on("READ_TIMESERIES", [pattern]));
    if (need !== undefined) throw noPermission(principal.name, need);
  }

  #admit({ id, name }: Subscription): AbortController {
    if (this.#stopped !== undefined) throw this.#stopped;
    if (Array.from(this.#calls.values()).filter((other) => other === id).length >= MAX_CALLS)
      throw new RingtideError(
        "OVERLOADED",
        `subscription ${name} has ${MAX_CALLS} calls in progress on this node: make one call at a time`,
      );
    const call = new AbortController();
    this.#calls.set(call, id);
    return call;
  }

  async #find(name: string): Promise<Subscription | undefined> {
    await this.#cluster.coordinator.catchUpMetaForWrite();
    return this.#cluster.metaState.subscriptions.find((one) => one.name === name);
  }

  #mayManage({ name }: Principal, { pattern }: Pick<Subscription, "pattern">): boolean {
    return this.#has(name, needsToSubscribe(pattern));
  }

  #has(user: string, needs: readonly Need[]): boolean {
    return this.#guard.rights.missing(user, needs) === undefined;
  }

  #refusal(principal: Principal, what: string, message: string): RingtideError {
    this.#guard.note(principal, "refused", what, message);
    return new RingtideError("NO_PERMISSION", message);
  }
}

function requireWithin(name: string, value: number, min: number, max: number): void {
  if (value < min || value > max)
    throw new RingtideError("REQUEST_INVALID", `${name} is ${value}: use a whole number from ${min} to ${max}`);
}

/** An unknown name may be any text. */
function shownName(name: string): string {
  return printable(name.slice(0, MAX_SHOWN_NAME));
}

function notOwnerText(name: string): string {
  return `subscription ${name} belongs to another user, and only its owner may read it: log in as the owner, or create another one`;
}
