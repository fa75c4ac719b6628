import { utf8Bytes } from "@ringtide/common";
import * as v from "valibot";
import { FLAG, fields, ifValid, listOf, ofKind, TEXTS, TICKS } from "../base/command-schema.ts";
import { ALERT_PAUSE, type AlertPause, addEndedPauses, isDuring, isSamePause, pausesOf } from "./alert-pauses.ts";
import {
  changedPending,
  FOLLOWED_PATHS,
  MAX_RULE_INSTANCES,
  PENDING_CHANGES,
  type PendingInstance,
} from "./pending-alerts.ts";

/** The keys of the two instances with which a rule reports on itself. No device or tag set has such a key. */
export const FAILING_INSTANCE = "\u0001!failing";
export const OVERFLOW_INSTANCE = "\u0001!overflow";

const MAX_USER_INSTANCES = 5000;
const MAX_INSTANCES = 10_000;
const MAX_RULE_BYTES = 1024 * 1024;
const MAX_USER_BYTES = 4 * 1024 * 1024;
const MAX_BYTES = 8 * 1024 * 1024;

type Texts = Readonly<Record<string, string>>;

/** The time from when an instance fires until it resolves. It is stored until its end is delivered. Times are ticks. */
export interface Episode {
  /** The device or tag set. */
  readonly key: string;
  readonly labels: Texts;
  readonly values: Texts;
  readonly startsAt: string;
  /** See `FOLLOWED_PATHS`. */
  readonly followedPaths?: readonly string[];
  /** The receiver has accepted the message that the instance is firing. */
  readonly isAnnounced?: true;
  /** Nothing of the episode has been sent, because it is paused or the rule has no receiver. */
  readonly isMuted?: true;
  /** The start that messages have after a change of the receiver or labels, because `resolved` is final for a start. */
  readonly restartsAt?: string;
  /** The episode continues in the rule that has replaced this one, so the history takes it from there. */
  readonly isCopy?: true;
  readonly end?: EpisodeEnd;
  /** The number of later episodes of the instance that began and ended while this one was undelivered. */
  readonly skipped?: number;
}

export interface EpisodeEnd {
  readonly at: string;
  readonly values?: Texts;
  readonly followedPaths?: readonly string[];
  /** The instance or its rule no longer exists. */
  readonly isRemoved?: true;
  /** The rule now has other labels, another receiver or another BY TAGS. */
  readonly isReplaced?: true;
}

/** What an alert rule stores in addition to the state of a continuous query. */
export interface StoredAlert {
  readonly receiver?: string | undefined;
  readonly labels: Texts;
  /** An instance has at most one that has ended and, later in the list, one that is firing. */
  readonly episodes: readonly Episode[];
  /** The instances that wait for FOR. Absent if there are none. */
  readonly pending?: readonly PendingInstance[];
  /** Counts the changes by runs, so that a delayed command cannot apply after a later one. */
  readonly revision: number;
  /** The time of the last run that changed an instance. */
  readonly changedAt?: string;
  /** The number of all episodes that were only counted. */
  readonly skipped: number;
  /** A dropped rule has no runs, and remains only until its episodes are delivered. */
  readonly droppedAt?: string;
  /** One for the rule and one per instance, and ended ones that the runs have not left. Absent if there is none. */
  readonly pauses?: readonly AlertPause[];
  /** They still cover the points that arrive late. Oldest first. Requires cluster version 7. */
  readonly endedPauses?: readonly AlertPause[];
}

/** Each list of a change names an instance at most once, including the rule's own two. */
const MAX_CHANGED = MAX_RULE_INSTANCES + 2;

const FIRED = fields({
  key: v.string(),
  labels: TEXTS,
  values: TEXTS,
  startsAt: TICKS,
  /** The end of the window that fired, if its points arrived late. A pause that began after it does not apply. */
  lateWindow: v.exactOptional(TICKS),
  followedPaths: FOLLOWED_PATHS,
});
type FiredEpisode = v.InferOutput<typeof FIRED>;

const RESOLVED = fields({
  key: v.string(),
  at: TICKS,
  values: ifValid(TEXTS),
  isRemoved: FLAG,
  followedPaths: FOLLOWED_PATHS,
});

const EVALUATED = ofKind("evaluated", {
  revision: v.number(),
  /** An instance that is already firing only gets the new values. */
  fired: listOf(FIRED, MAX_CHANGED),
  resolved: listOf(RESOLVED, MAX_CHANGED),
  /** The time of the run. A failed run has none, because it may be repeated. */
  at: ifValid(TICKS),
  pending: v.exactOptional(PENDING_CHANGES),
});
export type InstanceChanges = Pick<v.InferOutput<typeof EVALUATED>, "fired" | "resolved" | "pending">;

const DELIVERED_MESSAGE = fields({ key: v.string(), startsAt: TICKS, isResolved: v.boolean() });
type DeliveredMessage = v.InferOutput<typeof DELIVERED_MESSAGE>;

export const ALERT_CHANGE = v.variant("kind", [
  EVALUATED,
  ofKind("delivered", { messages: listOf(DELIVERED_MESSAGE, MAX_CHANGED) }),
  ofKind("expired", { pauses: listOf(ALERT_PAUSE, MAX_CHANGED), at: ifValid(TICKS) }),
  /** Discards the undelivered episodes of a dropped rule. */
  ofKind("abandoned", {}),
]);
export type AlertChange = v.InferOutput<typeof ALERT_CHANGE>;

export function isOwnInstance(key: string): boolean {
  return key === FAILING_INSTANCE || key === OVERFLOW_INSTANCE;
}

export function isUndelivered({ isAnnounced, isMuted, end }: Episode): boolean {
  return isMuted !== true && (isAnnounced !== true || end !== undefined);
}

/** Returns the episodes that have not ended, by key. */
export function firingOf({ episodes }: StoredAlert): Map<string, Episode> {
  return new Map(episodes.filter(({ end }) => end === undefined).map((episode) => [episode.key, episode]));
}

export function isAmong(episodes: readonly Episode[]): (episode: Episode) => boolean {
  const byKey = Map.groupBy(episodes, ({ key }) => key);
  return ({ key, startsAt }) => byKey.get(key)?.some((one) => one.startsAt === startsAt) === true;
}

interface Usage {
  readonly keys: ReadonlySet<string>;
  readonly bytes: number;
}

const NO_INSTANCES: readonly Episode[] = [];
const USAGES = new WeakMap<readonly Episode[], Usage>();

function usageOf(instances: readonly Episode[] = NO_INSTANCES): Usage {
  let usage = USAGES.get(instances);
  if (usage === undefined) {
    const counted = instances.filter(({ key }) => !isOwnInstance(key));
    usage = { keys: new Set(counted.map(({ key }) => key)), bytes: bytesOf(counted) };
    USAGES.set(instances, usage);
  }
  return usage;
}

export function bytesOf(value: object): number {
  return utf8Bytes(JSON.stringify(value)).length;
}

interface OwnedAlert {
  readonly order: { readonly user: string };
  readonly alert: StoredAlert;
}

/** The limits apply to each list separately, so that pending instances cannot keep others from firing. */
type InstanceList = "episodes" | "pending";

interface TotalUsage {
  readonly instances: number;
  readonly bytes: number;
}

function totalUsage(rules: readonly Pick<OwnedAlert, "alert">[], list: InstanceList): TotalUsage {
  const usages = rules.map(({ alert }) => usageOf(alert[list]));
  return {
    instances: usages.reduce((sum, { keys }) => sum + keys.size, 0),
    bytes: usages.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

/** True if storing `successors` instead of some of `rules` increases the usage of a user or the cluster beyond a limit. */
export function exceedsLimits(
  rules: readonly OwnedAlert[],
  replaced: readonly OwnedAlert[],
  successors: readonly OwnedAlert[],
): boolean {
  const next = [...rules.filter((rule) => !replaced.includes(rule)), ...successors];
  const exceeds = (isCounted: (rule: OwnedAlert) => boolean, maxInstances: number, maxBytes: number): boolean =>
    (["episodes", "pending"] as const).some((list) => {
      const before = totalUsage(rules.filter(isCounted), list);
      const after = totalUsage(next.filter(isCounted), list);
      return (
        after.instances > Math.max(before.instances, maxInstances) || after.bytes > Math.max(before.bytes, maxBytes)
      );
    });
  const users = [...new Set(successors.map(({ order }) => order.user))];
  return (
    exceeds(() => true, MAX_INSTANCES, MAX_BYTES) ||
    users.some((user) => exceeds(({ order }) => order.user === user, MAX_USER_INSTANCES, MAX_USER_BYTES))
  );
}

/** How many more instances, and bytes of them, one rule may store. */
export class InstanceBudget {
  readonly #list: InstanceList;
  readonly #stored: ReadonlySet<string>;
  #instances = MAX_INSTANCES;
  #bytes = MAX_BYTES;

  constructor(alert: StoredAlert, user: string, rules: readonly OwnedAlert[], list: InstanceList = "episodes") {
    const ofUser = rules.filter(({ order }) => order.user === user);
    this.#list = list;
    this.#stored = usageOf(alert[list]).keys;
    this.#limit([{ alert }], MAX_RULE_INSTANCES, MAX_RULE_BYTES);
    this.#limit(ofUser, MAX_USER_INSTANCES, MAX_USER_BYTES);
    this.#limit(rules, MAX_INSTANCES, MAX_BYTES);
  }

  #limit(rules: readonly Pick<OwnedAlert, "alert">[], maxInstances: number, maxBytes: number): void {
    const { instances, bytes } = totalUsage(rules, this.#list);
    this.#instances = Math.min(this.#instances, maxInstances - instances);
    this.#bytes = Math.min(this.#bytes, maxBytes - bytes);
  }

  /** Reserves space for a new episode. Returns false if it does not fit. */
  take(episode: Episode): boolean {
    if (isOwnInstance(episode.key)) return true;
    const instances = this.#stored.has(episode.key) ? 0 : 1;
    if (instances > this.#instances || !this.takeBytes(episode)) return false;
    this.#instances -= instances;
    return true;
  }

  takeBytes(value: object): boolean {
    const bytes = bytesOf(value);
    if (bytes > this.#bytes) return false;
    this.#bytes -= bytes;
    return true;
  }
}

/** Returns the new state of one of `rules`, or undefined if the change was decided on a state that is outdated. */
export function changedAlert(
  alert: StoredAlert,
  user: string,
  change: AlertChange,
  rules: readonly OwnedAlert[],
): StoredAlert | undefined {
  switch (change.kind) {
    case "evaluated": {
      if (change.revision !== alert.revision || alert.droppedAt !== undefined) return undefined;
      const budget = new InstanceBudget(alert, user, rules);
      if (!change.fired.every((episode) => budget.take(episode))) return undefined;
      if (!change.resolved.every(({ values }) => values === undefined || budget.takeBytes(values))) return undefined;
      const pendingBudget = new InstanceBudget(alert, user, rules, "pending");
      if (change.pending?.added.some((instance) => !pendingBudget.take(instance))) return undefined;
      const pending = changedPending(alert.pending ?? [], change.fired, change.pending);
      const before = withPausesOfRun(withoutExpiredPauses(withPending(alert, pending), change.at), change);
      return { ...withChanges(before, change), ...(change.at !== undefined && { changedAt: change.at }) };
    }
    case "delivered":
      return withDelivered(alert, change.messages);
    case "expired": {
      const remaining = alert.pauses?.filter((pause) => !change.pauses.some((other) => isSamePause(pause, other)));
      return withPauses(alert, remaining ?? []);
    }
    case "abandoned":
      return alert.droppedAt === undefined ? undefined : { ...alert, episodes: [] };
  }
}

export function droppedAlert(alert: StoredAlert, at: string): StoredAlert {
  const resolved = Array.from(firingOf(alert).keys(), (key) => ({ key, at, isRemoved: true as const }));
  return { ...withChanges(withPending(alert, []), { fired: [], resolved }), droppedAt: at };
}

/** Omits an empty list, so that a rule without FOR has the same state on nodes of all releases. */
export function withPending({ pending: _, ...alert }: StoredAlert, pending: readonly PendingInstance[]): StoredAlert {
  return pending.length === 0 ? alert : { ...alert, pending };
}

/** A pause is about the plant, so it does not hide that the rule fails. */
export function pausesOfEpisode({ pauses = [] }: Pick<StoredAlert, "pauses">, { key }: Episode): readonly AlertPause[] {
  return key === FAILING_INSTANCE ? [] : pausesOf(pauses, key);
}

/** Sets the pauses, and makes the episodes due that no longer have a reason to be muted. */
export function withPauses({ pauses: _, ...alert }: StoredAlert, pauses: readonly AlertPause[]): StoredAlert {
  const episodes = alert.episodes.map((episode) => {
    const { isMuted, ...unmuted } = episode;
    const isDue = isMuted && alert.receiver !== undefined && pausesOfEpisode({ pauses }, episode).length === 0;
    return isDue ? unmuted : episode;
  });
  return { ...alert, episodes, ...(pauses.length > 0 && { pauses }) };
}

/** Remembers the pauses that a command with the time `at` has removed from `before`, other than by extending them. */
export function withEndedPauses(before: StoredAlert, after: StoredAlert, at: string): StoredAlert {
  const removed = (before.pauses ?? []).filter(
    ({ instance, from }) =>
      !after.pauses?.some((other) => other.instance?.key === instance?.key && other.from === from),
  );
  if (removed.length === 0) return after;
  return { ...after, endedPauses: addEndedPauses(after.endedPauses ?? [], removed, at) };
}

/** What was firing at the end of a pause must be sent, even if the next run resolves it before the pause is removed. */
function withoutExpiredPauses(alert: StoredAlert, at: string | undefined): StoredAlert {
  if (alert.pauses === undefined || at === undefined) return alert;
  const remaining = alert.pauses.filter(({ until }) => BigInt(until) > BigInt(at));
  return withPauses(alert, remaining);
}

/**
 * A pause can end before the runs reach its end, because they fail or it is resumed. If such a run fires an instance, the
 * pause applies again until they have left it.
 */
function withPausesOfRun(alert: StoredAlert, { at, fired }: v.InferOutput<typeof EVALUATED>): StoredAlert {
  const { pauses = [], endedPauses = [] } = alert;
  const during = endedPauses.filter((pause) => at !== undefined && isDuring(pause, at));
  const again = new Set(fired.flatMap((episode) => pausesOfEpisode({ pauses: during }, episode)));
  if (again.size === 0) return alert;
  return { ...alert, pauses: [...pauses, ...again], endedPauses: endedPauses.filter((pause) => !again.has(pause)) };
}

function newEpisode(alert: StoredAlert, { lateWindow, ...episode }: FiredEpisode): Episode {
  const isPaused = pausesOfEpisode(alert, episode).some((pause) => isDuring(pause, lateWindow ?? episode.startsAt));
  return isPaused || alert.receiver === undefined ? { ...episode, isMuted: true } : episode;
}

export function withChanges(alert: StoredAlert, { fired, resolved }: InstanceChanges): StoredAlert {
  const firing = firingOf(alert);
  const ended = new Map(alert.episodes.filter(({ end }) => end !== undefined).map((one) => [one.key, one]));
  let { skipped } = alert;
  for (const { key, ...end } of resolved) {
    const episode = firing.get(key);
    if (episode === undefined) continue;
    firing.delete(key);
    if (episode.isMuted) continue;
    const undelivered = ended.get(key);
    if (undelivered === undefined) {
      // The clocks may have been set back, and Alertmanager rejects an alert that ends before it starts.
      const at = BigInt(end.at) < BigInt(episode.startsAt) ? episode.startsAt : end.at;
      ended.set(key, { ...episode, end: { ...end, at } });
    } else {
      // An episode is sent only after the one before it is gone, so the receiver does not know this one.
      ended.set(key, { ...undelivered, skipped: (undelivered.skipped ?? 0) + 1 });
      skipped++;
    }
  }
  for (const episode of fired)
    firing.set(episode.key, { ...(firing.get(episode.key) ?? newEpisode(alert, episode)), values: episode.values });
  return { ...alert, episodes: [...ended.values(), ...firing.values()], revision: alert.revision + 1, skipped };
}

function withDelivered(alert: StoredAlert, messages: readonly DeliveredMessage[]): StoredAlert {
  const byKey = new Map(messages.map((message) => [message.key, message]));
  const episodes = alert.episodes.flatMap((episode): readonly Episode[] => {
    const message = byKey.get(episode.key);
    if (message?.startsAt !== episode.startsAt) return [episode];
    if (!message.isResolved) return [{ ...episode, isAnnounced: true }];
    return episode.end === undefined ? [episode] : [];
  });
  return { ...alert, episodes };
}
