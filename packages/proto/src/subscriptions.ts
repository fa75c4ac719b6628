/* The JSON of a subscription's batches, and of its state. Times and 64-bit integers are decimal strings. */

/** The limits of one call. A batch exceeds its size only if it has a single larger change. */
export const BATCH_LIMITS = { maxWaitMs: 60_000, minBytes: 256, maxBytes: 1_048_576 } as const;

export type GapCause = "expired" | "deletions" | "damage" | "fork";

export type SentValue = string | number | boolean | null;

export type SentChange =
  | {
      readonly kind: "rows";
      readonly columns: readonly { readonly name: string; readonly type: string }[];
      readonly rows: readonly (readonly [device: string, time: string, ...values: SentValue[]])[];
    }
  | {
      readonly kind: "delete";
      readonly from: string;
      readonly to: string;
      readonly measurements: readonly string[];
      readonly devices: readonly string[];
    }
  | {
      readonly kind: "gap";
      readonly cause: GapCause;
      readonly from: string;
      readonly to: string;
      readonly devices: readonly string[] | null;
    };

export interface SentChanges {
  readonly token: string;
  readonly hasMore: boolean;
  readonly precision: string;
  readonly changes: readonly SentChange[];
}

/** A subscription as of its saved position. */
export interface SubscriptionReport {
  readonly name: string;
  readonly pattern: string;
  readonly user: string;
  /** `new`: no consumer has called yet. `denied`: the owner may no longer read the pattern. */
  readonly state: "new" | "active" | "behind" | "denied";
  /** All changes that are older have been acknowledged. */
  readonly lagMs: number;
  /** When a consumer was last told of a gap. */
  readonly lastGapMs?: number;
}
