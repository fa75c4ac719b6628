import type { Session } from "@ringtide/client";
import { asRingtideError, type Clock, hasCode, isTransient, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { Mirror } from "./mirror.ts";

interface ConsumerOptions {
  readonly name: string;
  /** Each begins at another node. */
  readonly sessions: readonly Session[];
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
}

/** Applies a subscription to a mirror. It crashes in the middle of batches, and resumes with or without its token. */
export class Consumer {
  readonly mirror = new Mirror();
  readonly #options: ConsumerOptions;
  #token: string | undefined;

  constructor(options: ConsumerOptions) {
    this.#options = options;
  }

  async run(stop: AbortSignal): Promise<void> {
    const { clock, random, coverage } = this.#options;
    while (!stop.aborted) {
      try {
        await this.#runUntilCrash(stop);
      } catch (error) {
        if (stop.aborted) return;
        this.#recoverFrom(error);
      }
      if (random.chance(0.5)) this.#token = undefined;
      coverage.add(this.#token === undefined ? "resumed without a token" : "resumed with a token");
      await sleep(clock, random.pick([10, 10, 500, 4000]));
    }
  }

  /** Applies all changes up to now. */
  async catchUp(): Promise<void> {
    const { name, sessions, random } = this.#options;
    try {
      for await (const batch of random.pick(sessions).subscribe(name, { token: this.#token, endsWhenCaughtUp: true })) {
        for (const change of batch.changes) this.mirror.apply(change);
        this.#token = batch.token;
      }
    } catch (error) {
      if (!hasCode(error, "SUBSCRIPTION_TOKEN_OUTDATED") || this.#token === undefined) throw error;
      this.#token = undefined;
      await this.catchUp();
    }
  }

  async #runUntilCrash(signal: AbortSignal): Promise<void> {
    const { name, sessions, clock, random, coverage } = this.#options;
    const maxBytes = random.pick([256, 1024, 4096, 65_536]);
    for await (const { changes, token } of random
      .pick(sessions)
      .subscribe(name, { token: this.#token, maxBytes, signal })) {
      const crashesAt = random.chance(0.1) ? random.below(changes.length + 1) : undefined;
      for (const change of changes.slice(0, crashesAt)) {
        this.mirror.apply(change);
        coverage.add(`change applied: ${change.kind}`);
      }
      if (crashesAt !== undefined) return;
      this.#token = token;
      if (random.chance(0.2)) await sleep(clock, random.between(50, 1000), signal);
    }
  }

  /** A delayed call from before a crash may take over, which outdates the token. */
  #recoverFrom(thrown: unknown): void {
    const error = asRingtideError(thrown);
    if (error.code === "SUBSCRIPTION_TOKEN_OUTDATED") this.#token = undefined;
    else if (error.code === "INTERNAL" || !isTransient(error))
      throw new Violation("a consumer gets only transient errors", `${error.code}: ${error.message}`);
    this.#options.coverage.add(`consumer failed: ${error.code}`);
  }
}
