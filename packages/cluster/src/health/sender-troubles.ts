import { DEFAULT_POLICY_OMITTED } from "@ringtide/common";
import type { SenderTrouble } from "../base/status.ts";

/** Far more than any deployment has. */
const MAX_SENDERS = 64;

/** Keeps the errors that this node's sync clients have reported, by target cluster. */
export class SenderTroubles {
  readonly #byCentre = new Map<string, SenderTrouble>();

  /** Records the error, or clears it if `trouble` is undefined. */
  tell(centre: string, trouble: Omit<SenderTrouble, "centre"> | undefined): void {
    this.#byCentre.delete(centre);
    if (trouble === undefined) return;
    this.#byCentre.set(centre, { centre, ...trouble });
    const [oldest] = this.#byCentre.keys();
    if (this.#byCentre.size > MAX_SENDERS && oldest !== undefined) this.#byCentre.delete(oldest);
  }

  get list(): readonly SenderTrouble[] {
    return Array.from(this.#byCentre.values()).filter(({ code }) => code !== DEFAULT_POLICY_OMITTED);
  }

  get omissions(): readonly SenderTrouble[] {
    return Array.from(this.#byCentre.values()).filter(({ code }) => code === DEFAULT_POLICY_OMITTED);
  }
}
