import { ByteRate, type Clock } from "@ringtide/common";

/** The rate limit that a job puts on the bytes that this node receives to repair or replace replicas. */
export class RepairRate {
  readonly #clock: Clock;
  #rate: ByteRate | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Sets the limit, or removes it if `bytesPerSecond` is undefined. */
  limit(bytesPerSecond: number | undefined): void {
    this.#rate = bytesPerSecond === undefined ? undefined : new ByteRate(this.#clock, bytesPerSecond);
  }

  async passed(bytes: number, signal: AbortSignal): Promise<void> {
    await this.#rate?.passed(bytes, signal);
  }
}
