import type { DoorAddresses, DoorsStatus } from "@ringtide/cluster";
import { type DoorName, doorSettings } from "@ringtide/common";
import type { Door, DoorHost, OpenDoor, ShedReason, WriteProtocol } from "@ringtide/session";
import { Activity } from "../monitoring/activity.ts";
import type { NodeOptions } from "../node-options.ts";
import { CallMetrics } from "./call-metrics.ts";
import { KnownDoors } from "./known-doors.ts";
import { type DoorParts, doorsOf } from "./list.ts";
import { isClientPort, ProtocolCounters } from "./protocol-counters.ts";

/** Opens and closes a node's listeners, except the internal ports, which belong to the cluster package. */
export class Doors {
  readonly activity: Activity;
  readonly #options: NodeOptions;
  readonly #parts: DoorParts;
  readonly #doors: readonly (readonly [DoorName, Door])[];
  readonly #open = new Map<DoorName, OpenDoor>();
  /** The configured port numbers that could not be opened. */
  readonly #unopened = new Map<DoorName, number>();
  readonly #protocols: ProtocolCounters;
  #known: KnownDoors | undefined;

  constructor(options: NodeOptions, parts: DoorParts) {
    this.#options = options;
    this.#parts = parts;
    this.activity = new Activity(options.ports.clock);
    this.#protocols = new ProtocolCounters(options.ports.metrics, options.ports.clock);
    this.#doors = Object.entries(doorsOf(parts)) as [DoorName, Door][];
  }

  /** The advertised addresses of the open listeners. */
  get addresses(): DoorAddresses {
    const host = this.#options.config.clusterRpcIp;
    return Object.fromEntries(
      Array.from(this.#open).flatMap(([name, { port }]) => (port === undefined ? [] : [[name, { host, port }]])),
    );
  }

  /** The listeners' part of the node's status. */
  get status(): DoorsStatus {
    const { certificates, openFiles } = this.#options;
    const { clientPorts = [], protocols = [] } = Object.groupBy(this.#protocols.status, ({ protocol }) =>
      isClientPort(protocol) ? "clientPorts" : "protocols",
    );
    const { shedWrites } = this.#protocols;
    return {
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
    for (const [name, door] of this.#doors)
      if (door.isEarly === (which === "early") && !this.#open.has(name))
        this.#open.set(name, await door.open(this.#hostOf(name)));
  }

  /** Gives running calls `graceMs` to finish. */
  async close(which: "early" | "clients", graceMs: number): Promise<void> {
    const closing = this.#doors.filter(([, door]) => door.isEarly === (which === "early"));
    await Promise.all([
      ...closing.map(async ([name]) => this.#open.get(name)?.close(graceMs)),
      ...Array.from(this.#open.values(), async (open) => open.drain?.(graceMs)),
    ]);
  }

  #hostOf(door: DoorName): DoorHost {
    const { config, ports, sockets } = this.#options;
    const { clock, random, logger } = ports;
    const { activity } = this;
    const port = isClientPort(door) ? this.#protocols.ofPort(door) : undefined;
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
      openPort: this.#portOf(door),
      serveGuests: (guests) => sockets?.serveGuests(guests),
      writeProblem: () => this.#parts.readiness.writeProblem(),
      serving: () => {
        const { cluster, sessions } = this.#parts.readiness.requireForSession();
        this.#known ??= new KnownDoors(cluster, clock);
        const known = this.#known;
        return {
          cluster,
          sessions,
          addressOf: (node) => known.of(door, node),
          otherAddresses: () => known.others(door),
        };
      },
    };
  }

  /** Returns the function that opens a listener's port, and records it if that fails. */
  #portOf(door: DoorName): DoorHost["openPort"] {
    const { config, sockets } = this.#options;
    if (sockets === undefined) return async () => undefined;
    const open = sockets.portOf(door);
    return async (server, protocol) => {
      const opened = await open(server, protocol);
      server.on("connection", () => this.#parts.readiness.serving?.sessions.writeGate.noteConnection());
      const { port } = doorSettings(config, door).address;
      if (opened === undefined && port !== 0) this.#unopened.set(door, port);
      return opened;
    };
  }
}
