import {
  DOORS,
  type DoorName,
  type Logger,
  loadConfig,
  type Metrics,
  nullLogger,
  RingtideError,
} from "@ringtide/common";
import { createMetrics, systemClock, systemRandom } from "@ringtide/common/node";
import { doorPort, PortOpener, type PortRules } from "@ringtide/rpc";
import type { DoorHost } from "@ringtide/session";

export const HOST = "127.0.0.1";

interface NodeSettings {
  /** The port to listen on. Default: none. */
  readonly port?: number;
  readonly maxConnections?: number;
  readonly rules?: PortRules;
  readonly logger?: Logger;
  readonly metrics?: Metrics;
}

/** Returns the `DoorHost` that a listener gets from a node whose cluster has not formed yet. */
export function unformedNode(
  door: DoorName,
  { port = 0, maxConnections = 5, rules = {}, logger = nullLogger, metrics = createMetrics() }: NodeSettings,
): DoorHost {
  const flags = { [DOORS[door].port]: String(port), max_concurrent_client_num: String(maxConnections) };
  const { config } = loadConfig({ clusterText: "", engineText: "", clusterFile: "", engineFile: "", flags });
  // Freeze the port's clock, so that the whole test falls into one period of its log rate limit.
  const opener = new PortOpener(rules, { logger, metrics, clock: { ...systemClock, monotonicMs: () => 0 } });
  return {
    config,
    clock: systemClock,
    random: systemRandom,
    logger,
    calls: { nowMs: 0, inserted: () => undefined, done: () => undefined, failed: () => undefined },
    protocols: { written: () => undefined, refused: () => undefined, adjusted: () => undefined },
    openPort: doorPort(config, door, opener, logger),
    serveGuests: () => undefined,
    writeProblem: () => "no cluster",
    serving: () => {
      throw new RingtideError("NOT_FORMED", "no cluster");
    },
  };
}
