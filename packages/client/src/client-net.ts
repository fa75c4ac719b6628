import { type Clock, type Net, nullLogger } from "@ringtide/common";
import { type ClientTls, createNet } from "@ringtide/rpc";
import { noMetrics } from "./no-metrics.ts";

/** TLS settings for the connections to the nodes. */
export type TlsOptions = ClientTls;

export interface NetworkOptions {
  readonly net?: Net | undefined;
  /** Encrypts connections and verifies the nodes' certificates. `true` uses the system's certificate authorities. */
  readonly tls?: TlsOptions | boolean | undefined;
}

/** Returns the caller's `Net`, or creates one. */
export function netOf({ net, tls = false }: NetworkOptions, clock: Clock): Net {
  if (net !== undefined) return net;
  const options = tls === true ? {} : tls;
  return createNet({
    logger: nullLogger,
    metrics: noMetrics,
    clock,
    callsStrangers: true,
    ...(options !== false && { tls: options }),
  });
}
