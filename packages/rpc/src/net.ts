import { lookup } from "node:dns/promises";
import type { Clock, Logger, Metrics, Net } from "@ringtide/common";
import type { CallTls } from "./call-tls.ts";
import { GrpcConnection } from "./connection.ts";
import { type Guests, startListener } from "./listener.ts";
import { LogLimit } from "./log-limit.ts";
import { PortOpener, type PortRules } from "./port.ts";
import {
  BLOCKED_SILENT_INTERVALS,
  CALLED_SILENT_INTERVALS,
  KEEPALIVE_INTERVAL_MS,
  MAX_STREAMS_IN_ALL,
  PREFACE_TIMEOUT_MS,
} from "./settings.ts";

export interface NetOptions {
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly clock: Clock;
  /** Which connections the port of a service takes. Default: plain ones, from everywhere. */
  readonly rulesOf?: (service: string) => PortRules;
  /** Serves connections of another protocol on the port of a service. Default: they are malformed. */
  readonly guestsOf?: (service: string) => Guests | undefined;
  /** Serves connections that ask for a page by HTTP/1, on any port. Default: they are told that this is gRPC. */
  readonly pages?: Guests;
  /** TLS of the connections that are made. If left out, they are plain. */
  readonly tls?: CallTls;
  /** How long a new connection may stay silent. Default: 10 s. */
  readonly prefaceTimeoutMs?: number;
  /** The interval of the keep-alive pings. Default: 5 s. */
  readonly keepAliveIntervalMs?: number;
  /**
   * Peers may be proxies or servers of others. By gRPC's rules these end a connection with more than two pings in five
   * minutes, so only ports that announce themselves as Ringtide's get some. Default: all peers are nodes, also old ones
   * that announce nothing.
   */
  readonly callsStrangers?: boolean;
  /** After so many streams, a connection is replaced by a new one. Default: 2^29. */
  readonly maxStreamsInAll?: number;
}

/** The real network: gRPC over HTTP/2. The messages are opaque bytes. */
export function createNet(options: NetOptions): Net {
  const intervalMs = options.keepAliveIntervalMs ?? KEEPALIVE_INTERVAL_MS;
  const environment = {
    clock: options.clock,
    prefaceTimeoutMs: options.prefaceTimeoutMs ?? PREFACE_TIMEOUT_MS,
    keepAlive: { intervalMs, silentIntervals: BLOCKED_SILENT_INTERVALS },
  };
  const linkOptions = {
    tls: options.tls,
    logger: options.logger,
    logLimit: new LogLimit(options.clock),
    keepAlive: { intervalMs, silentIntervals: CALLED_SILENT_INTERVALS },
    callsStrangers: options.callsStrangers ?? false,
    maxStreamsInAll: options.maxStreamsInAll ?? MAX_STREAMS_IN_ALL,
  };
  return {
    listen(address, listenOptions) {
      const ports = new PortOpener(options.rulesOf?.(listenOptions.service) ?? {}, options);
      const guests = options.guestsOf?.(listenOptions.service);
      return startListener(address, listenOptions, { ...environment, ports, guests, pages: options.pages });
    },
    connect: (address, connectOptions) => new GrpcConnection(address, connectOptions, linkOptions),
    resolves: (host) =>
      lookup(host).then(
        () => true,
        () => false,
      ),
  };
}
