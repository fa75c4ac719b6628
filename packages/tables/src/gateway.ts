import { type Listener, type ListenOptions, listen } from "./connection/listener.ts";
import { Engines, type EnginesOptions } from "./execution/engines.ts";
import { Logins, type LoginsOptions } from "./execution/logins.ts";

export interface GatewayOptions
  extends EnginesOptions,
    LoginsOptions,
    Pick<ListenOptions, "tls" | "maxConnections" | "timeoutMs"> {
  readonly listen: { readonly host: string; readonly port: number };
}

/** Starts the PostgreSQL server. It contacts the cluster and starts processes only when clients need them. */
export async function startGateway(options: GatewayOptions): Promise<Listener> {
  const engines = new Engines(options, {
    engine: new URL("./engine/main.ts", import.meta.url),
    catalog: new URL("./catalog/main.ts", import.meta.url),
  });
  const logins = new Logins(options, engines);
  const listener = await listen({
    host: options.listen.host,
    port: options.listen.port,
    tls: options.tls,
    maxConnections: options.maxConnections,
    timeoutMs: options.timeoutMs,
    logIn: (user, password, clientAddress) => logins.logIn(user, password, clientAddress),
    logger: options.logger,
  });
  return {
    port: listener.port,
    async close() {
      await listener.close();
      await engines.close();
    },
  };
}
