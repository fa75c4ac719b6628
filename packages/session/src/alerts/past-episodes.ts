/* What the stored state of a rule says about the past: points that arrive late must neither repeat nor undo it. */
import {
  type AlertPause,
  type ClusterApi,
  type Episode,
  firingOf,
  pausesOf,
  type StoredAlert,
} from "@ringtide/cluster";
import { type Precision, ticksOf } from "@ringtide/common";
import { later } from "@ringtide/query";
import { formatTimestamp } from "@ringtide/sql";
import type { Instance } from "./instances.ts";

/** Returns the instance as the outcome of a window that is evaluated after its time. */
export function inLateWindow(instance: Instance, window: bigint, precision: Precision): Instance {
  const values = { ...instance.values, late_window: formatTimestamp(window, precision, "UTC") };
  return { ...instance, values, lateWindow: window };
}

/** Valid for one run. It comes from the meta state, so a failover loses none of it. */
export class PastEpisodes {
  readonly #metaState: ClusterApi["metaState"];
  readonly #name: string;
  readonly #alert: StoredAlert;
  readonly #precision: Precision;
  /** Pauses that end up to this time would be gone before a late episode has resolved. */
  readonly #endedBy: bigint;
  #ends: Map<string, bigint> | undefined;
  #firing: ReadonlyMap<string, Episode> | undefined;
  /** Episodes up to this time are no longer in the history. */
  #evictedUntil = 0n;

  constructor(cluster: ClusterApi, name: string, alert: StoredAlert, nextRun: bigint) {
    this.#metaState = cluster.metaState;
    this.#name = name;
    this.#alert = alert;
    this.#precision = cluster.record.precision;
    this.#endedBy = nextRun;
  }

  /** Returns the window that last resolved an instance. An earlier one could repeat that episode. */
  resolvedAt(key: string): bigint {
    this.#ends ??= this.#readEnds();
    return this.#ends.get(key) ?? this.#evictedUntil;
  }

  /** Returns the window that has fired an instance. An earlier one must not resolve it. */
  firedAt(key: string): bigint {
    const episode = this.#firingEpisode(key);
    return episode === undefined ? 0n : this.#windowOf(episode.startsAt, episode.values);
  }

  isFiringPaused(key: string): boolean {
    return this.#firingEpisode(key)?.isMuted === true;
  }

  /** Returns the pauses that will still mute an episode. */
  currentPauses(key: string): readonly AlertPause[] {
    return pausesOf(this.#alert.pauses ?? [], key).filter(({ until }) => BigInt(until) > this.#endedBy);
  }

  /** Returns the pauses whose points must not fire at all, because nothing would keep the episode from being sent. */
  endedPauses(key: string): readonly AlertPause[] {
    const { pauses = [], endedPauses = [] } = this.#alert;
    return pausesOf([...endedPauses, ...pauses.filter(({ until }) => BigInt(until) <= this.#endedBy)], key);
  }

  #firingEpisode(key: string): Episode | undefined {
    this.#firing ??= firingOf(this.#alert);
    return this.#firing.get(key);
  }

  #readEnds(): Map<string, bigint> {
    const history = this.#metaState.alertHistory;
    const definitions = history?.rules.filter(({ order }) => order.name === this.#name) ?? [];
    for (const evicted of [history?.evicted, ...definitions.map((one) => one.evicted)])
      this.#evictedUntil = later(this.#evictedUntil, BigInt(evicted?.until ?? 0));
    const ends = new Map<string, bigint>();
    for (const { key, end } of [...definitions.flatMap(({ episodes }) => episodes), ...this.#alert.episodes])
      if (end !== undefined) ends.set(key, later(ends.get(key) ?? 0n, this.#windowOf(end.at, end.values)));
    return ends;
  }

  #windowOf(run: string, values: Episode["values"] | undefined): bigint {
    const windowMs = Date.parse(values?.["late_window"] ?? "");
    return Number.isNaN(windowMs) ? BigInt(run) : ticksOf(windowMs, this.#precision);
  }
}
