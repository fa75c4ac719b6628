import { type Caller, crc32c, type Listener, type Net, RingtideError, type ServedStream } from "@ringtide/common";
import { zstdCompression } from "@ringtide/common/node";
import { decodeItems } from "@ringtide/engine";
import {
  decodeMessage,
  encodeMessage,
  type Init,
  SYNC_PROTOCOL,
  SYNC_SERVICE,
  SyncAnswer,
  type SyncChunk,
  SyncGreeting,
  SyncPart,
  type SyncRange,
  SyncWelcome,
} from "@ringtide/proto";
import { Group } from "./group.ts";

const HOST = "127.0.0.1";
const MAX_MESSAGE_BYTES = 8 << 20;

/** A fault to inject for a part. */
export type Fault = "breaks before" | "breaks after" | { readonly refuses: RingtideError };

/** A target cluster with one group. */
export class TargetServer {
  readonly group: Group;
  readonly #listener: Listener;
  clusterUuid = "centre-uuid";
  maxChunkBytes = 4 << 20;
  readonly greetings: SyncGreeting[] = [];
  readonly callers: Caller[] = [];
  readonly chunks: SyncChunk[] = [];
  /** Called for each part. */
  fault: (part: SyncPart) => Fault | undefined = () => undefined;
  greet: (greeting: SyncGreeting) => void = () => undefined;

  private constructor(group: Group, listener: Listener) {
    this.group = group;
    this.#listener = listener;
  }

  static async start(net: Net): Promise<TargetServer> {
    const group = await Group.start();
    const listener = await net.listen(
      { host: HOST, port: 0 },
      {
        service: SYNC_SERVICE,
        maxConnections: 100,
        maxMessageBytes: MAX_MESSAGE_BYTES,
        handlers: {
          unary: { Greet: async (bytes, caller) => encodeMessage(SyncWelcome, server.#welcome(bytes, caller)) },
          duplex: { Send: (stream) => server.#serve(stream) },
        },
      },
    );
    const server = new TargetServer(group, listener);
    return server;
  }

  /** The protocol of the next welcome. */
  protocol: number = SYNC_PROTOCOL.max;

  get address() {
    return this.#listener.address;
  }

  #welcome(bytes: Uint8Array, caller: Caller): Init<SyncWelcome> {
    const greeting = decodeMessage(SyncGreeting, bytes, "greeting");
    this.greetings.push(greeting);
    this.callers.push(caller);
    this.greet(greeting);
    return {
      protocol: this.protocol,
      clusterUuid: this.clusterUuid,
      clusterName: "centre",
      maxChunkBytes: this.maxChunkBytes,
      windowBytes: this.maxChunkBytes,
    };
  }

  #serve(stream: ServedStream): void {
    let range: SyncRange | undefined;
    let last: Promise<unknown> = Promise.resolve();
    let isOver = false;
    const take = async (part: SyncPart) => {
      if (isOver) return;
      const fault = this.fault(part);
      isOver = fault !== undefined;
      if (fault === "breaks before") return stream.close(new RingtideError("NET_CLOSED", "a fault"));
      const answer: Init<SyncAnswer> = { sequence: part.sequence };
      if (typeof fault === "object") {
        const { code, message } = fault.refuses;
        stream.write(encodeMessage(SyncAnswer, { ...answer, error: { code, message, detailsJson: "{}" } }));
        return;
      }
      if (part.range !== null) range = part.range;
      const affected = part.chunk !== null && range !== undefined ? await this.#take(range, part.chunk) : 0;
      if (fault === "breaks after") return stream.close(new RingtideError("NET_CLOSED", "a fault"));
      stream.write(encodeMessage(SyncAnswer, { ...answer, affected }));
    };
    stream.onMessage((bytes) => {
      const part = decodeMessage(SyncPart, bytes.slice(), "part");
      last = last.then(() => take(part)).catch((error: Error) => stream.close(error));
    });
    stream.onClose(() => undefined);
  }

  /** Returns how many rows were new. */
  async #take({ feed, group, end, cut, splits }: SyncRange, chunk: SyncChunk): Promise<number> {
    if (end === null) throw new Error("a range has an end");
    if (crc32c(chunk.items) !== chunk.checksum) throw new Error("the checksum of a chunk is wrong");
    this.chunks.push(chunk);
    const { items, decompressedBytes } = chunk;
    const encoded = decompressedBytes === 0 ? items : await zstdCompression.decompress(items, decompressedBytes);
    const feedPosition = { index: end.index, name: end.name };
    const origin = { feed, group };
    const decoded = decodeItems(encoded);
    const outcome = this.group.apply({ kind: "import", origin, feedPosition, cut, splits, items: decoded });
    if (!outcome.ok) throw new Error(`the centre refuses an import: ${outcome.message}`);
    return outcome.affected;
  }

  async stop(): Promise<void> {
    await this.#listener.close(0);
    await this.group.stop();
  }
}
