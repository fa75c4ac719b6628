import {
  ByteCache,
  FOREVER_MS,
  PathPattern,
  type Precision,
  parentOf,
  TICKS_PER_MS,
  type Ttl,
  ticksOf,
  ttlsNear,
  ttlTopOf,
} from "@ringtide/common";
import type { Expired } from "@ringtide/engine";
import { MIN_TIME } from "@ringtide/tsfile";
import type { ChangedTtl, Shortage } from "../base/deletion-record.ts";
import type { ClusterOptions } from "../base/options.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { HiddenPoints } from "../coordinator/read-view.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import { type FullNode, rejectingNode } from "../health/node-series.ts";
import type { MetaState } from "../meta/state.ts";
import { longestAfterUndo } from "../meta/ttl-changes.ts";
import { longestOf, RecentTtls } from "./recent-ttls.ts";

/** The smallest expiry bound. It leaves one tick before it, so that "before the bound" is a valid range. */
const MIN_FLOOR = MIN_TIME + 1n;
const DAY_MS = 86_400_000;

/** Returns what has expired at `now` under these TTLs. */
function expiredAt(now: bigint, ttls: readonly Ttl[], precision: Precision): Expired[] {
  return ttls.map(({ path, ttlMs }) => {
    if (ttlMs === FOREVER_MS) return { path, from: MIN_TIME };
    const from = now - BigInt(ttlMs) * TICKS_PER_MS[precision];
    return { path, from: from < MIN_FLOOR ? MIN_FLOOR : from };
  });
}

/** Returns the TTLs that may apply to a device with a matching series, or to one nested in it. */
function ttlsOfPatterns(ttls: readonly Ttl[], patterns: readonly string[]): readonly Ttl[] {
  const tops = new Set<string>();
  for (const text of patterns) {
    const { isExact, nodes, prefixPath } = new PathPattern(text);
    tops.add(isExact && nodes.length > 2 ? parentOf(nodes) : prefixPath);
  }
  return tops.has("root") ? ttls : Array.from(new Set(Array.from(tops).flatMap((top) => ttlsNear(ttls, top))));
}

const RELEVANT_TTLS_BYTES = 256 * 1024;
/** By the meta state's list of TTLs, which every change replaces, and then by the patterns of a query. */
const RELEVANT_TTLS = new WeakMap<readonly Ttl[], ByteCache<readonly Ttl[]>>();

/** Like `ttlsOfPatterns`. The panels of a dashboard repeat their patterns. */
function cachedTtlsOfPatterns(ttls: readonly Ttl[], patterns: readonly string[]): readonly Ttl[] {
  let cache = RELEVANT_TTLS.get(ttls);
  if (cache === undefined) {
    cache = new ByteCache(RELEVANT_TTLS_BYTES);
    RELEVANT_TTLS.set(ttls, cache);
  }
  const key = JSON.stringify(patterns);
  const known = cache.get(key);
  if (known !== undefined) return known;
  const found = ttlsOfPatterns(ttls, patterns);
  cache.put(key, found, 8 * found.length);
  return found;
}

/** A listed TTL change that has not been undone. */
interface UndoableTtl {
  readonly number: number;
  readonly changes: readonly ChangedTtl[];
  readonly shortage: Shortage | undefined;
}

interface ExpiryParts {
  readonly options: ClusterOptions;
  readonly time: ClusterTime;
  readonly metaState: MetaState;
  readonly coordinator: Coordinator;
}

/** Determines which points have expired, using the time that a majority of the members agrees on. */
export class Expiry {
  readonly #parts: ExpiryParts;
  readonly #recent: RecentTtls;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
    this.#recent = new RecentTtls(parts.metaState.ttls, parts.options.expiryIntervalMs);
  }

  tick(): void {
    const { metaState, options } = this.#parts;
    this.#recent.observe(metaState.ttls, options.ports.clock.monotonicMs());
  }

  /** The TTL of storage groups that this node creates. */
  get defaultTtlMs(): number | undefined {
    return this.#parts.options.defaultTtlMs;
  }

  /** False if inserts create no series. Series do not expire then. */
  get createsSeries(): boolean {
    return this.#parts.options.autoCreateSchema;
  }

  /** The time that reads use to hide expired points. Undefined while it is unknown. */
  get nowMs(): number | undefined {
    return this.#parts.time.agreedMs;
  }

  /** The expired points that reads hide. */
  hidden(): HiddenPoints {
    const { nowMs } = this;
    const { ttls } = this.#parts.metaState;
    return (patterns) =>
      nowMs === undefined || ttls.length === 0 ? [] : this.#at(nowMs, cachedTtlsOfPatterns(ttls, patterns));
  }

  /**
   * Returns the expired points that may be deleted permanently. They are deleted `expiryIntervalMs` after reads begin
   * to hide them, and only while all clocks agree. A new or shorter TTL takes effect after the same delay, unless disk
   * space is low. The TTLs come from a meta state that a majority has confirmed, because a stale one could delete live
   * points.
   */
  async deletable(hasRoom: boolean): Promise<readonly Expired[]> {
    const { options, metaState } = this.#parts;
    const atMs = await this.#deletionTimeMs();
    if (atMs === undefined) return [];
    if (hasRoom) return this.#at(atMs, this.#longestTtls(this.#undoableTtls));
    const { ttls } = metaState;
    const unmarked = this.#undoableTtls.filter(({ shortage }) => shortage === undefined);
    try {
      await this.#markShortage(unmarked, "disk");
    } catch (error) {
      // The meta group may lack the very space that expiry frees.
      options.ports.logger.warn("failed to record that low disk space may delete the points of shortened TTLs", {
        reason: String(error),
      });
    }
    // A TTL may have been shortened or restored during that write.
    return this.#at(atMs, ttls === metaState.ttls ? ttls : longestOf(ttls, metaState.ttls));
  }

  /**
   * Like `deletable`, for EXPIRE_SERIES. The new series of a rejected tenant come before undoing its TTL. The other groups
   * then stop waiting too, although the first removal brings the node below its limit.
   */
  async deletableSeries(fullNodes: readonly FullNode[]): Promise<readonly Expired[]> {
    const { metaState } = this.#parts;
    const atMs = await this.#deletionTimeMs();
    if (atMs === undefined) return [];
    const awaited = (): readonly UndoableTtl[] => this.#undoableTtls.filter(({ shortage }) => shortage !== "series");
    const mayExpireSeries = ({ path }: ChangedTtl): boolean =>
      metaState.storageGroupOf(ttlTopOf(path)) === undefined || metaState.expiresSeries(ttlTopOf(path));
    const isRejected = ({ path }: ChangedTtl): boolean =>
      ttlTopOf(path) === "root" || rejectingNode(fullNodes, ttlTopOf(path)) !== undefined;
    const blocking = awaited().filter(({ changes }) => changes.some((one) => mayExpireSeries(one) && isRejected(one)));
    if (fullNodes.length > 0) await this.#markShortage(blocking, "series");
    return this.#at(atMs, this.#longestTtls(awaited()));
  }

  /** Confirms the meta state. Returns the time as of which points may be deleted, or undefined if none may be. */
  async #deletionTimeMs(): Promise<number | undefined> {
    const { options, time, coordinator } = this.#parts;
    await coordinator.confirmMeta();
    const nowMs = time.isSure ? time.agreedMs : undefined;
    return nowMs === undefined || (await this.#isFirstDay(nowMs)) ? undefined : nowMs - options.expiryIntervalMs;
  }

  get #undoableTtls(): readonly UndoableTtl[] {
    return this.#parts.metaState.deletions.list.flatMap(({ number, target, isUndone, shortage }) =>
      target.kind === "ttl" && !isUndone ? { number, shortage, changes: target.changes } : [],
    );
  }

  async #markShortage(ttls: readonly UndoableTtl[], shortage: Shortage): Promise<void> {
    const numbers = ttls.map(({ number }) => number);
    if (numbers.length > 0)
      await this.#parts.coordinator.writeMeta(undefined, { kind: "markShortage", numbers, shortage });
  }

  /** Keeps the points that undoing these changes, or correcting a recent TTL, could make visible again. */
  #longestTtls(undoable: readonly UndoableTtl[]): readonly Ttl[] {
    const { ttls } = this.#parts.metaState;
    const changes = undoable.flatMap((one) => one.changes);
    this.tick();
    return changes.length === 0
      ? this.#recent.longest
      : longestOf(this.#recent.longest, longestAfterUndo(ttls, changes));
  }

  /** Old rows of a restored backup expire immediately. Deletion waits a day, so that the operator can notice it. */
  async #isFirstDay(nowMs: number): Promise<boolean> {
    const { metaState, coordinator } = this.#parts;
    if (metaState.formation.restored === undefined) return false;
    const { firstDayMs } = metaState.backups;
    // A first day in the future was recorded by wrong clocks, and must not stop expiry until then.
    if (firstDayMs !== undefined) return Math.abs(nowMs - firstDayMs) < DAY_MS;
    await coordinator.writeMeta(undefined, { kind: "noteFirstDay", beganMs: Math.floor(nowMs) });
    return true;
  }

  #at(wallMs: number, ttls: readonly Ttl[]): Expired[] {
    const { precision } = this.#parts.options;
    return expiredAt(ticksOf(wallMs, precision), ttls, precision);
  }
}
