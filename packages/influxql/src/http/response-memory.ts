import { bytesText, RingtideError, UserShares } from "@ringtide/common";
import { FIRST_PIECE_BYTES } from "@ringtide/tsfile/text";

interface ResponseLimits {
  /** The kind of the responses, and what to do if one is too large. */
  readonly what: string;
  readonly advice: string;
  readonly maxResponseBytes: number;
  readonly maxNodeBytes: number;
}

/** Limits the memory of a node's responses that cannot be streamed. */
export class ResponseMemory {
  readonly #bytes = new UserShares();
  readonly #limits: ResponseLimits;

  constructor(limits: ResponseLimits) {
    this.#limits = limits;
  }

  /** Returns a function that sets the size of one response. It must be set to 0 in the end, unless `signal` aborts. */
  account(user: string, signal: AbortSignal): (bytes: number) => void {
    const { what, advice, maxResponseBytes, maxNodeBytes } = this.#limits;
    let bufferedBytes = 0;
    const release = (): void => hold(0);
    const hold = (bytes: number): void => {
      const counted = bytes <= FIRST_PIECE_BYTES || signal.aborted ? 0 : bytes;
      if (bytes > maxResponseBytes)
        throw new RingtideError(
          "QUERY_TOO_LARGE",
          `the ${what} response exceeds ${bytesText(maxResponseBytes)}: ${advice}`,
        );
      if (counted > bufferedBytes && this.#bytes.exceeds(user, counted - bufferedBytes, maxNodeBytes))
        throw new RingtideError("OVERLOADED", `the node holds too many large ${what} responses: retry later`);
      if (bufferedBytes === 0 && counted > 0) signal.addEventListener("abort", release);
      if (bufferedBytes > 0 && counted === 0) signal.removeEventListener("abort", release);
      this.#bytes.add(user, counted - bufferedBytes);
      bufferedBytes = counted;
    };
    return hold;
  }
}
