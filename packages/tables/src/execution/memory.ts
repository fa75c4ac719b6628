/* How many engines a machine gets by default, and how much memory each. */

const MIB = 2 ** 20;
/** The memory of Node.js and of DuckDB's code, which DuckDB's own limit does not count. */
export const ENGINE_OVERHEAD_BYTES: number = 320 * MIB;
export const MIN_ENGINE_BYTES: number = 256 * MIB;
/** A small machine gets fewer engines before each gets less than this. */
const PREFERRED_ENGINE_BYTES = 1024 * MIB;
/** With a single engine, one open cursor would block all other statements. */
const MIN_ENGINES = 2;
const MAX_ENGINES = 4;

export interface EngineLimits {
  readonly maxEngines: number;
  readonly engineMemoryBytes: number;
}

/** The engines share half of the memory. The rest is for the gateway, the catalog, and a node on the same machine. */
export function engineLimits(machineBytes: number, maxEngines?: number, engineMemoryBytes?: number): EngineLimits {
  const budgetBytes = machineBytes / 2;
  const fitting = Math.floor(budgetBytes / ((engineMemoryBytes ?? PREFERRED_ENGINE_BYTES) + ENGINE_OVERHEAD_BYTES));
  const engines = maxEngines ?? Math.min(Math.max(fitting, MIN_ENGINES), MAX_ENGINES);
  const shareBytes = Math.floor(budgetBytes / engines / MIB) * MIB - ENGINE_OVERHEAD_BYTES;
  return { maxEngines: engines, engineMemoryBytes: engineMemoryBytes ?? Math.max(shareBytes, MIN_ENGINE_BYTES) };
}
