import { asRingtideError, type Clock, type Logger } from "@ringtide/common";
import type { Interruption } from "./range-transfer.ts";

interface NewestFirstParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly periodMs: number;
  readonly groups: readonly number[];
  /** Sends a group as usual, until the interruption ends that. */
  readonly sendGroup: (group: number, until: Interruption) => Promise<void>;
  readonly sendAhead: (group: number) => Promise<void>;
}

/** The usual feeds of all groups together get this share of a period before the newest rows go ahead. */
const USUAL_SHARE = 1 / 4;

/** When a round takes longer than a period, its long ranges wait once a period, and the newest rows of all groups pass. */
export class NewestFirst {
  readonly #parts: NewestFirstParts;
  #nextMs: number;

  constructor(parts: NewestFirstParts) {
    this.#parts = parts;
    this.#nextMs = parts.clock.monotonicMs() + parts.periodMs;
  }

  /** For the range of a group. */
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
        logger.info("the newest rows of a group wait for the next period", { group, code, reason: message });
      }
    }
    // However much is new, the backlog gets shorter.
    this.#nextMs = Math.max(sinceMs + periodMs, clock.monotonicMs() + periodMs / 2);
  }

  /** Most groups have little to send. That goes as usual. */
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
