import { type Episode, MAX_RULE_INSTANCES, type StoredAlert } from "@ringtide/cluster";
import { VALID_MS } from "./receivers/payloads.ts";

/**
 * The episodes whose end is repeated to Alertmanager, as Prometheus does. An Alertmanager that has missed or ignored
 * the end keeps the alert until it expires.
 */
export class ResolvedEpisodes {
  readonly #byKey = new Map<string, { readonly episode: Episode; readonly untilMs: number }>();

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  add(episode: Episode, nowMs: number): void {
    this.#byKey.set(episode.key, { episode, untilMs: nowMs + VALID_MS });
    const [oldest] = this.#byKey.keys();
    if (oldest !== undefined && this.#byKey.size > 2 * MAX_RULE_INSTANCES) this.#byKey.delete(oldest);
  }

  /** Forgets each end that would resolve a later episode, also that of a new rule with the name of a dropped one. */
  current({ episodes, droppedAt }: StoredAlert, nowMs: number): readonly Episode[] {
    if (droppedAt !== undefined) this.#byKey.clear();
    for (const { key, isMuted } of episodes) if (isMuted !== true) this.#byKey.delete(key);
    for (const [key, { untilMs }] of this.#byKey) if (untilMs <= nowMs) this.#byKey.delete(key);
    return Array.from(this.#byKey.values(), ({ episode }) => episode);
  }
}
