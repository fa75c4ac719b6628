import { asRingtideError, type Clock, type Logger } from "@ringtide/common";
import type { Interruption } from "./range-transfer.ts";

interface NewestFirstParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly periodMs: number;
  readonly groups: readonly number[];
  /** Sends a group over the main feed until it is done or interrupted. */
  readonly sendGroup: (group: number, until: Interruption) => Promise<void>;
  readonly sendAhead: (group: number) => Promise<void>;
}

/** The share of a period that all groups together get on the main feed before their newest rows are sent ahead. */
const USUAL_SHARE = 1 / 4;

/** Interrupts long ranges once per period, to send the newest rows of all groups first. */
export class NewestFirst {
  readonly #parts: NewestFirstParts;
  #nextMs: number;

  constructor(parts: NewestFirstParts) {
    this.#parts = parts;
    this.#nextMs = parts.clock.monotonicMs() + parts.periodMs;
  }

  of(group: number): Interruption {
    const { clock } = this.#parts;
    return {
      isDue: () => clock.monotonicMs() >= this.#nextMs,
      run: async () => {
        await this.#passAll(group);
        return true;
      },
    };
  }

  async #passAll(interrupted: number): Promise<void> {
    const { clock, logger, signal, periodMs, groups, sendAhead } = this.#parts;
    const sinceMs = clock.monotonicMs();
    for (const group of groups) {
      try {
        if (group === interrupted || (await this.#isLong(group))) await sendAhead(group);
      } catch (error) {
        signal.throwIfAborted();
        const { code, message } = asRingtideError(error);
        logger.info("sending a group's newest rows failed; retrying in the next period", {
          group,
          code,
          reason: message,
        });
      }
    }
    // Reserve at least half a period for the backlog, so that it shrinks however many rows are new.
    this.#nextMs = Math.max(sinceMs + periodMs, clock.monotonicMs() + periodMs / 2);
  }

  /** Tries the main feed first, since most groups have little to send. Returns true if the time ran out. */
  async #isLong(group: number): Promise<boolean> {
    const { clock, periodMs, groups, sendGroup } = this.#parts;
    const untilMs = clock.monotonicMs() + (periodMs * USUAL_SHARE) / groups.length;
    let isLong = false;
    await sendGroup(group, {
      isDue: () => clock.monotonicMs() >= untilMs,
      run: async () => {
        isLong = true;
        return false;
      },
    });
    return isLong;
  }
}
