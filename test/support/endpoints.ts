import {
  ENDPOINTS,
  type EndpointName,
  type Logger,
  loadConfig,
  type Metrics,
  nullLogger,
  RingtideError,
} from "@ringtide/common";
import { createMetrics, systemClock, systemRandom } from "@ringtide/common/node";
import { endpointPort, PortOpener, type PortRules } from "@ringtide/rpc";
import type { EndpointHost } from "@ringtide/session";

export const HOST = "127.0.0.1";

interface NodeSettings {
  /** The port to listen on. Default: none. */
  readonly port?: number;
  readonly maxConnections?: number;
  readonly rules?: PortRules;
  readonly logger?: Logger;
  readonly metrics?: Metrics;
}

/** Returns the `EndpointHost` that a listener gets from a node whose cluster has not formed yet. */
export function unformedNode(
  endpoint: EndpointName,
  { port = 0, maxConnections = 5, rules = {}, logger = nullLogger, metrics = createMetrics() }: NodeSettings,
): EndpointHost {
  const flags = { [ENDPOINTS[endpoint].port]: String(port), max_concurrent_client_num: String(maxConnections) };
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
    openPort: endpointPort(config, endpoint, opener, logger),
    serveFallbackProtocol: () => undefined,
    writeProblem: () => "no cluster",
    serving: () => {
      throw new RingtideError("NOT_FORMED", "no cluster");
    },
  };
}
