import { ByteCache, type Clock, sleep } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";

const FREE_FAILURES = 3;
const FIRST_DELAY_MS = 250;
const MAX_DELAY_MS = 8000;

/** Nodes see only the gateway's address, so the gateway slows down guessing itself, for each user and client address. */
export class LoginThrottle {
  readonly #clients = new ByteCache<{ failures: number; ready: Promise<void> }>(4 * 1024 * 1024);

  /** Attempts run one at a time. The delay follows a failure, so a client cannot avoid it by disconnecting. */
  run<T>(key: string, clock: Clock, attempt: () => Promise<T>): Promise<T> {
    const client = this.#clients.get(key) ?? { failures: 0, ready: Promise.resolve() };
    this.#clients.put(key, client, 0);
    const outcome = client.ready.then(attempt);
    client.ready = outcome.then(
      () => {
        client.failures = 0;
      },
      async (error: unknown) => {
        if (error instanceof SqlError && error.state === SqlState.invalidPassword && ++client.failures >= FREE_FAILURES)
          await sleep(clock, Math.min(MAX_DELAY_MS, FIRST_DELAY_MS * 2 ** (client.failures - FREE_FAILURES)));
      },
    );
    return outcome;
  }
}
