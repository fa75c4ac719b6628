import { asRingtideError, type Clock, counted, type Logger, type Mail, sleep } from "@ringtide/common";
import { EMAIL } from "./services.ts";

type Content = Pick<Mail, "subject" | "text">;

interface DeferredMailOptions {
  readonly clock: Clock;
  readonly logger: Logger | undefined;
  /** Returns the recipients that need another retry. */
  readonly send: (content: Content, to: readonly string[]) => Promise<readonly string[]>;
}

const RETRY_EVERY_MS = 2 * 60_000;
const RETRY_FOR_MS = 3_600_000;

/**
 * Retries the recipients that a server refused temporarily while it accepted others, as greylisting does. A retry by
 * the rule would repeat the message to the others, and delay their next one.
 */
export class DeferredMail {
  readonly #options: DeferredMailOptions;
  /** When the retries end, by recipient. */
  readonly #deadlinesMs = new Map<string, number>();
  /** All messages since the first refusal, so that a late FIRING is always followed by its RESOLVED. */
  #messages: Content[] = [];
  #omitted = 0;

  constructor(options: DeferredMailOptions) {
    this.#options = options;
  }

  /** Records a message that the server has accepted, except for the `deferred` recipients. */
  add(message: Content, deferred: readonly string[]): void {
    const isIdle = this.#deadlinesMs.size === 0;
    if (isIdle && deferred.length === 0) return;
    for (const address of deferred) this.#deadlinesMs.set(address, this.#options.clock.monotonicMs() + RETRY_FOR_MS);
    this.#messages.push(message);
    while (this.#messages.length > 1 && EMAIL.size.sizeOf(this.#content().text) > EMAIL.size.max) {
      this.#messages.shift();
      this.#omitted++;
    }
    if (isIdle) void this.#drain();
  }

  /** Never rejects. */
  async #drain(): Promise<void> {
    const { clock, logger, send } = this.#options;
    while (this.#deadlinesMs.size > 0) {
      await sleep(clock, RETRY_EVERY_MS);
      const latest = this.#messages.at(-1);
      const to = [...this.#deadlinesMs.keys()];
      const remaining = await send(this.#content(), to).catch((error: unknown) => {
        logger?.warn("failed to retry deferred e-mail", { reason: asRingtideError(error).message });
        return to;
      });
      // This retry lacks a message that was added meanwhile.
      const isComplete = latest === this.#messages.at(-1);
      if (isComplete) for (const address of to) if (!remaining.includes(address)) this.#deadlinesMs.delete(address);
      this.#discardExpired();
    }
    this.#messages = [];
    this.#omitted = 0;
  }

  #discardExpired(): void {
    const { clock, logger } = this.#options;
    const expired = [...this.#deadlinesMs].filter(([, deadlineMs]) => deadlineMs <= clock.monotonicMs());
    if (expired.length === 0) return;
    for (const [address] of expired) this.#deadlinesMs.delete(address);
    logger?.warn("discarding deferred e-mail after an hour of retries", {
      recipients: expired.length,
      messages: this.#messages.length + this.#omitted,
    });
  }

  #content(): Content {
    const texts = this.#messages.map(({ text }) => text);
    if (this.#omitted > 0)
      texts.unshift(`${counted(this.#omitted, "earlier message")} omitted: see SHOW ALERT HISTORY\n`);
    const more = this.#messages.length > 1 ? ` and ${counted(this.#messages.length - 1, "later message")}` : "";
    return { subject: `Delayed: ${this.#messages[0]?.subject}${more}`, text: texts.join("\n") };
  }
}
