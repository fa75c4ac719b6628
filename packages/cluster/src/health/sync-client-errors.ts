import { DEFAULT_POLICY_OMITTED } from "@ringtide/common";
import type { SyncClientError } from "../base/status.ts";

/** Far more than any deployment has. */
const MAX_SENDERS = 64;

/** Keeps the errors that this node's sync clients have reported, by target cluster. */
export class SyncClientErrors {
  readonly #byTarget = new Map<string, SyncClientError>();

  /** Records the error, or clears it if `trouble` is undefined. */
  tell(centre: string, trouble: Omit<SyncClientError, "centre"> | undefined): void {
    this.#byTarget.delete(centre);
    if (trouble === undefined) return;
    this.#byTarget.set(centre, { centre, ...trouble });
    const [oldest] = this.#byTarget.keys();
    if (this.#byTarget.size > MAX_SENDERS && oldest !== undefined) this.#byTarget.delete(oldest);
  }

  get list(): readonly SyncClientError[] {
    return Array.from(this.#byTarget.values()).filter(({ code }) => code !== DEFAULT_POLICY_OMITTED);
  }

  get omissions(): readonly SyncClientError[] {
    return Array.from(this.#byTarget.values()).filter(({ code }) => code === DEFAULT_POLICY_OMITTED);
  }
}
