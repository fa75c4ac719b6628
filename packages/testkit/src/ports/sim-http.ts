import { type HttpClient, type HttpPost, type HttpResponse, RingtideError } from "@ringtide/common";
import type { Network } from "./net/network.ts";
import type { Owner } from "./owner.ts";

/** A response, only its status, or undefined to close the connection without one. */
type Reply = HttpResponse | number | undefined;

export type SimHttpServer = (request: Omit<HttpPost, "signal">) => Reply | Promise<Reply>;

/** The HTTP client of one process. A request that was sent arrives even if the process ends. */
export function simHttp(network: Network, owner: Owner, servers: ReadonlyMap<string, SimHttpServer>): HttpClient {
  return {
    async post({ signal, ...request }) {
      signal.throwIfAborted();
      const { host } = request.url;
      const { promise, resolve, reject } = Promise.withResolvers<Reply>();
      const abort = () => reject(signal.reason);
      const serve = async () => {
        if (network.isCut(owner.name, host)) return;
        const reply = await servers.get(host)?.(request);
        if (network.isCut(host, owner.name)) return;
        owner.after(network.latencyMs(host, owner.name), "HTTP response", () => resolve(reply));
      };
      signal.addEventListener("abort", abort);
      network.owner.after(network.latencyMs(owner.name, host), "HTTP request", () => void serve().catch(reject));
      const reply = await promise.finally(() => signal.removeEventListener("abort", abort));
      if (reply === undefined) throw new RingtideError("NET_UNREACHABLE", "the connection was closed");
      if (typeof reply === "number") return { status: reply, headers: {}, body: "" };
      return request.readsBody ? reply : { ...reply, body: "" };
    },
  };
}
