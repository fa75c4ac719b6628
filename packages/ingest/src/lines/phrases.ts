import type { LossCode } from "./report.ts";

/*
 * InfluxDB's clients search an error for these phrases, so they must not be reworded. The batch writer of influxdb-java
 * ignores the status, and retries every error that has none of them. Telegraf and the Go client drop a batch for some
 * of them, even after status 503.
 */

const PHRASES: Readonly<Partial<Record<LossCode, string>>> = {
  TYPE_MISMATCH: "field type conflict",
  expired: "points beyond retention policy",
  NO_PERMISSION: "user is not authorized to write to database",
  UNAUTHENTICATED: "authorization failed",
};
/** The only phrase that fits the errors which InfluxDB does not have. */
const UNABLE_TO_PARSE = "unable to parse";

const MEANS_RETRY = /database not found|cache-max-memory-size exceeded/g;
const MEANS_DROP = new RegExp(
  [
    ...Object.values(PHRASES),
    UNABLE_TO_PARSE,
    "partial write",
    "database not found",
    "retention policy not found",
    "hinted handoff queue not empty",
    "user is required to write to database",
    "username required",
  ].join("|"),
  "g",
);

/** Returns the text of an error after which a sender must not retry. */
export function finalText(message: string, codes: Iterable<LossCode>): string {
  const phrases = Array.from(codes).flatMap((code) => PHRASES[code] ?? []);
  if (phrases.length === 0 && !message.includes(UNABLE_TO_PARSE)) phrases.push(`${UNABLE_TO_PARSE} or store the data`);
  return [without(MEANS_RETRY, message), ...phrases].join("; ");
}

/** Returns the text of an error after which a sender should retry. */
export function transientText(message: string): string {
  return without(MEANS_DROP, message);
}

/** A message quotes names and lines, such as those of a log, which may contain any phrase. */
function without(phrases: RegExp, message: string): string {
  return message.replaceAll(phrases, (phrase) => phrase.replaceAll(" ", "_"));
}
