import { type Connection, META_GROUP, type Net } from "@ringtide/common";
import { decodeCommand } from "@ringtide/engine";
import { BeatBatch, decodeMessage, ForwardRequest, ReadsRequest } from "@ringtide/proto";
import type { SimCluster } from "../sim/sim-cluster.ts";
import type { SimNode } from "../sim/sim-node.ts";

const HOUR_MS = 3_600_000;
/** The scheduler's labels for everything that arrives on a connection. */
const MESSAGE_EVENTS: ReadonlySet<string> = new Set(["message", "call", "answer", "end", "credit", "ping", "pong"]);

/** What the nodes of a cluster have done during some time. */
export class Counts {
  /** All messages that each process has received, including those of the keepalive. */
  readonly received = new Map<string, number>();
  connections = 0;
  heartbeats = 0;
  /** Batches of appends and of their responses. */
  raftMessages = 0;
  syncs = 0;
  /** Forwarded writes that are not on the fast path. */
  slowWrites = 0;
  readRequests = 0;
  remoteFragments = 0;
  /** The meta group's heartbeats and their responses. */
  metaMessages = 0;

  addSent(method: string, bytes: Uint8Array): void {
    if (method === "Raft") this.raftMessages++;
    else if (method === "Read") this.#addReads(1);
    else if (method === "Reads") this.#addReads(decodeMessage(ReadsRequest, bytes, method).reads.length);
    else if (method === "Beats") {
      this.heartbeats++;
      if (decodeMessage(BeatBatch, bytes, method).messages[0]?.group === META_GROUP) this.metaMessages++;
    } else if (method === "Forward") {
      const { group, payload } = decodeMessage(ForwardRequest, bytes, method);
      if (group !== META_GROUP && decodeCommand(payload).command.kind !== "insertBatches") this.slowWrites++;
    }
  }

  #addReads(fragments: number): void {
    if (fragments > 0) this.readRequests++;
    this.remoteFragments += fragments;
  }
}

/** Counts the messages and syncs of a simulated cluster. Create it before the nodes start. */
export class Traffic {
  #counts: Counts | undefined;

  constructor(cluster: SimCluster) {
    for (const node of cluster.nodes) this.watch(node);
    cluster.world.scheduler.onStep.push(({ owner, label }) => {
      const counts = this.#counts;
      // The network owns the messages to a machine without power.
      if (counts === undefined || owner === cluster.world.network.owner) return;
      if (label === "accept") counts.connections++;
      if (label === "datasync") counts.syncs++;
      if (MESSAGE_EVENTS.has(label)) counts.received.set(owner.name, (counts.received.get(owner.name) ?? 0) + 1);
    });
  }

  watch(node: SimNode): void {
    // With the simulator's short interval, most syncs would be those of the peers' generations.
    node.generationIntervalMs = HOUR_MS;
    node.portWrappers.push((ports) => {
      const net: Net = {
        listen: (address, options) => ports.net.listen(address, options),
        resolves: (host) => ports.net.resolves(host),
        connect: (address, options) => this.#counted(ports.net.connect(address, options)),
      };
      return { ...ports, net };
    });
  }

  #counted(connection: Connection): Connection {
    return {
      unary: (method, request, options) => connection.unary(method, request, options),
      serverStream: (method, request, options) => {
        this.#counts?.addSent(method, request);
        return connection.serverStream(method, request, options);
      },
      duplex: (method) => {
        const stream = connection.duplex(method);
        const write = stream.write.bind(stream);
        stream.write = (message) => {
          this.#counts?.addSent(method, message);
          return write(message);
        };
        return stream;
      },
      close: () => connection.close(),
    };
  }

  async during(work: () => Promise<unknown>): Promise<Counts> {
    const counts = new Counts();
    this.#counts = counts;
    await work();
    this.#counts = undefined;
    return counts;
  }
}
