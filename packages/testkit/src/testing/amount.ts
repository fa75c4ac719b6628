/** True in `npm run test:full`. */
export const isFull = process.env["TESTS"] === "full";

/**
 * Whether a test may assert an upper bound on real time or memory. Such a bound fails by chance on a busy machine, so
 * the tiers that CI runs leave it to `npm run test:full`.
 */
export const checksSpeed = process.env["TESTS"] === "full";

/** How many random runs, rounds or places a test tries: `full` in `npm run test:full`, otherwise `short`. */
export function amount(short: number, full: number): number {
  return isFull ? full : short;
}
