/* The episodes that alert rules no longer store, because they have ended and nothing remains to be sent. */
import { bytesOf, type Episode, type EpisodeEnd, isAmong, type StoredAlert } from "./alerts.ts";
import type { ContinuousDefinition } from "./continuous-command.ts";

// All nodes must evict the same episodes, so a change of these limits needs a new cluster version.
const MAX_RULE_EPISODES = 1000;
const MAX_RULE_BYTES = 512 * 1024;
const MAX_EPISODES = 5000;
const MAX_BYTES = 2 * 1024 * 1024;
const MAX_FORMER_RULES = 100;

/** The values of `reason` and `delivery` are stored, and are a public interface. */
export interface EpisodeRecord extends Pick<Episode, "key" | "labels" | "values" | "startsAt" | "followedPaths"> {
  readonly end?: Pick<EpisodeEnd, "at" | "values"> & {
    readonly reason: "resolved" | "removed" | "dropped" | "replaced";
  };
  readonly delivery: "delivered" | "pending" | "skipped" | "abandoned" | "paused" | "no receiver";
}

export interface Evicted {
  readonly episodes: number;
  /** The latest end among them. */
  readonly until: string;
}

interface Owned {
  readonly order: ContinuousDefinition;
  readonly isOrphan?: true;
}

/** The history of one definition of a rule. It has the definition, because that decides who may see the episodes. */
export interface RuleHistory extends Owned {
  /** In the order of recording. */
  readonly episodes: readonly EpisodeRecord[];
  readonly evicted?: Evicted;
}

export interface StoredHistory {
  readonly rules: readonly RuleHistory[];
  /** The episodes of the rules whose whole history was evicted. */
  readonly evicted?: Evicted;
}

interface Entry {
  order: ContinuousDefinition;
  readonly episodes: EpisodeRecord[];
  isOrphan: true | undefined;
  evicted: Evicted | undefined;
  bytes: number;
}

/** Describes an episode of the rule. `delivery` applies unless the episode was muted. */
export function recordOf(episode: Episode, alert: StoredAlert, delivery: EpisodeRecord["delivery"]): EpisodeRecord {
  const { key, labels, values, startsAt, end, isMuted } = episode;
  const whyMuted = alert.receiver === undefined ? "no receiver" : "paused";
  const followedPaths = [...new Set([...(episode.followedPaths ?? []), ...(end?.followedPaths ?? [])])];
  const record: EpisodeRecord = {
    key,
    labels,
    values,
    startsAt,
    delivery: isMuted ? whyMuted : delivery,
    ...(followedPaths.length > 0 && { followedPaths }),
  };
  if (end === undefined) return record;
  const at = latest(startsAt, end.at);
  return { ...record, end: { at, ...(end.values && { values: end.values }), reason: reasonOf(end, alert) } };
}

function reasonOf(end: EpisodeEnd, { droppedAt }: StoredAlert): NonNullable<EpisodeRecord["end"]>["reason"] {
  if (end.isReplaced) return "replaced";
  if (end.isRemoved !== true) return "resolved";
  return droppedAt !== undefined && BigInt(end.at) >= BigInt(droppedAt) ? "dropped" : "removed";
}

/**
 * Returns the ended episodes that a command has removed from a rule. A skipped or muted episode is removed by the
 * command that ends it, so `endOf` supplies its end.
 */
export function removedEpisodes(
  before: readonly Episode[],
  after: readonly Episode[],
  endOf: (key: string) => EpisodeEnd | undefined,
): readonly Episode[] {
  const remains = isAmong(after);
  return before.flatMap((episode) => {
    if (episode.isCopy || remains(episode)) return [];
    const end = episode.end ?? endOf(episode.key);
    return end === undefined ? [] : { ...episode, end };
  });
}

export class AlertHistory {
  /** The entry with the latest record is last. */
  readonly #entries: Entry[];
  #evicted: Evicted | undefined;

  constructor({ rules, evicted }: StoredHistory = { rules: [] }) {
    this.#entries = rules.map(entryOf);
    this.#evicted = evicted;
  }

  /** `current` has the existing rules. */
  add(rule: Owned, records: readonly EpisodeRecord[], current: readonly Owned[]): void {
    if (records.length === 0) return;
    const index = this.#entries.findIndex(({ order }) => isSameDefinition(order, rule.order));
    const entry = this.#entries[index] ?? entryOf({ ...rule, episodes: [] });
    if (index >= 0) this.#entries.splice(index, 1);
    else this.#limitFormerRules(current);
    this.#entries.push(entry);
    entry.episodes.push(...records);
    entry.bytes += sum(records, bytesOf);
    this.#applyLimits(entry);
  }

  /**
   * Continues a history under a definition that covers its paths, so that it is not evicted as that of a former rule.
   * It stays separate if it has another owner or inherited episodes, because those decide who may see it.
   */
  continueAs(former: ContinuousDefinition, order: ContinuousDefinition): void {
    const entry = this.#entries.find((one) => isSameDefinition(one.order, former));
    if (entry === undefined || entry.isOrphan || former.user !== order.user || former.formerPaths !== undefined) return;
    entry.bytes += bytesOf(order) - bytesOf(entry.order);
    entry.order = order;
    this.#applyLimits(entry);
  }

  #applyLimits(entry: Entry): void {
    this.#limit([entry], MAX_RULE_EPISODES, countOf);
    this.#limit([entry], MAX_RULE_BYTES, sizeOf);
    this.#limit(this.#entries, MAX_EPISODES, countOf);
    this.#limit(this.#entries, MAX_BYTES, sizeOf);
  }

  /** Always evicts from the largest history, so that flapping rules do not displace the episodes of quiet ones. */
  #limit(entries: readonly Entry[], limit: number, measure: (entry: Entry) => number): void {
    let excess = sum(entries, measure) - limit;
    while (excess > 0) {
      const entry = largest(entries, measure);
      excess -= measure(entry);
      const oldest = entry.episodes.shift();
      if (oldest === undefined) this.#remove(entry);
      else {
        entry.bytes -= bytesOf(oldest);
        entry.evicted = withEvicted(entry.evicted, oldest);
        excess += measure(entry);
      }
    }
  }

  /** A script may create the same rule again and again, so the name with the most definitions loses one first. */
  #limitFormerRules(current: readonly Owned[]): void {
    const currentByName = Map.groupBy(current, ({ order }) => order.name);
    const former = this.#entries.filter(
      ({ order }) => !currentByName.get(order.name)?.some((rule) => isSameDefinition(rule.order, order)),
    );
    const byName = [...Map.groupBy(former, ({ order }) => order.name).values()];
    for (let count = former.length; count > MAX_FORMER_RULES; count--)
      this.#remove(largest(byName, ({ length }) => length).shift() as Entry);
  }

  #remove(entry: Entry): void {
    this.#entries.splice(this.#entries.indexOf(entry), 1);
    const evicted = entry.episodes.reduce(withEvicted, entry.evicted);
    if (evicted !== undefined) this.#evicted = mergeEvicted(this.#evicted, evicted);
  }

  /** Gives the history of a rule to its new owner, with that of the owner's former definitions of the same name. */
  reassign({ order, isOrphan }: Owned, user: string): void {
    for (const entry of this.#entries) {
      if (entry.order.name !== order.name || entry.order.user !== order.user || entry.isOrphan !== isOrphan) continue;
      const reassigned = { ...entry.order, user };
      entry.bytes += bytesOf(reassigned) - bytesOf(entry.order);
      entry.order = reassigned;
      entry.isOrphan = undefined;
    }
  }

  userDropped(user: string): void {
    for (const entry of this.#entries) if (entry.order.user === user) entry.isOrphan = true;
  }

  /** Returns undefined until the first record, so that the state equals that of a node without the feature. */
  store(): StoredHistory | undefined {
    if (this.#entries.length === 0 && this.#evicted === undefined) return undefined;
    const rules = this.#entries.map(({ order, isOrphan, episodes, evicted }) => ({
      order,
      ...(isOrphan && { isOrphan }),
      episodes: [...episodes],
      ...(evicted && { evicted }),
    }));
    return { rules, ...(this.#evicted && { evicted: this.#evicted }) };
  }
}

function entryOf({ order, isOrphan, episodes, evicted }: RuleHistory): Entry {
  return { order, isOrphan, episodes: [...episodes], evicted, bytes: bytesOf(order) + sum(episodes, bytesOf) };
}

function isSameDefinition(a: ContinuousDefinition, b: ContinuousDefinition): boolean {
  return a.created === b.created && a.name === b.name && a.user === b.user && a.sql === b.sql;
}

function withEvicted(evicted: Evicted | undefined, { startsAt, end }: EpisodeRecord): Evicted {
  return mergeEvicted(evicted, { episodes: 1, until: end?.at ?? startsAt });
}

export function mergeEvicted(a: Evicted | undefined, b: Evicted): Evicted {
  return a === undefined ? b : { episodes: a.episodes + b.episodes, until: latest(a.until, b.until) };
}

export function latest(a: string, b: string): string {
  return BigInt(a) > BigInt(b) ? a : b;
}

const countOf = ({ episodes }: Entry): number => episodes.length;
const sizeOf = ({ bytes }: Entry): number => bytes;

function sum<T>(items: readonly T[], measure: (item: T) => number): number {
  return items.reduce((total, item) => total + measure(item), 0);
}

/** Returns the first of the largest items. */
function largest<T>(items: readonly T[], measure: (item: T) => number): T {
  return items.reduce((best, item) => (measure(item) > measure(best) ? item : best));
}
