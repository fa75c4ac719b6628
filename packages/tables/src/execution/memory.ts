/* How many engines a machine gets by default, and how much memory each. */
import { bytesText } from "@ringtide/common";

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
  /** Further engines, which start only while unread results hold all others. */
  readonly spareEngines: number;
  readonly engineMemoryBytes: number;
}

/**
 * The engines share half of the memory. The rest is for the gateway, the catalog, and a node on the same machine.
 * Nothing spills to disk, so less than the preferred memory would fail statements that work on other machines.
 */
export function engineLimits(machineBytes: number, maxEngines?: number, engineMemoryBytes?: number): EngineLimits {
  // A command line that sets only the memory keeps the concurrency that it was written for.
  if (engineMemoryBytes !== undefined)
    return { maxEngines: maxEngines ?? MAX_ENGINES, spareEngines: 0, engineMemoryBytes };
  const budgetBytes = machineBytes / 2;
  const fitting = Math.floor(budgetBytes / (PREFERRED_ENGINE_BYTES + ENGINE_OVERHEAD_BYTES));
  const engines = maxEngines ?? Math.min(Math.max(fitting, MIN_ENGINES), MAX_ENGINES);
  const shareBytes = Math.max(budgetBytes / engines - ENGINE_OVERHEAD_BYTES, PREFERRED_ENGINE_BYTES);
  // With fewer engines, statements may wait, but a client must still be able to keep as many cursors open.
  const spareEngines = maxEngines === undefined ? MAX_ENGINES - engines : 0;
  return { maxEngines: engines, spareEngines, engineMemoryBytes: Math.floor(shareBytes / MIB) * MIB };
}

/** The lines that the gateway prints at startup. */
export function describeLimits(limits: EngineLimits, machineBytes: number): string[] {
  const { maxEngines, spareEngines, engineMemoryBytes } = limits;
  const spares = spareEngines > 0 ? ` (${maxEngines + spareEngines} while unread results hold them)` : "";
  const lines = [`--max-engines is ${maxEngines}${spares}, and --engine-memory is ${bytesText(engineMemoryBytes)}`];
  if (GATEWAY_BYTES + ENGINE_OVERHEAD_BYTES + engineMemoryBytes > machineBytes)
    lines.push(
      `warning: one large statement can exhaust this machine's ${bytesText(machineBytes)}; lower --engine-memory`,
    );
  return lines;
}
