import { connect, type Socket } from "node:net";
import { METHODS } from "@ringtide/iotdb";
import { decodeAnswer, encodeCall, Frames, type Method } from "@ringtide/thrift";

type Methods = typeof METHODS;
type ArgumentsOf<M> = M extends Method<infer Arguments, infer _> ? Arguments : never;
type ResultOf<M> = M extends Method<infer _, infer Result> ? Result : never;

/** A minimal client for the IoTDB protocol. Like IoTDB's own clients, it makes one call at a time. */
export class IotdbClient {
  readonly socket: Socket;
  readonly #frames = new Frames(1 << 29);
  #waiting: { resolve: (message: Uint8Array) => void; reject: (error: Error) => void } | undefined;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on("data", (piece) => {
      this.#frames.add(piece);
      const message = this.#frames.next();
      if (message !== undefined) this.#waiting?.resolve(message);
    });
    socket.on("error", (error) => this.#waiting?.reject(error));
    socket.on("close", () => this.#waiting?.reject(new Error("the connection was closed")));
  }

  static async connect(
    address: string,
    version?: string,
    who = { user: "root", password: "root" },
  ): Promise<IotdbClient> {
    const client = await IotdbClient.open(address);
    const configuration = version === undefined ? undefined : new Map([["version", version]]);
    const request = { protocol: 2, zone: "UTC", ...who, configuration };
    const { status } = await client.call("openSession", { request });
    if (status.code !== 200) throw new Error(status.message);
    return client;
  }

  /** Opens a connection without a session. */
  static async open(address: string): Promise<IotdbClient> {
    const [host = "", port = ""] = address.split(":");
    const socket = connect({ host, port: Number(port), noDelay: true });
    await new Promise<void>((resolve, reject) => socket.once("connect", resolve).once("error", reject));
    return new IotdbClient(socket);
  }

  async call<Name extends keyof Methods>(
    name: Name,
    args: ArgumentsOf<Methods[Name]>,
  ): Promise<ResultOf<Methods[Name]>> {
    const method = METHODS[name] as Method<ArgumentsOf<Methods[Name]>, ResultOf<Methods[Name]>>;
    const message = await this.send(encodeCall(name, method, args));
    return decodeAnswer(message, method as Method<never, ResultOf<Methods[Name]>>);
  }

  /** Sends raw bytes, and returns the next message from the node. */
  send(bytes: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.socket.write(bytes);
    });
  }

  execute(sql: string, fetchSize = 1000) {
    return this.call("executeStatement", { request: { sql, statement: 1n, fetchSize } });
  }

  close(): void {
    this.socket.destroy();
  }
}
