import { once } from "node:events";
import { connect, type Socket } from "node:net";

/** Below the node's Receive Maximum. */
const IN_FLIGHT = 4000;
export const ACKNOWLEDGMENT_BYTES = 4;

/** MQTT 3.1.1 with a clean session and no keep-alive. The ID is ASCII, and shorter than 100 bytes. */
export function connectPacketOf(clientId: string): Buffer {
  const rest = `\x00\x04MQTT\x04\x02\x00\x00\x00${String.fromCharCode(clientId.length)}${clientId}`;
  return Buffer.from(String.fromCharCode(0x10, rest.length) + rest, "latin1");
}

/** Both are in latin1, and together shorter than 16,000 bytes. */
export interface Message {
  readonly topic: string;
  readonly payload: string;
}

/** A PUBLISH with QoS 1, in latin1. */
export function packetOf({ topic, payload }: Message, index: number): string {
  const length = 4 + topic.length + payload.length;
  const lengthBytes = length < 128 ? [length] : [128 | (length & 127), length >> 7];
  const id = String.fromCharCode((index + 1) >> 8, (index + 1) & 255);
  return String.fromCharCode(0x32, ...lengthBytes, topic.length >> 8, topic.length & 255) + topic + id + payload;
}

/** Publishes with QoS 1 to a local node. It writes many messages at once, as a broker's bridge does. */
export class Publisher {
  readonly #socket: Socket;
  readonly #received: AsyncIterator<Buffer>;

  private constructor(socket: Socket) {
    this.#socket = socket;
    this.#received = socket[Symbol.asyncIterator]();
  }

  static async connect(port: number): Promise<Publisher> {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    await once(socket, "connect");
    const publisher = new Publisher(socket);
    await publisher.#exchange(connectPacketOf("b"), 1);
    return publisher;
  }

  /** MQTT 3.1.1 also acknowledges a rejected message, so the caller must count the stored points. */
  async publish(messages: readonly Message[]): Promise<void> {
    for (let first = 0; first < messages.length; first += IN_FLIGHT) {
      const packets = messages.slice(first, first + IN_FLIGHT).map(packetOf);
      await this.#exchange(Buffer.from(packets.join(""), "latin1"), packets.length);
    }
  }

  async #exchange(bytes: Buffer, packets: number): Promise<void> {
    this.#socket.write(bytes);
    for (let missingBytes = packets * ACKNOWLEDGMENT_BYTES; missingBytes > 0; ) {
      const next = await this.#received.next();
      if (next.done) throw new Error("the node closed the MQTT connection");
      missingBytes -= next.value.length;
    }
  }

  close(): void {
    this.#socket.destroy();
  }
}
