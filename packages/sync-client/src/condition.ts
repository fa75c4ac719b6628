/** Bounds the set of logged reasons, since each may name a different address. */
const MAX_SAID = 20;

/** Tracks the client's state in order to log each state and reason once, however many attempts and rounds it lasts. */
export class Condition {
  #state: "sends" | "paused" | "fails" = "sends";
  readonly #said = new Set(["sends"]);

  sends(say: () => void): void {
    this.#enter("sends", "sends", say);
  }

  isPaused(say: () => void): void {
    this.#enter("paused", "paused", say);
  }

  fails(reason: string, say: () => void): void {
    this.#enter("fails", reason, say);
  }

  #enter(state: "sends" | "paused" | "fails", text: string, say: () => void): void {
    if (state !== this.#state) this.#said.clear();
    this.#state = state;
    if (this.#said.has(text) || this.#said.size >= MAX_SAID) return;
    this.#said.add(text);
    say();
  }
}
