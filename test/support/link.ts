import { once } from "node:events";
import { createServer, type Server, Socket } from "node:net";
import { type Direction, Flow } from "../robustness/support/flow.ts";

export interface LinkOptions {
  /** The bandwidth in each direction. Default: unlimited. */
  readonly bytesPerSecond?: number;
  readonly delayMs?: number;
  /** The fraction of packets that are lost. */
  readonly loss?: number;
  /** The source address of the outgoing connections. Default: any. */
  readonly localAddress?: string;
}

/** A TCP proxy that imitates a slow, lossy or broken network link. It uses its target ports round-robin. */
export class Link {
  readonly #targets: readonly number[];
  readonly #localAddress: string | undefined;
  readonly #server: Server;
  readonly #up: Direction;
  readonly #down: Direction;
  readonly #sockets = new Set<Socket>();
  #isDown = false;
  #connections = 0;
  /** The number of bytes that clients have sent into the link. */
  sentBytes = 0;

  private constructor(targets: readonly number[], options: LinkOptions) {
    const { bytesPerSecond = 0, delayMs = 0, loss = 0, localAddress } = options;
    this.#targets = targets;
    this.#localAddress = localAddress;
    const direction = () => ({ isCut: false, delayMs, loss, bytesPerSecond, flows: new Set<Flow>() });
    this.#up = direction();
    this.#down = direction();
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => this.#pass(near));
  }

  static async to(ports: number | readonly number[], options: LinkOptions = {}): Promise<Link> {
    const link = new Link([ports].flat(), options);
    link.#server.listen(0, "127.0.0.1");
    await once(link.#server, "listening");
    return link;
  }

  /** The port that clients connect to. */
  get port(): number {
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("the link has no port");
    return address.port;
  }

  #pass(near: Socket): void {
    if (this.#isDown) {
      near.resetAndDestroy();
      return;
    }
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
    near.on("data", (bytes) => {
      this.sentBytes += bytes.length;
    });
    const port = this.#targets[this.#connections++ % this.#targets.length] ?? 0;
    far.connect({ port, host: "127.0.0.1", ...(this.#localAddress && { localAddress: this.#localAddress }) });
    new Flow(near, far, this.#up);
    new Flow(far, near, this.#down);
  }

  /** Resets all connections, and rejects new ones until `mend` is called. */
  break(): void {
    this.#isDown = true;
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  /** Stops forwarding for good, without resetting any connection. */
  silence(): void {
    this.#up.isCut = true;
    this.#down.isCut = true;
  }

  mend(): void {
    this.#isDown = false;
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((done) => this.#server.close(done));
  }
}
