import { RingtideError } from "@ringtide/common";

export type OperationKind = "write" | "read" | "delete";

/**
 * What one client did to one point (a series at a time), and the outcome. Times are monotonic, in nanoseconds since the
 * run began.
 */
export interface Operation {
  readonly client: number;
  readonly op: OperationKind;
  /** For example `root.h.d1.v@1000`. */
  readonly key: string;
  /** The value written or read. Null for a delete, and for a read that found nothing. */
  readonly value: number | null;
  readonly call: number;
  /**
   * Null when the outcome is unknown: the operation may take effect at any time after its call, or never. Recorded
   * reads always have a time here.
   */
  readonly return: number | null;
  /** Set when the operation certainly had no effect: it was refused, or it was a read without an answer. */
  readonly ok?: false;
}

/**
 * Throws FRAME_MALFORMED if a value is written to a key twice. The checker relies on unique values to know which write
 * a read has seen. `nameOf` describes the position of operation i.
 */
export function requireUniqueWrites(operations: readonly Operation[], nameOf: (i: number) => string): void {
  const writers = new Map<string, Map<number, number>>();
  operations.forEach(({ op, key, value }, i) => {
    if (op !== "write" || value === null) return;
    const byValue = writers.get(key) ?? new Map<number, number>();
    writers.set(key, byValue);
    const first = byValue.get(value);
    if (first !== undefined)
      throw new RingtideError(
        "FRAME_MALFORMED",
        `${nameOf(i)}: ${value} was written to ${key} before, at ${nameOf(first)}; each value may be written to a key once`,
      );
    byValue.set(value, i);
  });
}

/** Describes an operation for messages, for example `client 3 writes 42`. */
export function describeOperation({ client, op, value, return: returned }: Operation): string {
  if (op === "delete") return `client ${client} deletes`;
  if (op === "read" && returned === null) return `client ${client} reads`;
  return `client ${client} ${op}s ${value ?? "nothing"}`;
}
