import { asRingtideError, type Clock, type Logger } from "@ringtide/common";
import type { Replicas } from "../group/replicas.ts";
import { type Peers, SILENT_HEARTBEATS } from "../health/peers.ts";
import type { Coordinator } from "./coordinator.ts";

interface MetaFreshnessParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replicas: Pick<Replicas, "metaVoters">;
  readonly peers: Pick<Peers, "silentMs">;
  readonly coordinator: Pick<Coordinator, "catchUpMetaForWrite">;
  readonly options: { readonly heartbeatMs: number };
}

/** Statements such as SET SYSTEM TO READONLY do not wait for a node that has been silent for this long. */
const AWAY_MS = 1000;
/** Long enough for an election, and shorter than clients' timeouts. */
const CATCH_UP_MS = 4000;
/** A pause or partition of this length counts like a restart. Elections and short outages must not lock clients out. */
const LONG_ABSENCE_MS = 30_000;

/**
 * Tracks whether this node may have missed meta state changes because it has just started, was paused or was
 * partitioned. It then catches up once before it accepts a write or a login. Without a majority, it continues with the
 * state that it has.
 */
export class MetaFreshness {
  readonly #parts: MetaFreshnessParts;
  readonly #awayMs: number;
  /** When the event loop last ran this code. */
  #lastRunMs: number;
  /** Counts absences, including the time before the start. */
  #absences = 1;
  /** The last absence after which catching up succeeded, and the last after which it failed. */
  #caughtUp = 0;
  #failed = 0;
  /** The last absence that was a start or was long. */
  #longAbsence = 1;
  /** When this node last ran and heard a majority. */
  #lastPresentMs: number;
  #attempt: { readonly absence: number; readonly done: Promise<void> } | undefined;

  constructor(parts: MetaFreshnessParts) {
    this.#parts = parts;
    this.#awayMs = Math.max(AWAY_MS, SILENT_HEARTBEATS * parts.options.heartbeatMs);
    this.#lastRunMs = parts.clock.monotonicMs();
    this.#lastPresentMs = this.#lastRunMs;
  }

  /** True if the meta leader has confirmed this node's state since its start, and since its last long absence. */
  get isConfirmed(): boolean {
    this.#noticePause();
    return this.#caughtUp >= this.#longAbsence;
  }

  /** Whether this node hears a majority of the meta group's voters. */
  get hearsMajority(): boolean {
    const { replicas, peers } = this.#parts;
    const voters = replicas.metaVoters;
    return voters.filter((node) => peers.silentMs(node) < this.#awayMs).length * 2 > voters.length;
  }

  tick(): void {
    this.#noticePause();
    if (this.hearsMajority) this.#lastPresentMs = this.#lastRunMs;
    else this.#absences++;
  }

  /** Returns the catch-up that a write or login must wait for, or undefined, which is the usual case. Never rejects. */
  pending(): Promise<void> | undefined {
    this.#noticePause();
    if (this.#caughtUp === this.#absences || !this.hearsMajority) return undefined;
    // An attempt from before the last absence may return an outdated result.
    if (this.#attempt?.absence !== this.#absences) this.#attempt = { absence: this.#absences, done: this.#catchUp() };
    // After a failure, writes do not wait: the meta group may have no leader for a long time.
    return this.#failed === this.#absences ? undefined : this.#attempt.done;
  }

  /** Detects a process pause. `pending` calls it too, because a request may run before the periodic timer does. */
  #noticePause(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#lastRunMs >= this.#awayMs) this.#absences++;
    this.#lastRunMs = nowMs;
    if (nowMs - this.#lastPresentMs < Math.max(LONG_ABSENCE_MS, this.#awayMs)) return;
    this.#longAbsence = ++this.#absences;
    this.#lastPresentMs = nowMs;
  }

  async #catchUp(): Promise<void> {
    const { coordinator, logger } = this.#parts;
    const absence = this.#absences;
    let reason = "no leader of the meta group has confirmed it";
    try {
      if ((await coordinator.catchUpMetaForWrite(CATCH_UP_MS)) === "leader") {
        this.#caughtUp = Math.max(this.#caughtUp, absence);
        return;
      }
    } catch (error) {
      reason = asRingtideError(error).message;
    }
    if (this.#attempt?.absence !== absence) return;
    this.#attempt = undefined;
    if (this.#failed !== absence)
      logger.warn("this node accepts writes and logins with a meta state that may be out of date", { reason });
    this.#failed = absence;
  }
}
