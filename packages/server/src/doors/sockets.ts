import type { Clock, Config, DoorName, Logger, Metrics } from "@ringtide/common";
import { doorPort, type Guests, PortOpener } from "@ringtide/rpc";
import type { DoorSockets } from "../node-options.ts";
import type { DoorRules } from "./door-rules.ts";

interface Environment {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** Provides real TCP ports to the listeners that do not use Ringtide's own protocol. */
export class RealSockets implements DoorSockets {
  readonly #config: Config;
  readonly #rules: DoorRules;
  readonly #environment: Environment;
  #guests: Guests | undefined;

  constructor(config: Config, rules: DoorRules, environment: Environment) {
    this.#config = config;
    this.#rules = rules;
    this.#environment = environment;
  }

  portOf(door: DoorName) {
    const ports = new PortOpener(this.#rules.of(door), this.#environment);
    return doorPort(this.#config, door, ports, this.#environment.logger);
  }

  serveGuests(guests: Guests): number {
    this.#guests = guests;
    return this.#config.clusterRpcPort;
  }

  /**
   * Takes over connections to the client port that speak another protocol ("guests"). Their handler is registered
   * shortly after that port opens; until then they are closed.
   */
  readonly admit: Guests = (socket, guest) => {
    if (this.#guests === undefined) socket.destroy();
    else this.#guests(socket, guest);
  };
}
