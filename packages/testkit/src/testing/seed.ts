/** Leaves room for consecutive seeds within the 32 bits that the generators use. */
const MAX_SEED = 2 ** 30;

function parseSeed(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= MAX_SEED) return Number(text);
  throw new Error(`SEED must be an integer from 0 to ${MAX_SEED}, not '${text}'`);
}

/** The seed of all random tests: the environment variable SEED, or 1. `npm run test:full` draws one and prints it. */
export const SEED = parseSeed(process.env["SEED"] || "1");

/** Consecutive seeds, starting at SEED. To replay the one that failed, set SEED to it: it then runs first. */
export function seeds(count: number): number[] {
  return Array.from({ length: count }, (_, i) => SEED + i);
}
