import { type Clock, durationText, RingtideError } from "@ringtide/common";

/** Waits for one thing at a time from a client, and gives up when the client is silent or the request is over. */
export class ClientWait {
  readonly #clock: Clock;
  #end: ((error?: RingtideError) => void) | undefined;
  #failure: RingtideError | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves at the next `wake`. Throws NET_TIMEOUT after `limitMs`, with `silence` saying what did not happen. */
  next(limitMs: number, silence: string): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      const end = (error?: RingtideError): void => {
        if (this.#end !== end) return;
        this.#end = undefined;
        timer.cancel();
        if (error === undefined) resolve();
        else reject(error);
      };
      // If the node itself was paused, the client's bytes are waiting in the socket. One more turn reads them.
      const timer = this.#clock.setTimer(limitMs, () =>
        this.#clock.nextTurn(() => end(new RingtideError("NET_TIMEOUT", `${silence} for ${durationText(limitMs)}`))),
      );
      this.#end = end;
    });
  }

  readonly wake = (): void => this.#end?.();

  /** Makes the current wait and all later ones throw. */
  fail(error: RingtideError): void {
    this.#failure ??= error;
    this.#end?.(error);
  }
}
