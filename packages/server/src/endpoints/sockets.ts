import type { Clock, Config, EndpointName, Logger, Metrics } from "@ringtide/common";
import { endpointPort, type FallbackProtocol, PortOpener } from "@ringtide/rpc";
import type { EndpointSockets } from "../node-options.ts";
import type { EndpointRules } from "./endpoint-rules.ts";

interface Environment {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** Provides real TCP ports to the listeners that do not use Ringtide's own protocol. */
export class RealSockets implements EndpointSockets {
  readonly #config: Config;
  readonly #rules: EndpointRules;
  readonly #environment: Environment;
  #fallbackProtocol: FallbackProtocol | undefined;

  constructor(config: Config, rules: EndpointRules, environment: Environment) {
    this.#config = config;
    this.#rules = rules;
    this.#environment = environment;
  }

  portOf(endpoint: EndpointName) {
    const ports = new PortOpener(this.#rules.of(endpoint), this.#environment);
    return endpointPort(this.#config, endpoint, ports, this.#environment.logger);
  }

  serveFallbackProtocol(fallbackProtocol: FallbackProtocol): number {
    this.#fallbackProtocol = fallbackProtocol;
    return this.#config.clusterRpcPort;
  }

  /**
   * Takes over connections to the client port that speak another protocol. Their handler is registered
   * shortly after that port opens; until then they are closed.
   */
  readonly admit: FallbackProtocol = (socket, fallback) => {
    if (this.#fallbackProtocol === undefined) socket.destroy();
    else this.#fallbackProtocol(socket, fallback);
  };
}
