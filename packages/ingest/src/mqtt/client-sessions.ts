import { ByteCache, type Clock, RecentlyUsed } from "@ringtide/common";

/** The memory for the sessions of clients that are not connected. The oldest are forgotten first. */
const MAX_SESSION_BYTES = 8 * 1024 * 1024;
/** The limit on QoS 2 messages that wait for PUBREL, across all clients. A forgotten one may be written twice. */
const MAX_UNRELEASED = 100_000;
const PACKET_IDS = 65_536;

/** What MQTT calls a session. Without subscriptions, its only state is the QoS 2 messages that wait for PUBREL. */
export class ClientSession {
  expiresMs = 0;
  readonly #firstKey: number;
  readonly #unreleased: RecentlyUsed<number, number>;

  constructor(number: number, unreleased: RecentlyUsed<number, number>) {
    this.#firstKey = number * PACKET_IDS;
    this.#unreleased = unreleased;
  }

  /**
   * Notes a QoS 2 message, and returns false if it is a duplicate. The identifier alone cannot tell: the client may have
   * released it on another node, and used it again.
   */
  receive(id: number, checksum: number): boolean {
    if (this.#unreleased.get(this.#firstKey + id) === checksum) return false;
    this.#unreleased.put(this.#firstKey + id, checksum, 1);
    this.#unreleased.shrinkTo(MAX_UNRELEASED);
    return true;
  }

  release(id: number): void {
    this.#unreleased.delete(this.#firstKey + id);
  }
}

/**
 * Keeps sessions between connections, in this node's memory. A client of MQTT 5 that is told that its session is gone
 * must discard its unacknowledged messages.
 */
export class ClientSessions {
  readonly #clock: Clock;
  readonly #kept = new ByteCache<ClientSession>(MAX_SESSION_BYTES);
  readonly #unreleased = new RecentlyUsed<number, number>();
  #count = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  open(key: string, isClean: boolean): { readonly session: ClientSession; readonly isPresent: boolean } {
    const kept = this.#kept.get(key);
    this.#kept.delete(key);
    if (!isClean && kept !== undefined && kept.expiresMs > this.#clock.monotonicMs())
      return { session: kept, isPresent: true };
    return { session: new ClientSession(this.#count++, this.#unreleased), isPresent: false };
  }

  keep(key: string, session: ClientSession, forMs: number): void {
    if (forMs === 0) return;
    session.expiresMs = this.#clock.monotonicMs() + forMs;
    this.#kept.put(key, session, 0);
  }
}
