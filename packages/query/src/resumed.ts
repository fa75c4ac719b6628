import type { ResolvedSeries } from "./messages.ts";

/** Selects one device or tag set, or all that follow it in the result. */
export interface ResumedPart {
  readonly kind: "only" | "after";
  readonly key: string;
}

/** Tells a replica that it continues a response that another one began. */
export interface Resumed {
  /**
   * The series that the first replica named. The coordinator has derived the columns from them, so this replica names
   * the same ones, and reads no series that would need another column.
   */
  readonly series: readonly ResolvedSeries[];
  /** Only for streamed devices and for tag sets. Undefined means all of them. */
  readonly part?: ResumedPart | undefined;
}

/** True if the device or tag set belongs to the part. With `isReversed`, the result has them in descending order. */
export function isInPart(part: ResumedPart | undefined, key: string, isReversed = false): boolean {
  if (part === undefined) return true;
  if (part.kind === "only") return key === part.key;
  return isReversed ? key < part.key : key > part.key;
}

/** Series of different devices with the same key have the same columns in ALIGN BY DEVICE and ALIGN BY TAGS. */
export function measurementKey({ type, patterns, measurement }: ResolvedSeries): string {
  return `${type} ${patterns.join()} ${measurement}`;
}
