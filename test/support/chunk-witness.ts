import { once } from "node:events";
import { createServer, type Server, Socket } from "node:net";
import { crc32c, hasCode } from "@ringtide/common";
import { zstdCompression } from "@ringtide/common/node";
import { decodeItems } from "@ringtide/engine";
import { decodeMessage, type MessageType, SyncAnswer, type SyncChunk, SyncPart } from "@ringtide/proto";

/** The length of the preface that an HTTP/2 client sends first. */
const PREFACE_BYTES = 24;
const FRAME_HEAD_BYTES = 9;
const DATA = 0;
const PADDED = 8;
/** Each gRPC message starts with a flag and its length. */
const MESSAGE_HEAD_BYTES = 5;

/** Finds the gRPC messages in one direction of an HTTP/2 connection. */
class Messages {
  #rest = Buffer.alloc(0);
  #skipBytes: number;
  readonly #streams = new Map<number, Buffer>();
  readonly #onMessage: (stream: number, message: Uint8Array) => void;

  constructor(prefaceBytes: number, onMessage: (stream: number, message: Uint8Array) => void) {
    this.#skipBytes = prefaceBytes;
    this.#onMessage = onMessage;
  }

  take(bytes: Buffer): void {
    this.#rest = Buffer.concat([this.#rest, bytes]);
    if (this.#rest.length < this.#skipBytes) return;
    this.#rest = this.#rest.subarray(this.#skipBytes);
    this.#skipBytes = 0;
    while (this.#rest.length >= FRAME_HEAD_BYTES) {
      const end = FRAME_HEAD_BYTES + this.#rest.readUIntBE(0, 3);
      if (this.#rest.length < end) return;
      const frame = this.#rest.subarray(0, end);
      this.#rest = this.#rest.subarray(end);
      if (frame[3] === DATA) this.#data(frame);
    }
  }

  #data(frame: Buffer): void {
    const isPadded = ((frame[4] ?? 0) & PADDED) !== 0;
    const padding = isPadded ? (frame[FRAME_HEAD_BYTES] ?? 0) : 0;
    const content = frame.subarray(FRAME_HEAD_BYTES + (isPadded ? 1 : 0), frame.length - padding);
    const stream = frame.readUInt32BE(5);
    let bytes = Buffer.concat([this.#streams.get(stream) ?? Buffer.alloc(0), content]);
    while (bytes.length >= MESSAGE_HEAD_BYTES) {
      const end = MESSAGE_HEAD_BYTES + bytes.readUInt32BE(1);
      if (bytes.length < end) break;
      this.#onMessage(stream, bytes.subarray(MESSAGE_HEAD_BYTES, end));
      bytes = bytes.subarray(end);
    }
    this.#streams.set(stream, bytes);
  }
}

/** Decodes a message. Returns undefined if it has another type, because it belongs to another call. */
function readAs<T>(type: MessageType<T>, message: Uint8Array): T | undefined {
  try {
    return decodeMessage(type, message, "message");
  } catch (error) {
    if (hasCode(error, "FRAME_MALFORMED")) return undefined;
    throw error;
  }
}

/** Returns the positions of a chunk's items, which do not depend on how the items are divided into chunks. */
async function placesOf(range: string, { items, decompressedBytes }: SyncChunk): Promise<readonly string[]> {
  const decompressed = decompressedBytes === 0 ? items : await zstdCompression.decompress(items, decompressedBytes);
  return decodeItems(decompressed).map(({ place: { major, minor } }) => `${range} ${major} ${minor}`);
}

/** A proxy in front of a sync client that detects when the client resends an item that the server has acknowledged. */
export class ChunkWitness {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** The acknowledged items, each identified by its group, its change range and its position in that range. */
  readonly acknowledged = new Set<string>();
  /** The items that were sent again after they had been acknowledged. */
  readonly repeated: string[] = [];
  /** The first error in decoding a chunk. */
  problem: unknown;

  private constructor(target: number) {
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => this.#pass(near, target));
  }

  static async before(port: number): Promise<ChunkWitness> {
    const witness = new ChunkWitness(port);
    witness.#server.listen(0, "127.0.0.1");
    await once(witness.#server, "listening");
    return witness;
  }

  get port(): number {
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("the witness has no port");
    return address.port;
  }

  #pass(near: Socket, target: number): void {
    const far = new Socket({ allowHalfOpen: true });
    /** The item positions of each chunk, keyed by its stream and sequence number. */
    const sent = new Map<string, Promise<readonly string[]>>();
    let range = "";
    const up = new Messages(PREFACE_BYTES, (stream, message) => {
      const { sequence, range: begun, chunk } = readAs(SyncPart, message) ?? {};
      if (begun) range = `${begun.group} ${begun.end?.name} ${begun.cut}`;
      if (!chunk || crc32c(chunk.items) !== chunk.checksum) return;
      const places = placesOf(range, chunk);
      sent.set(`${stream} ${sequence}`, places);
      this.#read(places, (place) => {
        if (this.acknowledged.has(place)) this.repeated.push(place);
      });
    });
    const down = new Messages(0, (stream, message) => {
      const { sequence, error } = readAs(SyncAnswer, message) ?? {};
      const places = sent.get(`${stream} ${sequence}`);
      if (!error && places !== undefined) this.#read(places, (place) => this.acknowledged.add(place));
    });
    near.on("data", (bytes) => up.take(bytes));
    far.on("data", (bytes) => down.take(bytes));
    for (const [socket, other] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(socket);
      socket.on("error", () => undefined); // "close" follows
      // `destroySoon` still delivers the bytes that are already buffered.
      socket.on("close", () => {
        this.#sockets.delete(socket);
        other.destroySoon();
      });
      socket.pipe(other);
    }
    far.connect({ port: target, host: "127.0.0.1" });
  }

  #read(places: Promise<readonly string[]>, take: (place: string) => unknown): void {
    places.then(
      (all) => all.forEach(take),
      (error: unknown) => {
        this.problem ??= error;
      },
    );
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((done) => this.#server.close(done));
  }
}
