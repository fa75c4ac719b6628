import { type HttpClient, type HttpPost, RingtideError } from "@ringtide/common";
import type { Network } from "./net/network.ts";
import type { Owner } from "./owner.ts";

/** Returns the status of the response, or undefined to close the connection without one. */
export type SimHttpServer = (request: Omit<HttpPost, "signal">) => number | undefined | Promise<number | undefined>;

/** The HTTP client of one process. A request that was sent arrives even if the process ends. */
export function simHttp(network: Network, owner: Owner, servers: ReadonlyMap<string, SimHttpServer>): HttpClient {
  return {
    async post({ signal, ...request }) {
      signal.throwIfAborted();
      const { host } = request.url;
      const { promise, resolve, reject } = Promise.withResolvers<number | undefined>();
      const abort = () => reject(signal.reason);
      const serve = async () => {
        if (network.isCut(owner.name, host)) return;
        const status = await servers.get(host)?.(request);
        if (network.isCut(host, owner.name)) return;
        owner.after(network.latencyMs(host, owner.name), "HTTP response", () => resolve(status));
      };
      signal.addEventListener("abort", abort);
      network.owner.after(network.latencyMs(owner.name, host), "HTTP request", () => void serve().catch(reject));
      const status = await promise.finally(() => signal.removeEventListener("abort", abort));
      if (status === undefined) throw new RingtideError("NET_UNREACHABLE", "the connection was closed");
      return status;
    },
  };
}
