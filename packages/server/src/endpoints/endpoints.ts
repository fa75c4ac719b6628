import type { EndpointAddresses, EndpointsStatus } from "@ringtide/cluster";
import { type EndpointName, endpointSettings } from "@ringtide/common";
import type { Endpoint, EndpointHost, OpenEndpoint, ShedReason, WriteProtocol } from "@ringtide/session";
import { Activity } from "../monitoring/activity.ts";
import { type NodeOptions, ownMachineOf } from "../node-options.ts";
import { CallMetrics } from "./call-metrics.ts";
import { KnownEndpoints } from "./known-endpoints.ts";
import { type EndpointParts, endpointsOf } from "./list.ts";
import { isClientPort, ProtocolCounters } from "./protocol-counters.ts";

/** Opens and closes a node's listeners, except the internal ports, which belong to the cluster package. */
export class Endpoints {
  readonly activity: Activity;
  readonly #options: NodeOptions;
  readonly #parts: EndpointParts;
  readonly #endpoints: readonly (readonly [EndpointName, Endpoint])[];
  readonly #open = new Map<EndpointName, OpenEndpoint>();
  /** The configured port numbers that could not be opened. */
  readonly #unopened = new Map<EndpointName, number>();
  readonly #protocols: ProtocolCounters;
  #known: KnownEndpoints | undefined;

  constructor(options: NodeOptions, parts: EndpointParts) {
    this.#options = options;
    this.#parts = parts;
    this.activity = new Activity(options.ports.clock);
    this.#protocols = new ProtocolCounters(options.ports.metrics, options.ports.clock);
    this.#endpoints = Object.entries(endpointsOf(parts, ownMachineOf(options))) as [EndpointName, Endpoint][];
  }

  /** The advertised addresses of the open listeners. */
  get addresses(): EndpointAddresses {
    const host = this.#options.config.clusterRpcIp;
    return Object.fromEntries(
      Array.from(this.#open).flatMap(([name, { port }]) => (port === undefined ? [] : [[name, { host, port }]])),
    );
  }

  /** The listeners' part of the node's status. */
  get status(): EndpointsStatus {
    const { certificates, openFiles } = this.#options;
    const { clientPorts = [], protocols = [] } = Object.groupBy(this.#protocols.status, ({ protocol }) =>
      isClientPort(protocol) ? "clientPorts" : "protocols",
    );
    const { shedWrites } = this.#protocols;
    return {
      otherMachines: this.#parts.readiness.serving?.sessions.otherMachines.status,
      ...(shedWrites && { shedWrites }),
      ...(certificates !== undefined && { certificates: certificates.status }),
      ...(openFiles !== undefined && { openFiles: openFiles.status }),
      ...(protocols.length > 0 && { protocols }),
      ...(clientPorts.length > 0 && { clientPorts }),
      ...(this.#unopened.size > 0 && { unopenedPorts: Object.fromEntries(this.#unopened) }),
    };
  }

  countShed(protocol: WriteProtocol, reason: ShedReason, isOverloaded: boolean): void {
    this.#protocols.shed(protocol, reason, isOverloaded);
  }

  /** Opens the early listeners (monitoring) or the client-facing ones. Skips those that are already open. */
  async open(which: "early" | "clients"): Promise<void> {
    for (const [name, endpoint] of this.#endpoints)
      if (endpoint.isEarly === (which === "early") && !this.#open.has(name))
        this.#open.set(name, await endpoint.open(this.#hostOf(name)));
  }

  /** Gives running calls `graceMs` to finish. */
  async close(which: "early" | "clients", graceMs: number): Promise<void> {
    const closing = this.#endpoints.filter(([, endpoint]) => endpoint.isEarly === (which === "early"));
    await Promise.all([
      ...closing.map(async ([name]) => this.#open.get(name)?.close(graceMs)),
      ...Array.from(this.#open.values(), async (open) => open.drain?.(graceMs)),
    ]);
  }

  #hostOf(endpoint: EndpointName): EndpointHost {
    const { config, ports, sockets } = this.#options;
    const { clock, random, logger } = ports;
    const { activity } = this;
    const port = isClientPort(endpoint) ? this.#protocols.ofPort(endpoint) : undefined;
    let calls: CallMetrics | undefined;
    return {
      config,
      clock,
      random,
      logger,
      // Created lazily, so that the call metrics appear only once a listener that counts calls is open.
      get calls() {
        calls ??= new CallMetrics(ports.metrics, clock, activity, port);
        return calls;
      },
      writeThreads: ports.writeThreads,
      protocols: this.#protocols,
      openPort: this.#portOf(endpoint),
      serveFallbackProtocol: (fallbackProtocol) => sockets?.serveFallbackProtocol(fallbackProtocol),
      writeProblem: () => this.#parts.readiness.writeProblem(),
      serving: () => {
        const { cluster, sessions } = this.#parts.readiness.requireForSession();
        this.#known ??= new KnownEndpoints(cluster, clock);
        const known = this.#known;
        return {
          cluster,
          sessions,
          addressOf: (node) => known.of(endpoint, node),
          otherAddresses: () => known.others(endpoint),
        };
      },
    };
  }

  /** Returns the function that opens a listener's port, and records it if that fails. */
  #portOf(endpoint: EndpointName): EndpointHost["openPort"] {
    const { config, sockets } = this.#options;
    if (sockets === undefined) return async () => undefined;
    const open = sockets.portOf(endpoint);
    return async (server, protocol) => {
      const opened = await open(server, protocol);
      server.on("connection", () => this.#parts.readiness.serving?.sessions.writeGate.noteConnection());
      const { port } = endpointSettings(config, endpoint).address;
      if (opened === undefined && port !== 0) this.#unopened.set(endpoint, port);
      return opened;
    };
  }
}
