import { ByteCache, type Clock, RecentlyUsed } from "@ringtide/common";

/** The memory for the sessions of clients that are not connected. The oldest are forgotten first. */
const MAX_SESSION_BYTES = 8 * 1024 * 1024;
/** The memory for the deliveries of all clients, about 100,000. A forgotten message may be written twice. */
const MAX_DELIVERY_BYTES = 32 * 1024 * 1024;
const DELIVERY_BYTES = 300;
const TIME_BYTES = 32;
const PACKET_IDS = 65_536;

/** What is known of a message that its client may send again. */
export interface Delivery {
  /** The packet identifier alone does not identify a message: the client may have finished it on another node. */
  readonly checksum: number;
  /** The arrival times of its rows. With the same times, a second write adds no points, whatever became of the first. */
  readonly times: bigint[];
  /** True once a PUBREC has accepted it. */
  isAccepted: boolean;
  /** The epoch of the session in which QoS 2 reserves its identifier. Otherwise, a retransmission needs the DUP flag. */
  reservedIn: number | undefined;
}

/**
 * What MQTT calls a session. Without subscriptions, its state is the messages that may come again: those with QoS 2
 * until their PUBREL, and those with QoS 1 that were not acknowledged when their connection ended.
 */
export class ClientSession {
  expiresMs = 0;
  /** Increases whenever the client is told that its session has expired. */
  epoch = 0;
  readonly #firstKey: number;
  readonly #deliveries: RecentlyUsed<Delivery, number>;

  constructor(number: number, deliveries: RecentlyUsed<Delivery, number>) {
    this.#firstKey = number * PACKET_IDS;
    this.#deliveries = deliveries;
  }

  /** Returns the earlier delivery of a retransmitted message, or else a new one. The session no longer holds it. */
  take(id: number, checksum: number, isResent: boolean): Delivery {
    const earlier = this.release(id);
    if (earlier?.checksum === checksum && (isResent || earlier.reservedIn === this.epoch)) return earlier;
    return { checksum, times: [], isAccepted: false, reservedIn: undefined };
  }

  remember(id: number, delivery: Delivery): void {
    this.#deliveries.put(this.#firstKey + id, delivery, DELIVERY_BYTES + TIME_BYTES * delivery.times.length);
    this.#deliveries.shrinkTo(MAX_DELIVERY_BYTES);
  }

  release(id: number): Delivery | undefined {
    const delivery = this.#deliveries.get(this.#firstKey + id);
    if (delivery !== undefined) this.#deliveries.delete(this.#firstKey + id);
    return delivery;
  }
}

/**
 * Keeps sessions between connections, in this node's memory. A client of MQTT 5 that is told that its session is gone
 * must discard its unacknowledged messages. A mosquitto bridge asks for no expiry interval and sends them again anyway,
 * so an expired session still recognizes retransmissions.
 */
export class ClientSessions {
  readonly #clock: Clock;
  readonly #kept = new ByteCache<ClientSession>(MAX_SESSION_BYTES);
  readonly #deliveries = new RecentlyUsed<Delivery, number>();
  #count = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  open(key: string, isClean: boolean): { readonly session: ClientSession; readonly isPresent: boolean } {
    const kept = this.#kept.get(key);
    this.#kept.delete(key);
    if (isClean || kept === undefined)
      return { session: new ClientSession(this.#count++, this.#deliveries), isPresent: false };
    const isPresent = kept.expiresMs > this.#clock.monotonicMs();
    if (!isPresent) kept.epoch++;
    return { session: kept, isPresent };
  }

  keep(key: string, session: ClientSession, forMs: number): void {
    session.expiresMs = this.#clock.monotonicMs() + forMs;
    this.#kept.put(key, session, 0);
  }
}
