import { bytesText, concatBytes, crc32c, MAX_PATH_LENGTH, murmur3 } from "@ringtide/common";
import type { IConnectPacket, IDisconnectPacket, ISubscribePacket, Packet } from "mqtt-packet";
import type { Reason } from "../rows/device-values.ts";
import type { BridgeDetector } from "./bridge.ts";
import type { ClientSession, Delivery } from "./client-sessions.ts";
import type { Receipt, Sender } from "./message.ts";
import { encode, REASON, reasonText, rejectionReason, type Version, Violation } from "./packets.ts";
import type { Publish } from "./publish.ts";
import type { WriteQueue } from "./write-queue.ts";

export const MAX_PACKET_BYTES = 1024 * 1024;
/** The unacknowledged messages of one connection. At this limit, the node stops reading from it. */
const RECEIVE_MAXIMUM = 4096;
const TOPIC_ALIASES = 10;
/**
 * Each PUBREC with an error permanently takes one message from the send quota of a mosquitto bridge, which stops when
 * the quota is used up. Not every bridge can be recognized, so no connection gets more than this many.
 */
const MAX_FAILED_PUBRECS = RECEIVE_MAXIMUM / 4;

const PUBACK = 0x40;
const PUBREC = 0x50;
const PUBCOMP = 0x70;

/**
 * What CONNACK tells a client of MQTT 5. Retain is available, because clients disconnect or fail without it. With a
 * Maximum Packet Size, a bridge would drop larger messages itself, and the node could not count them.
 */
export const CAPABILITIES = { receiveMaximum: RECEIVE_MAXIMUM, topicAliasMaximum: TOPIC_ALIASES } as const;

interface ClientParts {
  readonly sender: Sender;
  readonly queue: WriteQueue;
  readonly session: ClientSession;
  readonly bridge: BridgeDetector;
}

interface Unacknowledged extends Receipt {
  /** Undefined if the client will not send the message again. */
  readonly delivery: Delivery | undefined;
}

/** The protocol state of a client that has logged in: it takes packets, and collects the responses. */
export class Client {
  readonly queue: WriteQueue;
  readonly session: ClientSession;
  readonly bridge: BridgeDetector;
  /** True if the client may send its unacknowledged messages again on a later connection. */
  readonly mayResume: boolean;
  /** How long the session outlives the connection. */
  sessionMs: number;
  readonly #sender: Sender;
  readonly #version: Version;
  readonly #maxPacketBytes: number;
  readonly #wantsReasons: boolean;
  readonly #aliases: string[] = [];
  /** The messages that are not yet acknowledged, in the order of arrival. */
  readonly #receipts: Unacknowledged[] = [];
  #failedPubrecs = 0;
  #output: Uint8Array[] = [];
  /** The bytes of acknowledgements that follow `#output`. mqtt-packet would allocate several objects for each. */
  #acks: number[] = [];

  constructor(
    { protocolVersion = 4, clean, properties }: IConnectPacket,
    { sender, queue, session, bridge }: ClientParts,
  ) {
    this.bridge = bridge;
    this.queue = queue;
    this.session = session;
    this.#sender = sender;
    this.#version = protocolVersion;
    this.#maxPacketBytes = properties?.maximumPacketSize ?? Number.POSITIVE_INFINITY;
    this.#wantsReasons = properties?.requestProblemInformation !== false;
    if (protocolVersion === 5) this.sessionMs = 1000 * (properties?.sessionExpiryInterval ?? 0);
    else this.sessionMs = clean ? 0 : Number.POSITIVE_INFINITY;
    this.mayResume = !clean || this.sessionMs > 0;
  }

  get isAtLimit(): boolean {
    return this.#receipts.length >= RECEIVE_MAXIMUM;
  }

  /** When the oldest unacknowledged message arrived. */
  get oldestMs(): number | undefined {
    return this.#receipts[0]?.arrivedMs;
  }

  /** Handles any packet but PUBLISH. Returns false after DISCONNECT. Throws if the connection must close. */
  handle(packet: Packet, nowMs: number): boolean {
    const { messageId = 0 } = packet;
    switch (packet.cmd) {
      case "pubrel":
        if (this.session.release(messageId) !== undefined || this.#version < 5) this.#ack(PUBCOMP, messageId);
        else this.#send({ cmd: "pubcomp", messageId, reasonCode: REASON.packetIdUnknown });
        break;
      case "pingreq":
        this.#send({ cmd: "pingresp" });
        break;
      case "subscribe":
        this.#refuseSubscriptions(packet, nowMs);
        break;
      case "unsubscribe":
        // A bridge unsubscribes from the topics that it sends.
        this.bridge.noteGreeting(messageId, packet.unsubscriptions, nowMs);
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

  /** How long a message must wait, because the times of its topic have run ahead of the clock. */
  delayMs(publish: Publish): number {
    return this.queue.delayMs(this.#topicOf(publish));
  }

  /** Queues a message. Throws a `Violation` if the connection must close. */
  publish(publish: Publish, arrivedMs: number): void {
    const { qos, id, payload, isResent } = publish;
    const topic = this.#topicOf(publish);
    const mayComeAgain = qos === 2 || (qos === 1 && this.mayResume);
    const checksum = mayComeAgain || publish.isRetained ? crc32c(payload, murmur3(topic, 0)) : 0;
    const isReplay = this.bridge.noteMessage(publish, topic, checksum, arrivedMs);
    const rejection = this.#rejectionOf(publish, topic);
    this.#noteAlias(publish);
    const delivery = mayComeAgain ? this.session.take(id, checksum, isResent) : undefined;
    const isDone = delivery?.isAccepted === true;
    const receipt: Unacknowledged = {
      sender: this.#sender,
      // A duplicate bypasses the queue, which bounds the memory of topics.
      topic: isDone ? "" : topic,
      qos,
      id,
      arrivedMs,
      isDone,
      refusal: undefined,
      delivery,
    };
    if (qos > 0) this.#receipts.push(receipt);
    if (!isDone) {
      const message = { topic, payload, isRetained: isReplay, isResent, isBacklog: this.bridge.isSendingBacklog };
      if (rejection !== undefined) this.queue.reject(receipt, rejection);
      else this.queue.add(message, receipt, delivery?.times ?? []);
    }
    if (qos === 2 && delivery !== undefined) {
      delivery.reservedIn = this.session.epoch;
      this.session.remember(id, delivery);
    }
  }

  /** Returns an empty topic for an unknown alias. */
  #topicOf({ topic, alias }: Publish): string {
    return topic === "" && typeof alias === "number" ? (this.#aliases[alias] ?? "") : topic;
  }

  #noteAlias({ topic, alias, violation }: Publish): void {
    if (alias === undefined || topic === "") return;
    // If the packet has changed an alias, the old one would put later messages into the wrong series.
    if (alias === "unknown") this.#aliases.length = 0;
    else if (alias <= TOPIC_ALIASES) {
      // The start of a topic that is too long suffices to reject its messages.
      this.#aliases[alias] = violation === undefined ? structuredClone(topic.slice(0, MAX_PATH_LENGTH + 1)) : "";
    }
  }

  /**
   * Returns the reason to discard a message unread. The specifications close the connection for an invalid message, but
   * a client that sends it again on every connection would never get past it. So this throws only for other clients.
   */
  #rejectionOf(publish: Publish, topic: string): Reason | undefined {
    const { sizeBytes, violation, qos, isRetained, isResent } = publish;
    if (sizeBytes > MAX_PACKET_BYTES) {
      const message = `the message has ${sizeBytes} bytes, but the limit is ${bytesText(MAX_PACKET_BYTES)}: send smaller messages`;
      return { code: "TABLET_TOO_LARGE", message };
    }
    const invalid = violation ?? aliasViolation(publish, topic);
    if (invalid === undefined) return undefined;
    // A new connection resets the client's aliases, so closing this one is likely to help.
    const wouldRecur = violation === undefined ? isResent : qos > 0 || isRetained || this.bridge.isBridge;
    if (wouldRecur) return { code: "REQUEST_INVALID", message: invalid.message };
    throw new Violation(invalid.reason, `topic ${topic.slice(0, 100)}: ${invalid.message}`);
  }

  #refuseSubscriptions({ messageId = 0, subscriptions }: ISubscribePacket, nowMs: number): void {
    // A bridge subscribes with these options to the topics that it forwards in both directions.
    const forwarded = subscriptions.filter(({ nl, rap }) => nl === true && rap === true).map(({ topic }) => topic);
    this.bridge.noteGreeting(messageId, forwarded, nowMs);
    const problem = "Ringtide only receives messages: subscribe at a broker, and let it forward with a bridge";
    // MQTT 3.1 has no code for a refusal, and gets that of 3.1.1. A client that is disconnected could never publish.
    const granted = forEach(subscriptions.length, this.#version === 5 ? "notSupported" : "unspecified");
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
  acknowledge(isConnected: boolean): void {
    let count = 0;
    for (const receipt of this.#receipts) {
      if (!receipt.isDone) break;
      count++;
      if (isConnected) this.#acknowledgeOne(receipt);
      else this.#expectAgain(receipt);
    }
    if (count > 0) this.#receipts.splice(0, count);
  }

  #acknowledgeOne({ qos, id, refusal, delivery }: Unacknowledged): void {
    let reasonCode: number = REASON.success;
    // Before MQTT 5, the only alternative is to close the connection, and the client would send the message again.
    if (refusal === undefined || this.#version < 5) this.#ack(qos === 2 ? PUBREC : PUBACK, id);
    else {
      const mayFail = qos === 1 || (!this.bridge.isBridge && this.#failedPubrecs++ < MAX_FAILED_PUBRECS);
      reasonCode = REASON[mayFail ? rejectionReason(refusal.code, qos) : "noSubscribers"];
      const cmd = qos === 2 ? "pubrec" : "puback";
      this.#send({ cmd, messageId: id, reasonCode, ...this.#explained(refusal.message) });
    }
    if (qos !== 2 || delivery === undefined) return;
    // No PUBREL follows an error, and the client may use the identifier again.
    if (reasonCode >= REASON.unspecified) delivery.reservedIn = undefined;
    else delivery.isAccepted = true;
  }

  /** Leaves the unacknowledged messages to the session. They may still be written, and the client sends them again. */
  abandon(): void {
    for (const receipt of this.#receipts.splice(0)) this.#expectAgain(receipt);
  }

  /** The session already has the messages with QoS 2. */
  #expectAgain({ qos, id, delivery }: Unacknowledged): void {
    if (qos === 1 && delivery !== undefined) this.session.remember(id, delivery);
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

function aliasViolation({ alias }: Publish, topic: string): Violation | undefined {
  if (typeof alias !== "number") return undefined;
  if (alias === 0 || alias > TOPIC_ALIASES)
    return new Violation("topicAliasInvalid", `the topic alias ${alias} is not between 1 and ${TOPIC_ALIASES}`);
  return topic === "" ? new Violation("protocolError", `the topic alias ${alias} is unknown`) : undefined;
}

/** The same reason code for each topic filter of a packet. */
function forEach(count: number, reason: keyof typeof REASON): number[] {
  if (count === 0) throw new Violation("protocolError", "an MQTT packet has no topic filter");
  return new Array<number>(count).fill(REASON[reason]);
}
