import { once } from "node:events";
import { createServer, type Server, Socket } from "node:net";
import type { NodePorts } from "@ringtide/cli";
import { type Direction, Flow } from "./flow.ts";
import { directNetwork, type Network } from "./network.ts";

/**
 * A network in which nodes reach each other through relays in this process. The relays can block or delay each
 * direction, and reset connections.
 *
 * It needs the server with failpoints, which can dial a relay instead of its peer. The nodes run on the network
 * `below`: the loopback interface, which needs no privileges, or namespaces.
 */
export class Proxies implements Network {
  readonly #below: Network;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #dial = new Map<number, Record<string, string>>();
  readonly #directions = new Map<string, Direction>();
  #nodes = 0;

  constructor(below: Network = directNetwork) {
    this.#below = below;
  }

  get here(): string {
    return this.#below.here;
  }

  hostOf(node: number): string {
    return this.#below.hostOf(node);
  }

  commandOf(node: number): readonly string[] {
    return this.#below.commandOf(node);
  }

  dialOf(node: number): Readonly<Record<string, string>> {
    return this.#dial.get(node) ?? {};
  }

  async open(ports: readonly NodePorts[]): Promise<void> {
    await this.#below.open(ports);
    this.#nodes = ports.length;
    for (let from = 1; from <= ports.length; from++) {
      const dial: Record<string, string> = {};
      for (const [i, { meta, data }] of ports.entries()) {
        if (i + 1 === from) continue;
        for (const port of [meta, meta + 1, data, data + 1])
          dial[`${this.hostOf(i + 1)}:${port}`] = await this.#relay(from, i + 1, port);
      }
      this.#dial.set(from, dial);
    }
  }

  async #relay(from: number, to: number, port: number): Promise<string> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => {
      const far = new Socket({ allowHalfOpen: true });
      far.setNoDelay(true);
      for (const socket of [near, far]) {
        this.#sockets.add(socket);
        socket.on("error", () => undefined); // "close" follows
        socket.on("close", () => {
          this.#sockets.delete(socket);
          (socket === near ? far : near).destroy();
        });
      }
      far.connect(port, this.hostOf(to));
      new Flow(near, far, this.direction(from, to));
      new Flow(far, near, this.direction(to, from));
    });
    this.#servers.push(server);
    server.listen(0, this.here);
    await once(server, "listening");
    const address = server.address();
    if (address === null || typeof address === "string") throw new Error("a relay without a port");
    return `${this.here}:${address.port}`;
  }

  direction(from: number, to: number): Direction {
    const key = `${from} ${to}`;
    let direction = this.#directions.get(key);
    if (direction === undefined) {
      direction = { isCut: false, delayMs: 0, loss: 0, flows: new Set() };
      this.#directions.set(key, direction);
    }
    return direction;
  }

  /** Holds back everything that `from` sends to `to` until `heal`. The other direction stays open. */
  cut(from: number, to: number): void {
    this.direction(from, to).isCut = true;
  }

  /** Partitions a node from all other nodes in both directions. */
  isolate(node: number): void {
    for (let other = 1; other <= this.#nodes; other++) {
      if (other === node) continue;
      this.cut(node, other);
      this.cut(other, node);
    }
  }

  /** Delays everything that `from` sends to `to`. Lost chunks arrive after a retransmission timeout. */
  slow(from: number, to: number, delayMs: number, loss: number): void {
    Object.assign(this.direction(from, to), { delayMs, loss });
  }

  /** Resets all connections between the two nodes. */
  reset(one: number, other: number): void {
    for (const direction of [this.direction(one, other), this.direction(other, one)])
      for (const flow of direction.flows) flow.reset();
  }

  heal(): void {
    for (const direction of this.#directions.values()) {
      Object.assign(direction, { isCut: false, delayMs: 0, loss: 0 });
      for (const flow of direction.flows) flow.pump();
    }
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await Promise.all(this.#servers.map((server) => new Promise((done) => server.close(done))));
    await this.#below.close();
  }
}
