import { asRingtideError, bytesText, type Clock, durationText, RingtideError } from "@ringtide/common";
import type { IConnectPacket, Packet } from "mqtt-packet";
import { CAPABILITIES, type Client, MAX_PACKET_BYTES } from "./client.ts";
import { Frames } from "./frames.ts";
import { CONNECT_MS, type Sender, STALL_MS } from "./message.ts";
import {
  CONNECT,
  closingReason,
  Decoder,
  encode,
  PUBLISH,
  REASON,
  type Reason,
  reasonText,
  returnCodeOf,
  type Version,
  Violation,
  versionOf,
} from "./packets.ts";
import { decodePublish, topicAtQos0 } from "./publish.ts";

/** How often the time limits of all connections are checked. A timer for each would cost more. */
export const CHECK_MS = 250;
/** The size limit of all packets but PUBLISH. */
const MAX_CONTROL_BYTES = 64 * 1024;
/** A connection that has to wait still reads this much, so that the node notices when a small sender hangs up. */
const SMALL_BYTES = 4096;
/** A paused socket reads one more piece, of up to this size. */
const PIECE_BYTES = 64 * 1024;
/** The memory of a connection itself. */
const CONNECTION_BYTES = 2048;
/** Enough of a dropped message to report its topic. */
const DROPPED_HEAD_BYTES = 256;

const DECODERS: Readonly<Record<Version, Decoder>> = { 3: new Decoder(3), 4: new Decoder(4), 5: new Decoder(5) };

/** A client's socket. */
export interface Link {
  /** The client's address, as `host:port`. */
  readonly from: string;
  /** Returns false if the client reads too slowly. `Connection.drained` is called when it has caught up. */
  write(bytes: Uint8Array): boolean;
  pause(): void;
  resume(): void;
  /** Closes the socket once the written bytes are sent. */
  end(): void;
}

export interface Admission {
  readonly client: Client;
  readonly isSessionPresent: boolean;
  /** The identifier for a client that sent none. */
  readonly assignedId: string | undefined;
}

/** What a connection needs from its listener. */
export interface ConnectionHost {
  readonly clock: Clock;
  /** Checks the credentials. The result takes over the client's identifier and session when it is called. */
  logIn(connection: Connection, packet: IConnectPacket): Promise<() => Admission>;
  /** Changes the count of a user's buffered bytes, and returns false if the node's limit refuses that user. */
  hold(user: string, moreBytes: number): boolean;
  /** `error` is undefined if the client ended the connection. */
  ended(connection: Connection, error: RingtideError | undefined): void;
}

/** One client's connection: its login, flow control and time limits. */
export class Connection implements Sender {
  readonly link: Link;
  readonly #host: ConnectionHost;
  readonly #frames = new Frames();
  #state: "new" | "loggingIn" | "open" | "closing" | "ended" = "new";
  /** Why the node takes no more packets. */
  #closingError: RingtideError | undefined;
  #client: Client | undefined;
  /** Undefined until the client has sent a CONNECT packet. */
  #version: Version | undefined;
  #maxPacketBytes = Number.POSITIVE_INFINITY;
  #keepAliveMs = 0;
  #heardMs: number;
  /** Since when the next packet has been waiting for the node. */
  #waitsSinceMs: number | undefined;
  /** Until when the next message waits for the clock. It waits only once, so that other senders cannot starve it. */
  #delayedUntilMs: number | undefined;
  #pingAnsweredMs: number;
  #bufferedBytes = 0;
  #isPaused = false;
  #isCongested = false;
  /** The socket is closed. The packets that came before that are still handled. */
  #hasHungUp = false;

  constructor(link: Link, host: ConnectionHost) {
    this.link = link;
    this.#host = host;
    this.#heardMs = host.clock.monotonicMs();
    this.#pingAnsweredMs = this.#heardMs;
  }

  get from(): string {
    return this.link.from;
  }

  receive(piece: Uint8Array): void {
    if (this.#state !== "new") this.#heardMs = this.#host.clock.monotonicMs();
    this.#frames.add(piece);
    if (this.#state === "ended" || this.#state === "closing") this.#dropUnread();
    else this.proceed();
  }

  drained(): void {
    this.#isCongested = false;
    this.proceed();
  }

  hungUp(): void {
    this.#hasHungUp = true;
    this.#client?.queue.noteHangUp(this);
    this.drained();
  }

  proceed(): void {
    if (this.#state === "ended") return;
    try {
      this.#client?.acknowledge(!this.#hasHungUp);
      const isStaying = this.#state === "closing" || this.#read();
      // Duplicates are done at once.
      this.#client?.acknowledge(!this.#hasHungUp);
      this.#flush();
      const closingError = this.#closingError;
      if (closingError !== undefined && (this.#hasHungUp || this.#client?.oldestMs === undefined))
        this.fail(closingError);
      else if (!isStaying || (this.#hasHungUp && this.#waitsSinceMs === undefined)) this.#end(undefined);
      else this.#regulate();
    } catch (error) {
      if (this.#closingError === undefined) this.close(asRingtideError(error));
      else this.fail(asRingtideError(error));
    }
  }

  /** Handles whole packets until one has to wait. Returns false after DISCONNECT. */
  #read(): boolean {
    const nowMs = this.#host.clock.monotonicMs();
    for (let first = this.#frames.firstByte; first !== undefined; first = this.#frames.firstByte) {
      const type = first >> 4;
      if (this.#state === "new" && type !== CONNECT)
        throw new Violation("protocolError", "the first packet is not an MQTT CONNECT packet");
      if (this.#mustWait(type, nowMs)) {
        this.#waitsSinceMs ??= nowMs;
        return true;
      }
      this.#endWait(nowMs);
      const bytes = this.#nextPacket(type);
      if (bytes === undefined) return true;
      this.#version ??= versionOf(bytes);
      if (type === PUBLISH && this.#client !== undefined) {
        this.#publish(this.#client, bytes, this.#version, nowMs);
        continue;
      }
      this.#frames.remove(bytes);
      const packet = DECODERS[this.#version].decode(bytes);
      if (this.#client === undefined) this.#connect(packet as IConnectPacket);
      else if (!this.#client.handle(packet, nowMs)) return false;
    }
    this.#endWait(nowMs);
    return true;
  }

  #nextPacket(type: number): Uint8Array | undefined {
    const size = this.#frames.nextSize;
    if (size === undefined) throw new Violation("malformed", "the length of an MQTT packet has more than four bytes");
    if (type === PUBLISH || size <= MAX_CONTROL_BYTES) return this.#frames.peek(MAX_PACKET_BYTES);
    const message = `an MQTT packet other than PUBLISH has ${size} bytes, but the limit is ${bytesText(MAX_CONTROL_BYTES)}`;
    throw new RingtideError("TABLET_TOO_LARGE", message);
  }

  /** A message that has to wait for the clock stays in the buffer, where it counts against the node's limit. */
  #publish(client: Client, bytes: Uint8Array, version: Version, nowMs: number): void {
    const publish = decodePublish(bytes, version);
    const delayMs = this.#delayedUntilMs === undefined ? client.delayMs(publish) : 0;
    this.#delayedUntilMs = delayMs > 0 ? nowMs + delayMs : undefined;
    if (delayMs > 0) return;
    this.#frames.remove(bytes);
    client.publish(publish, nowMs);
  }

  #mustWait(type: number, nowMs: number): boolean {
    const client = this.#client;
    if (client === undefined) return this.#state !== "new";
    if (nowMs < (this.#delayedUntilMs ?? nowMs)) return true;
    return this.#isCongested || (type === PUBLISH && (client.isAtLimit || !client.queue.hasRoomFor(this)));
  }

  /** The time in which the node did not read does not count against the keep-alive. */
  #endWait(nowMs: number): void {
    if (this.#waitsSinceMs === undefined) return;
    this.#waitsSinceMs = undefined;
    this.#heardMs = nowMs;
  }

  /** Empty until the login. */
  get #user(): string {
    return this.#client?.queue.caller.principal.name ?? "";
  }

  /** Pauses or resumes the socket, and counts the buffered bytes against the node's limit. */
  #regulate(): void {
    const { bufferedBytes, unreadBytes } = this.#frames;
    const mustPause = this.#waitsSinceMs !== undefined && unreadBytes > SMALL_BYTES;
    if (mustPause && !this.#isPaused) this.link.pause();
    if (!mustPause && this.#isPaused) this.link.resume();
    this.#isPaused = mustPause;
    const bytes = bufferedBytes === 0 ? 0 : CONNECTION_BYTES + bufferedBytes + (mustPause ? PIECE_BYTES : 0);
    const moreBytes = bytes - this.#bufferedBytes;
    this.#bufferedBytes = bytes;
    if (this.#host.hold(this.#user, moreBytes)) return;
    // The connection limit bounds what small senders hold, as long as they are connected.
    if (this.#hasHungUp || (moreBytes > 0 && bufferedBytes > SMALL_BYTES))
      throw new RingtideError("OVERLOADED", "too many MQTT messages wait on this node: retry later");
  }

  #connect(packet: IConnectPacket): void {
    this.#state = "loggingIn";
    this.#keepAliveMs = 1000 * (packet.keepalive ?? 0);
    this.#maxPacketBytes = packet.properties?.maximumPacketSize ?? Number.POSITIVE_INFINITY;
    this.#host
      .logIn(this, packet)
      .then((admit) => {
        if (this.#state === "loggingIn") this.#accept(admit());
      })
      .catch((error: unknown) => this.fail(asRingtideError(error)));
  }

  #accept({ client, isSessionPresent, assignedId }: Admission): void {
    this.#state = "open";
    this.#host.hold(this.#user, -this.#bufferedBytes);
    this.#client = client;
    this.#host.hold(this.#user, this.#bufferedBytes);
    this.#heardMs = this.#host.clock.monotonicMs();
    this.#send({
      cmd: "connack",
      returnCode: 0,
      reasonCode: REASON.success,
      sessionPresent: isSessionPresent && this.#version !== 3,
      properties: { ...CAPABILITIES, ...(assignedId !== undefined && { assignedClientIdentifier: assignedId }) },
    });
    this.proceed();
  }

  /** Called every `CHECK_MS`. */
  check(nowMs: number): void {
    if (this.#delayedUntilMs !== undefined) this.proceed();
    if (this.#state === "open" && this.#client !== undefined) this.#checkBridge(this.#client, nowMs);
    this.#checkTimeLimits(nowMs);
  }

  #checkBridge({ bridge, oldestMs }: Client, nowMs: number): void {
    if (this.#frames.unreadBytes === 0) {
      if (oldestMs === undefined) bridge.noteIdle(CHECK_MS);
    } else if (bridge.isMosquitto && this.#keepAliveMs > 0 && nowMs - this.#pingAnsweredMs >= this.#keepAliveMs / 2) {
      // Its PINGREQ may be minutes behind in the backlog. Without a response, mosquitto would reconnect, lose its
      // messages with QoS 0 and repeat others. Other clients might reject a response that they did not ask for.
      this.#pingAnsweredMs = nowMs;
      this.#send({ cmd: "pingresp" });
    }
  }

  #checkTimeLimits(nowMs: number): void {
    const silentMs = nowMs - this.#heardMs;
    const blockedSinceMs = this.#delayedUntilMs ?? this.#waitsSinceMs ?? nowMs;
    const waitedMs = nowMs - Math.min(blockedSinceMs, this.#client?.oldestMs ?? nowMs);
    if (this.#state === "new") {
      if (silentMs >= CONNECT_MS) this.fail(timeout(`no CONNECT packet came within ${durationText(CONNECT_MS)}`));
    } else if (waitedMs >= STALL_MS) this.fail(this.#stalled());
    else if (this.#state !== "open" || this.#waitsSinceMs !== undefined) return;
    else if (this.#keepAliveMs > 0 && silentMs >= 1.5 * this.#keepAliveMs)
      this.fail(timeout(`the client was silent beyond its keep-alive of ${durationText(this.#keepAliveMs)}`));
    else if (this.#frames.unreadBytes > 0 && silentMs >= STALL_MS)
      this.fail(timeout(`the rest of a packet did not come within ${durationText(STALL_MS)}`));
  }

  #stalled(): RingtideError {
    if (this.#isCongested) return timeout(`the client has not read its responses for ${durationText(STALL_MS)}`);
    const late = `a message was not committed within ${durationText(STALL_MS)}: send it again`;
    return this.#client?.queue.obstacle ?? new RingtideError("WRITE_TIMEOUT", late);
  }

  /** Takes no more packets, and closes the connection once those taken are acknowledged, so that none is sent again. */
  close(error: RingtideError): void {
    if (this.#state === "ended") return;
    this.#state = "closing";
    this.#closingError ??= error;
    this.#waitsSinceMs = undefined;
    this.#delayedUntilMs = undefined;
    this.#dropUnread();
    this.proceed();
  }

  /** Counts the messages with QoS 0 that the node will not read. The client sends the others again. */
  #dropUnread(): void {
    const frames = this.#frames;
    if (this.#client === undefined || this.#closingError === undefined) {
      frames.clear();
      return;
    }
    const topics: string[] = [];
    for (let bytes = frames.peek(DROPPED_HEAD_BYTES); bytes !== undefined; bytes = frames.peek(DROPPED_HEAD_BYTES)) {
      const topic = topicAtQos0(bytes);
      if (topic !== undefined) topics.push(topic);
      frames.remove(bytes);
    }
    if (frames.nextSize === undefined) frames.clear();
    this.#client.queue.countDropped(topics, this.#closingError);
  }

  fail(error: RingtideError): void {
    if (this.#state === "ended") return;
    this.#flush();
    this.#explain(closingReason(error, this.#client !== undefined), error);
    this.#end(error);
  }

  /** Tells the client why the connection ends, if its version has a packet for that. */
  #explain(reason: Reason, { message }: RingtideError): void {
    const reasonCode = REASON[reason];
    const properties = { reasonString: reasonText(message) };
    const returnCode = returnCodeOf(reason);
    if (this.#client !== undefined) {
      if (this.#version === 5) this.#send({ cmd: "disconnect", reasonCode, properties });
    } else if (this.#version === 5) this.#send({ cmd: "connack", sessionPresent: false, reasonCode, properties });
    else if (returnCode !== undefined) this.#send({ cmd: "connack", sessionPresent: false, returnCode });
  }

  #send(packet: Packet): void {
    if (this.#version !== undefined) this.#write(encode(packet, this.#version, this.#maxPacketBytes));
  }

  #flush(): void {
    const bytes = this.#client?.takeOutput();
    if (bytes !== undefined) this.#write(bytes);
  }

  #write(bytes: Uint8Array): void {
    if (!this.#hasHungUp && !this.link.write(bytes)) this.#isCongested = true;
  }

  #end(error: RingtideError | undefined): void {
    this.#state = "ended";
    this.#closingError = error;
    this.#dropUnread();
    this.#host.hold(this.#user, -this.#bufferedBytes);
    this.#client?.abandon();
    if (!this.#hasHungUp) this.link.end();
    this.#host.ended(this, error);
  }
}

function timeout(message: string): Violation {
  return new Violation("keepAliveTimeout", message, "NET_TIMEOUT");
}

export function stopping(): RingtideError {
  return new RingtideError("SHUTTING_DOWN", "this node is stopping: connect to another one");
}
