import type { ErrorCode } from "@ringtide/common";
import type { Endpoint, Target } from "./target.ts";

/** Bad input for a running cluster. */
export interface OnlineCase {
  readonly name: string;
  /** The expected error code. If undefined, the input may be accepted, and must only do no harm. */
  readonly code: ErrorCode | undefined;
  /** The expected message, which names the position of the mistake or the wrong value. */
  readonly says?: RegExp;
  /**
   * The number of entries that the input adds to the logs of the data groups. It is 0 unless the request can only be
   * rejected when its entry is applied.
   */
  readonly entries?: number;
  /** The maximum number of entries that the input adds to the log of the meta group. */
  readonly metaEntries?: number;
  /** The node and port for which a FRAME_MALFORMED line must be logged. */
  readonly logs?: { readonly node: number; readonly endpoint: Endpoint };
  readonly send: (target: Target) => Promise<unknown>;
}
