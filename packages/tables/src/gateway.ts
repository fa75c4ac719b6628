import { type Listener, type ListenOptions, listen } from "./connection/listener.ts";
import { Engines, type EnginesOptions } from "./execution/engines.ts";
import { Logins, type LoginsOptions } from "./execution/logins.ts";

export interface GatewayOptions extends EnginesOptions, LoginsOptions, Omit<ListenOptions, "host" | "port" | "logIn"> {
  readonly listen: { readonly host: string; readonly port: number };
}

/** Starts the PostgreSQL server. It contacts the cluster and starts engines only when clients need them. */
export async function startGateway(options: GatewayOptions): Promise<Listener> {
  const engines = new Engines(options);
  const logins = new Logins(options, engines);
  const listener = await listen({ ...options, ...options.listen, logIn: logins.logIn.bind(logins) });
  engines.prepareCatalog();
  return {
    port: listener.port,
    async close() {
      await listener.close();
      await engines.close();
    },
  };
}
