import { connect, createServer, type Socket } from "node:net";

const TURN_MS = 20;

/** A link to a port of this machine, with a limited rate in each direction. */
export class SlowLink {
  readonly #bytesPerSecond: number;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer();
  port = 0;
  /** `stopped`: data waits, as if the process was busy. `cut`: data is lost, and nobody is told. */
  state: "up" | "stopped" | "cut" = "up";
  /** How many connections the far side has ended. */
  ended = 0;

  private constructor(bytesPerSecond: number) {
    this.#bytesPerSecond = bytesPerSecond;
  }

  static async open(targetPort: number, bytesPerSecond: number): Promise<SlowLink> {
    const link = new SlowLink(bytesPerSecond);
    const server = link.#server.on("connection", (near) => {
      const far = connect(targetPort, "127.0.0.1");
      far.on("close", () => link.ended++);
      link.#carry(near, far);
      link.#carry(far, near);
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const bound = server.address();
    if (typeof bound === "object" && bound !== null) link.port = bound.port;
    return link;
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }

  #carry(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on("error", () => undefined); // `close` follows
    from.on("readable", () => undefined);
    let lastMs = performance.now();
    const timer = setInterval(() => {
      const nowMs = performance.now();
      const roomBytes = Math.ceil((this.#bytesPerSecond * Math.min(nowMs - lastMs, 10 * TURN_MS)) / 1000);
      lastMs = nowMs;
      if (this.state === "cut") from.read();
      if (this.state !== "up" || to.writableNeedDrain || from.readableLength === 0) return;
      to.write(from.read(Math.min(roomBytes, from.readableLength)));
    }, TURN_MS);
    from.on("close", () => {
      clearInterval(timer);
      if (this.state === "up") to.destroy();
    });
  }
}
