import { type ContinuousQuery, isNews, type ProgressNote } from "@ringtide/cluster";
import { asRingtideError } from "@ringtide/common";
import type { SessionServiceOptions } from "../options.ts";
import type { Assignment } from "./assignment.ts";
import type { Chains, Upstream } from "./chains.ts";
import type { Definition } from "./definition.ts";

const ASK_EVERY_MS = 200;

/**
 * How far the queries are that those of this node wait for. The meta group learns that only every 10 s, so a run that
 * waits asks the other nodes for their status. Progress is noted after the points are written, so any note is safe.
 */
export class UpstreamProgress {
  readonly #options: SessionServiceOptions;
  readonly #chains: Chains;
  readonly #own: ReadonlyMap<number, Assignment>;
  /** By place. */
  #heard: ReadonlyMap<number, readonly ProgressNote[]> = new Map();
  #askAtMs = 0;

  /** `own` has the assignments of this node, by place. */
  constructor(options: SessionServiceOptions, chains: Chains, own: ReadonlyMap<number, Assignment>) {
    this.#options = options;
    this.#chains = chains;
    this.#own = own;
  }

  slowestFor(definition: Definition): Upstream | undefined {
    return this.#chains.slowestFor(definition, (query) => {
      const own = this.#own.get(query.place);
      if (own?.query.attempt === query.attempt) return own.next;
      return (this.#heard.get(query.place)?.find((note) => isNews(note, query)) ?? query).progress.next;
    });
  }

  /** Asks in the background. All runs that wait share one question. */
  askAbout({ node }: ContinuousQuery): void {
    const { cluster, clock } = this.#options;
    if (node !== cluster.self && clock.monotonicMs() >= this.#askAtMs) void this.#ask();
  }

  async #ask(): Promise<void> {
    const { cluster, clock, logger } = this.#options;
    this.#askAtMs = Number.POSITIVE_INFINITY;
    try {
      const notes = (await cluster.clusterStatus()).values().flatMap((status) => status?.unsavedProgress ?? []);
      this.#heard = Map.groupBy(notes, ({ place }) => place);
    } catch (error) {
      logger.warn("cannot ask other nodes for the progress of continuous queries", {
        reason: asRingtideError(error).message,
      });
    } finally {
      this.#askAtMs = clock.monotonicMs() + ASK_EVERY_MS;
    }
  }
}
