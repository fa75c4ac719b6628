import type { OnServed, Served } from "@ringtide/cluster";
import { type GroupNumber, RingtideError } from "@ringtide/common";

/** How far a read at `mid` fell back. Clients compare it between nodes; see `Fallback` in client.proto. */
export interface Fallback {
  readonly groups: number;
  readonly applied: number;
}

/** Ranks the sources of a read, best first. */
const RANK: Record<Served, number> = { leader: 0, local: 1, replica: 2 };

/** Records which kinds of replica served the groups of one statement. */
export class ReadPlaces {
  #worst: Served | "" = "";
  readonly #fallbacks = new Map<GroupNumber, number>();

  readonly onServed: OnServed = (place, fallback) => {
    if (this.#worst === "" || RANK[place] > RANK[this.#worst]) this.#worst = place;
    if (fallback !== undefined) this.#fallbacks.set(fallback.group, fallback.applied);
  };

  /** The worst source so far. */
  readonly served = (): Served | "" => this.#worst;

  get fallback(): Fallback {
    return { groups: this.#fallbacks.size, applied: this.#fallbacks.values().reduce((sum, index) => sum + index, 0) };
  }

  /** Adds a caveat to a not-found error after a fallback, since the replica may simply be behind. */
  explain(error: unknown): unknown {
    if (this.#fallbacks.size === 0 || !(error instanceof RingtideError) || !error.code.endsWith("_NOT_FOUND"))
      return error;
    const { groups: fallbackGroups, applied: fallbackApplied } = this.fallback;
    return new RingtideError(error.code, `${error.message} (answered by a replica that may be behind the leader)`, {
      details: { ...error.details, fallbackGroups, fallbackApplied },
      cause: error,
    });
  }
}
