import { type ContinuousQuery, isNews, type ProgressNote } from "@ringtide/cluster";
import { asRingtideError } from "@ringtide/common";
import type { SessionServiceOptions } from "../options.ts";
import type { Assignment } from "./assignment.ts";
import type { Chains, Upstream } from "./chains.ts";
import type { Definition } from "./definition.ts";

const ASK_EVERY_MS = 200;

/**
 * Tracks the progress of the upstream queries that this node's queries wait for. The meta group stores progress only
 * every 10 s, so a waiting run asks the other nodes directly. Progress is noted only after the points are written, so
 * any note is safe to use.
 */
export class UpstreamProgress {
  readonly #options: SessionServiceOptions;
  readonly #chains: Chains;
  readonly #own: ReadonlyMap<number, Assignment>;
  /** The latest progress notes from other nodes, by `place`. */
  #heard: ReadonlyMap<number, readonly ProgressNote[]> = new Map();
  #askAtMs = 0;

  /** `own` holds this node's assignments, by `place`. */
  constructor(options: SessionServiceOptions, chains: Chains, own: ReadonlyMap<number, Assignment>) {
    this.#options = options;
    this.#chains = chains;
    this.#own = own;
  }

  slowestFor(definition: Definition): Upstream | undefined {
    return this.#chains.slowestFor(definition, (query) => {
      const own = this.#own.get(query.place);
      if (own?.query.attempt === query.attempt) return own.progress;
      return (this.#heard.get(query.place)?.find((note) => isNews(note, query)) ?? query).progress;
    });
  }

  /** Refreshes the progress in the background. All waiting runs share one request. */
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
      logger.warn("failed to fetch the progress of continuous queries from other nodes", {
        reason: asRingtideError(error).message,
      });
    } finally {
      this.#askAtMs = clock.monotonicMs() + ASK_EVERY_MS;
    }
  }
}
