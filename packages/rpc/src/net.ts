import { lookup } from "node:dns/promises";
import type { Clock, Logger, Metrics, Net } from "@ringtide/common";
import type { CallTls } from "./call-tls.ts";
import { GrpcConnection } from "./connection.ts";
import { GzipThreads } from "./gzip.ts";
import { type FallbackProtocol, startListener } from "./listener.ts";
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
  /** Aborts the wait for a port that an outgoing connection holds. */
  readonly signal?: AbortSignal;
  /** The ports on which this process will listen. Its outgoing connections must not hold them. */
  readonly ownPorts?: readonly number[];
  /** Which connections a service's port accepts. Default: plaintext, from any address. */
  readonly rulesOf?: (service: string) => PortRules;
  /** Serves other protocols on a service's port. Default: such connections count as malformed. */
  readonly fallbackProtocolOf?: (service: string) => FallbackProtocol | undefined;
  /** Serves HTTP/1 page requests, on any port. Default: they get a response saying that the port speaks gRPC. */
  readonly pages?: FallbackProtocol;
  /** The TLS settings for outgoing connections. Default: plaintext. */
  readonly tls?: CallTls;
  /** How long a new connection may stay silent. Default: 10 s. */
  readonly prefaceTimeoutMs?: number;
  /** The interval of the keep-alive pings. Default: 5 s. */
  readonly keepAliveIntervalMs?: number;
  /**
   * Set this if peers may be proxies or third-party servers. Under gRPC's rules these close a connection after more
   * than two pings in five minutes, so only peers that identify themselves as Ringtide are pinged. Default: all peers
   * are pinged.
   */
  readonly callsStrangers?: boolean;
  /** Uses gzip for outgoing calls and their responses, with peers that accept it. Ports always accept it. */
  readonly compresses?: boolean;
  /** A connection is replaced after this many streams. Default: 2^29. */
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
    ownPorts: options.ownPorts,
    logger: options.logger,
    logLimit: new LogLimit(options.clock),
    keepAlive: { intervalMs, silentIntervals: CALLED_SILENT_INTERVALS },
    callsStrangers: options.callsStrangers ?? false,
    gzip: options.compresses === true ? new GzipThreads() : undefined,
    maxStreamsInAll: options.maxStreamsInAll ?? MAX_STREAMS_IN_ALL,
  };
  return {
    listen(address, listenOptions) {
      const ports = new PortOpener(options.rulesOf?.(listenOptions.service) ?? {}, options);
      const fallbackProtocol = options.fallbackProtocolOf?.(listenOptions.service);
      return startListener(address, listenOptions, { ...environment, ports, fallbackProtocol, pages: options.pages });
    },
    connect: (address, connectOptions) => new GrpcConnection(address, connectOptions, linkOptions),
    resolves: (host) =>
      lookup(host).then(
        () => true,
        () => false,
      ),
  };
}
