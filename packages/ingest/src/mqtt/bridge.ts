import type { ByteCache } from "@ringtide/common";
import type { IConnectPacket } from "mqtt-packet";
import type { Publish } from "./publish.ts";

const STATE_TOPIC = /^\$SYS\/broker\/connection\/.*\/state$/s;
/** A bridge has caught up once the node has waited this long for more of its backlog or replay, plus three round trips. */
const QUIET_MS = 300;
/** The round trip time until the first packet has come, and the limit on the measured one. */
const DEFAULT_ROUND_TRIP_MS = 200;
const MAX_ROUND_TRIP_MS = 2000;
/** If a bridge has dropped messages, live ones look like its backlog. These limit the total wait, and the total time. */
const MAX_IDLE_MS = 10_000;
const MAX_CATCH_UP_MS = 30 * 60_000;
const ENTRY_BYTES = 64;
const MAX_PREFIXES = 64;
const MAX_PREFIX_LENGTH = 64;

/** The latest retained message that a user's bridges have sent on a topic. */
export interface LastRetained {
  readonly checksum: number | undefined;
  /** The latest connection that has replayed the topic after its greeting. */
  readonly replayedBy: symbol | undefined;
}

interface BridgeParts {
  readonly user: string;
  /** By user and topic, for all connections of the node. */
  readonly retained: ByteCache<LastRetained>;
  readonly connectedMs: number;
}

/**
 * Finds out whether a client is a bridge, and which of its messages are the replay of its retained messages.
 *
 * No flag marks a replay. After each CONNACK, mosquitto sends a greeting: its state, and an UNSUBSCRIBE for each topic
 * filter that it forwards. Then it queues the replay. It numbers a message when it queues it, so the packet identifiers
 * of this replay continue those of the greeting, even if it overtakes the backlog.
 *
 * Builds with asynchronous DNS, such as Debian's, also add a replay to the backlog on every attempt to connect. Such a
 * replay, and any with QoS 0, can be recognized only because it repeats the topic's previous payload.
 */
export class BridgeDetector {
  isBridge: boolean;
  readonly #parts: BridgeParts;
  readonly #connection = Symbol();
  /** The start of the will's topic, on which a bridge also reports that it is connected. */
  readonly #stateTopic: string | undefined;
  /** The topic filters of the greeting, up to their first wildcard. */
  readonly #prefixes: string[] = [];
  #hasPublished = false;
  #isCatchingUp = true;
  /** True once a message has come that was queued after the replay. */
  #hasSentLive = false;
  /** The packet identifiers with which the replay and the backlog would continue. */
  #nextReplayId: number | undefined;
  #nextBacklogId: number | undefined;
  #roundTripMs: number | undefined;
  #quietMs = 0;
  #idleMs = 0;

  constructor(packet: IConnectPacket & { readonly bridgeMode?: boolean }, parts: BridgeParts) {
    this.#parts = parts;
    this.#stateTopic = packet.will && prefixOf(packet.will.topic);
    // mosquitto sets the bridge bit only with try_private, and never in MQTT 5.
    this.isBridge = packet.bridgeMode === true || STATE_TOPIC.test(packet.will?.topic ?? "");
  }

  /** True for a bridge that has sent mosquitto's greeting. */
  get isMosquitto(): boolean {
    return this.isBridge && this.#nextReplayId !== undefined;
  }

  get isSendingBacklog(): boolean {
    return this.isBridge && this.#isCatchingUp;
  }

  /** Notes a packet that may belong to the greeting, with the topic filters that a bridge would forward. */
  noteGreeting(id: number, filters: readonly string[], nowMs: number): void {
    if (this.#hasPublished || (!this.#isCatchingUp && !this.isBridge)) return;
    this.#roundTripMs ??= Math.min(nowMs - this.#parts.connectedMs, MAX_ROUND_TRIP_MS);
    this.#nextReplayId = idAfter(id);
    this.#isCatchingUp = true;
    this.#quietMs = 0;
    for (const filter of filters.slice(0, MAX_PREFIXES - this.#prefixes.length))
      this.#prefixes.push(prefixOf(filter.replace(/\/?[#+].*/s, "")));
  }

  /** Notes that the node has been waiting for the client, with nothing left to read or to acknowledge. */
  noteIdle(forMs: number): void {
    this.#quietMs += forMs;
    this.#idleMs += forMs;
    const isQuiet = this.#quietMs >= QUIET_MS + 3 * (this.#roundTripMs ?? DEFAULT_ROUND_TRIP_MS);
    if (isQuiet || this.#idleMs >= MAX_IDLE_MS) this.#isCatchingUp = false;
  }

  /** Notes a message, and returns true if it is a replay. `checksum` is needed only for a retained message. */
  noteMessage({ id, isRetained }: Publish, topic: string, checksum: number, nowMs: number): boolean {
    if (!this.#hasPublished && this.#nextReplayId === undefined && id > 0 && prefixOf(topic) === this.#stateTopic) {
      this.noteGreeting(id, [], nowMs);
      return false;
    }
    // A device may unsubscribe too, but hardly from the topics that it publishes.
    if (!this.#hasPublished) this.isBridge ||= this.#prefixes.some((prefix) => topic.startsWith(prefix));
    this.#hasPublished = true;
    if (!this.isBridge) return false;
    if (nowMs - this.#parts.connectedMs > MAX_CATCH_UP_MS) this.#isCatchingUp = false;
    const queued = this.#whenQueued(id);
    const isReplay = isRetained && this.#noteRetained(topic, checksum, queued);
    if (queued === "afterGreeting" && !isReplay) this.#hasSentLive = true;
    // The bridge may wait for this message's acknowledgement before it sends more.
    if (queued === "beforeGreeting" || (isReplay && id > 0)) this.#quietMs = 0;
    return isReplay;
  }

  #whenQueued(id: number): Queued {
    if (id === 0 || this.#nextReplayId === undefined) return "unknown";
    // A backlog of over 65,535 messages uses every identifier.
    if (id !== this.#nextReplayId || id === this.#nextBacklogId) {
      this.#nextBacklogId = idAfter(id);
      return "beforeGreeting";
    }
    this.#nextReplayId = idAfter(id);
    return "afterGreeting";
  }

  #noteRetained(topic: string, checksum: number, queued: Queued): boolean {
    const { user, retained } = this.#parts;
    const key = `${user}\0${topic}`;
    const last = retained.get(key);
    const mayBeReplay = this.#isCatchingUp && !(queued === "afterGreeting" && this.#hasSentLive);
    if (mayBeReplay && queued === "afterGreeting" && last?.replayedBy !== this.#connection) {
      // The backlog may still bring this payload as a new reading.
      retained.put(key, { checksum: last?.checksum, replayedBy: this.#connection }, ENTRY_BYTES);
      return true;
    }
    retained.put(key, { checksum, replayedBy: last?.replayedBy }, ENTRY_BYTES);
    return mayBeReplay && queued !== "afterGreeting" && (last?.checksum === undefined || last.checksum === checksum);
  }
}

type Queued = "beforeGreeting" | "afterGreeting" | "unknown";

function idAfter(id: number): number {
  return (id % 65_535) + 1;
}

/** A slice would keep the whole text in memory. */
function prefixOf(text: string): string {
  return text.length <= MAX_PREFIX_LENGTH ? text : structuredClone(text.slice(0, MAX_PREFIX_LENGTH));
}
