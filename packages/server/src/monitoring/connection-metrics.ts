import type { EndpointsStatus } from "@ringtide/cluster";
import type { Gauge, Metrics } from "@ringtide/common";

/** Metrics for what new connections depend on: valid certificates and free file descriptors. */
export class ConnectionMetrics {
  readonly #expiry: Gauge;
  readonly #validFrom: Gauge;
  readonly #connections: Gauge;
  readonly #limit: Gauge;

  constructor(metrics: Metrics) {
    const gauge = (name: string, help: string): Gauge => metrics.gauge({ name: `ringtide_${name}`, help });
    this.#expiry = gauge(
      "certificate_expiry_timestamp_seconds",
      "When the node's certificate or one of its CA certificates expires, in seconds since 1970. Absent without TLS",
    );
    this.#validFrom = gauge(
      "certificate_valid_in_seconds",
      "Time until the node's certificates become valid, by its own clock. Normally 0",
    );
    this.#connections = gauge("client_connections", "Connections on all client ports together (Linux)");
    this.#limit = gauge(
      "client_connections_limit",
      "Client connections for which the open file limit leaves room (Linux)",
    );
  }

  read({ certificates, openFiles }: EndpointsStatus, wallMs: number): void {
    for (const gauge of [this.#expiry, this.#validFrom, this.#connections, this.#limit]) gauge.clear();
    if (certificates !== undefined) {
      this.#expiry.set(Math.min(...certificates.chain.map(({ untilMs }) => untilMs)) / 1000);
      this.#validFrom.set(Math.max(0, ...certificates.chain.map(({ fromMs }) => fromMs - wallMs)) / 1000);
    }
    if (openFiles !== undefined) {
      this.#connections.set(openFiles.connections);
      this.#limit.set(openFiles.maxConnections);
    }
  }
}
