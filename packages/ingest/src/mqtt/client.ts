import { concatBytes, crc32c, MAX_PATH_LENGTH, murmur3 } from "@ringtide/common";
import type { IConnectPacket, IDisconnectPacket, IPublishPacket, Packet } from "mqtt-packet";
import type { ClientSession } from "./client-sessions.ts";
import type { Receipt, Sender } from "./message.ts";
import { encode, REASON, rejectionReason, type Version, Violation } from "./packets.ts";
import type { WriteQueue } from "./write-queue.ts";

export const MAX_PACKET_BYTES = 1024 * 1024;
/** The unacknowledged messages of one connection. At this limit, the node stops reading from it. */
const RECEIVE_MAXIMUM = 4096;
const TOPIC_ALIASES = 10;
const MAX_REASON_LENGTH = 500;

const PUBACK = 0x40;
const PUBREC = 0x50;
const PUBCOMP = 0x70;

/** What CONNACK tells a client of MQTT 5. Retain is available, because clients disconnect or fail without it. */
export const CAPABILITIES = {
  receiveMaximum: RECEIVE_MAXIMUM,
  maximumQoS: 1,
  maximumPacketSize: MAX_PACKET_BYTES,
  topicAliasMaximum: TOPIC_ALIASES,
} as const;

export function reasonText(message: string): string {
  return message.slice(0, MAX_REASON_LENGTH).replaceAll("\0", "").toWellFormed();
}

interface ClientParts {
  readonly sender: Sender;
  readonly queue: WriteQueue;
  readonly session: ClientSession;
}

/** The protocol state of a client that has logged in: it takes packets, and collects the responses. */
export class Client {
  readonly queue: WriteQueue;
  readonly session: ClientSession;
  /** How long the session outlives the connection. */
  sessionMs: number;
  readonly #sender: Sender;
  readonly #version: Version;
  readonly #maxPacketBytes: number;
  readonly #wantsReasons: boolean;
  readonly #aliases: string[] = [];
  /** The messages that are not yet acknowledged, in the order of arrival. */
  readonly #receipts: Receipt[] = [];
  #output: Uint8Array[] = [];
  /** The bytes of acknowledgements that follow `#output`. mqtt-packet would allocate several objects for each. */
  #acks: number[] = [];

  constructor({ protocolVersion = 4, clean, properties }: IConnectPacket, { sender, queue, session }: ClientParts) {
    this.queue = queue;
    this.session = session;
    this.#sender = sender;
    this.#version = protocolVersion;
    this.#maxPacketBytes = properties?.maximumPacketSize ?? Number.POSITIVE_INFINITY;
    this.#wantsReasons = properties?.requestProblemInformation !== false;
    if (protocolVersion === 5) this.sessionMs = 1000 * (properties?.sessionExpiryInterval ?? 0);
    else this.sessionMs = clean ? 0 : Number.POSITIVE_INFINITY;
  }

  get isAtLimit(): boolean {
    return this.#receipts.length >= RECEIVE_MAXIMUM;
  }

  /** When the oldest unacknowledged message arrived. */
  get oldestMs(): number | undefined {
    return this.#receipts[0]?.arrivedMs;
  }

  /** Handles a packet. Returns false after DISCONNECT. Throws a `Violation` if the connection must close. */
  handle(packet: Packet, nowMs: number): boolean {
    const { messageId = 0 } = packet;
    switch (packet.cmd) {
      case "publish":
        this.#publish(packet, nowMs);
        break;
      case "pubrel":
        this.session.release(messageId);
        if (this.#version === 5) this.#send({ cmd: "pubcomp", messageId, reasonCode: REASON.packetIdUnknown });
        else this.#ack(PUBCOMP, messageId);
        break;
      case "pingreq":
        this.#send({ cmd: "pingresp" });
        break;
      case "subscribe":
        this.#refuseSubscriptions(messageId, packet.subscriptions.length);
        break;
      case "unsubscribe":
        // A bridge unsubscribes from the topics that it sends.
        this.#send({ cmd: "unsuback", messageId, granted: forEach(packet.unsubscriptions.length, "noSubscription") });
        break;
      case "disconnect":
        this.#disconnect(packet);
        return false;
      default:
        throw new Violation("protocolError", `an MQTT ${packet.cmd} packet was not expected`);
    }
    return true;
  }

  #publish(packet: IPublishPacket, arrivedMs: number): void {
    const { qos, messageId: id = 0, retain: isRetained } = packet;
    if (qos === 2 && this.#version === 5)
      throw new Violation("qosUnsupported", "QoS 2 is not supported in MQTT 5: publish with QoS 1", "UNSUPPORTED");
    const topic = this.#topicOf(packet);
    const payload = packet.payload as Uint8Array;
    const isDuplicate = qos === 2 && !this.session.receive(id, crc32c(payload, murmur3(topic, 0)));
    const receipt: Receipt = {
      sender: this.#sender,
      topic,
      qos,
      id,
      arrivedMs,
      isDone: isDuplicate,
      refusal: undefined,
    };
    if (qos > 0) this.#receipts.push(receipt);
    if (!isDuplicate) this.queue.add({ topic, payload, isRetained }, receipt);
  }

  #topicOf({ topic, properties }: IPublishPacket): string {
    const alias = properties?.topicAlias;
    if (alias !== undefined && (alias === 0 || alias > TOPIC_ALIASES))
      throw new Violation("topicAliasInvalid", `the topic alias ${alias} is not between 1 and ${TOPIC_ALIASES}`);
    if (topic !== "") {
      // The start of a topic that is too long suffices to reject its messages.
      if (alias !== undefined) this.#aliases[alias] = structuredClone(topic.slice(0, MAX_PATH_LENGTH + 1));
      return topic;
    }
    const known = this.#aliases[alias ?? 0];
    if (known !== undefined) return known;
    throw new Violation("protocolError", "an MQTT message has neither a topic nor a known topic alias");
  }

  #refuseSubscriptions(messageId: number, count: number): void {
    const problem = "Ringtide only receives messages: subscribe at a broker, and let it forward with a bridge";
    // MQTT 3.1 has no way to refuse a subscription.
    if (this.#version === 3) throw new Violation("notSupported", problem, "UNSUPPORTED");
    const granted = forEach(count, this.#version === 5 ? "notSupported" : "unspecified");
    this.#send({ cmd: "suback", messageId, granted, ...this.#explained(problem) });
  }

  #disconnect({ properties }: IDisconnectPacket): void {
    const seconds = properties?.sessionExpiryInterval;
    if (seconds === undefined) return;
    if (seconds > 0 && this.sessionMs === 0)
      throw new Violation("protocolError", "DISCONNECT extends a session that CONNECT did not ask to keep");
    this.sessionMs = 1000 * seconds;
  }

  /** Acknowledges the messages that are done, up to the first one that is not. */
  acknowledge(): void {
    let count = 0;
    for (const { isDone, qos, id, refusal } of this.#receipts) {
      if (!isDone) break;
      count++;
      // Before MQTT 5, the only alternative is to close the connection, and the client would send the message again.
      if (refusal === undefined || this.#version < 5) this.#ack(qos === 2 ? PUBREC : PUBACK, id);
      else {
        const reasonCode = REASON[rejectionReason(refusal.code)];
        this.#send({ cmd: "puback", messageId: id, reasonCode, ...this.#explained(refusal.message) });
      }
    }
    if (count > 0) this.#receipts.splice(0, count);
  }

  /** Forgets the unacknowledged messages, so that they do not count as duplicates when they are sent again. */
  abandon(): void {
    for (const { qos, id } of this.#receipts.splice(0)) if (qos === 2) this.session.release(id);
  }

  /** Returns the responses since the last call, if there are any. */
  takeOutput(): Uint8Array | undefined {
    this.#endAcks();
    if (this.#output.length <= 1) return this.#output.pop();
    const bytes = concatBytes(this.#output);
    this.#output = [];
    return bytes;
  }

  #explained(problem: string): { readonly properties?: { readonly reasonString: string } } {
    return this.#wantsReasons ? { properties: { reasonString: reasonText(problem) } } : {};
  }

  #send(packet: Packet): void {
    this.#endAcks();
    this.#output.push(encode(packet, this.#version, this.#maxPacketBytes));
  }

  #ack(firstByte: number, id: number): void {
    this.#acks.push(firstByte, 2, id >> 8, id & 0xff);
  }

  #endAcks(): void {
    if (this.#acks.length === 0) return;
    this.#output.push(new Uint8Array(this.#acks));
    this.#acks = [];
  }
}

/** The same reason code for each topic filter of a packet. */
function forEach(count: number, reason: keyof typeof REASON): number[] {
  if (count === 0) throw new Violation("protocolError", "an MQTT packet has no topic filter");
  return new Array<number>(count).fill(REASON[reason]);
}
