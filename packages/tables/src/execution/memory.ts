/* How many engines a machine gets by default, and how much memory each. */

const MIB = 2 ** 20;
/** The memory of Node.js and of DuckDB's code, which DuckDB's own limit does not count. */
export const ENGINE_OVERHEAD_BYTES: number = 320 * MIB;
export const MIN_ENGINE_BYTES: number = 256 * MIB;
const PREFERRED_ENGINE_BYTES = 1024 * MIB;
/** The memory of the gateway itself and of the system. */
const GATEWAY_BYTES = 512 * MIB;
/** With a single engine, one open cursor would block all other statements. */
const MIN_ENGINES = 2;
const MAX_ENGINES = 4;

export interface EngineLimits {
  readonly maxEngines: number;
  readonly engineMemoryBytes: number;
}

/**
 * The engines share half of the memory. The rest is for the gateway, the catalog, and a node on the same machine.
 * Nothing spills to disk, so an engine gets less than its preferred memory only if the machine lacks that much.
 */
export function engineLimits(machineBytes: number, maxEngines?: number, engineMemoryBytes?: number): EngineLimits {
  // A command line that sets only the memory keeps the concurrency that it was written for.
  if (engineMemoryBytes !== undefined) return { maxEngines: maxEngines ?? MAX_ENGINES, engineMemoryBytes };
  const budgetBytes = machineBytes / 2;
  const fitting = Math.floor(budgetBytes / (PREFERRED_ENGINE_BYTES + ENGINE_OVERHEAD_BYTES));
  const engines = maxEngines ?? Math.min(Math.max(fitting, MIN_ENGINES), MAX_ENGINES);
  const shareBytes = Math.max(budgetBytes / engines - ENGINE_OVERHEAD_BYTES, PREFERRED_ENGINE_BYTES);
  const availableBytes = Math.max(machineBytes - GATEWAY_BYTES - ENGINE_OVERHEAD_BYTES, MIN_ENGINE_BYTES);
  return { maxEngines: engines, engineMemoryBytes: Math.floor(Math.min(shareBytes, availableBytes) / MIB) * MIB };
}
