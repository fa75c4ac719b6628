import type { SubscribeOptions } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { Mirror } from "@ringtide/testkit";
import { type Journal, TransientError } from "./journal.ts";
import { Points } from "./model.ts";
import type { Site } from "./site.ts";

const NAME = "soak";
/** Longer than the interval at which the cluster saves the position. */
const FOLLOW_MS = 25_000;

export const SUBSCRIPTION = `CREATE SUBSCRIPTION ${NAME} ON root.** FROM START`;

/** Keeps a copy of all points by a subscription. It reconnects often, and forgets its token every second time. */
export class Subscriber {
  readonly #site: Site;
  readonly #journal: Journal;
  readonly #mirror = new Mirror();
  #token: string | undefined;
  #connections = 0;

  constructor(site: Site, journal: Journal) {
    this.#site = site;
    this.#journal = journal;
  }

  get copy(): Points {
    const found = new Points();
    for (const [path, points] of this.#mirror.points)
      for (const [time, value] of points) found.set(path, Number(time), value);
    return found;
  }

  /** Applies changes for a while. */
  follow(ended: AbortSignal): Promise<void> {
    if (this.#connections++ % 2 === 1) this.#token = undefined;
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), FOLLOW_MS);
    return this.#apply({ signal: AbortSignal.any([ended, timeout.signal]) }).finally(() => clearTimeout(timer));
  }

  catchUp(): Promise<void> {
    return this.#apply({ endsWhenCaughtUp: true });
  }

  #apply(options: SubscribeOptions): Promise<void> {
    return this.#journal.retry("follow the subscription", async () => {
      const session = await this.#site.connect();
      try {
        for await (const { changes, token } of session.subscribe(NAME, { ...options, token: this.#token })) {
          for (const change of changes) {
            this.#mirror.apply(change);
            // No fault of this test loses changes, and expiry must wait for the subscriber.
            if (change.kind === "gap") this.#journal.problem("a gap in the subscription", gapText(change));
            else this.#journal.count(change.kind === "rows" ? "subscribed changes of rows" : "subscribed deletions");
          }
          this.#token = token;
        }
      } catch (error) {
        if (options.signal?.aborted === true && error === options.signal.reason) return;
        if (!hasCode(error, "SUBSCRIPTION_TOKEN_OUTDATED")) throw error;
        // A call without a token has waited in a paused or silenced node, and has then taken over.
        this.#token = undefined;
        throw new TransientError("the token is outdated");
      } finally {
        await session.close();
      }
    });
  }
}

function gapText({ cause, devices, from, to }: Mirror["gaps"][number]): string {
  return `${cause}, in ${devices?.join() ?? "all devices"} from ${from} to ${to}`;
}
