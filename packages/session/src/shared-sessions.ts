import {
  type Clock,
  Deadline,
  deferred,
  msText,
  type Random,
  type RequestId,
  RingtideError,
  randomId,
  UserShares,
  within,
} from "@ringtide/common";
import { MAX_OUTCOMES } from "@ringtide/engine";
import type { Typed } from "@ringtide/tsfile";
import type { Principal } from "./access/principal.ts";
import type { DialectName } from "./dialects/dialect.ts";
import { WriteNumbers } from "./into/write-numbers.ts";
import type { OpenRequest, Session } from "./session.ts";

/** Leaves a busy node time to respond within 4 s. Telegraf gives up after 5 s. */
const ANSWER_MS = 3500;
/**
 * How long a write waits for memory. It is less than `ANSWER_MS`, because nothing else limits the memory of waiting
 * writes once their clients have a response.
 */
const MEMORY_WAIT_MS = 3000;
/** The memory of a write apart from its rows. */
const WRITE_BYTES = 8 * 1024;
/** The limit on number sequences. Each one takes an entry in the request table of every group. */
const MAX_SEQUENCES = 64;
/** The limit on remembered session ids. A session whose id is forgotten is closed once it is idle. */
const MAX_IDS = 10_000;

interface SharedSessionsParts {
  readonly clock: Clock;
  readonly random: Random;
  /** The limit on the memory of all writes in flight, including those whose clients no longer wait. */
  readonly maxBytes: number;
  readonly guard: { requireCurrent(principal: Principal): void };
  readonly open: (request: OpenRequest) => Session;
  readonly existing: (paths: readonly string[]) => Promise<ReadonlyMap<string, Typed>>;
  readonly retryCause: (withinMs: number) => string | undefined;
}

/** The arguments for the inserts of one write. Its request numbers stay valid until the write ends. */
export interface SharedWrite {
  readonly session: Session;
  readonly nextRequest: () => RequestId;
}

/**
 * Sessions for clients that have none of their own, as in HTTP and MQTT. All requests of one user on one port and in
 * one dialect share a session, so any number of them counts once against `max_sessions_per_user`. Each token has
 * sessions of its own, because they have its rights and end with it.
 */
export class SharedSessions {
  readonly #parts: SharedSessionsParts;
  readonly #ids = new Map<string, number>();
  readonly #sequences: WriteNumbers[] = [];
  readonly #bytes = new UserShares();
  /** Resolves when the next write ends. */
  #released = deferred<void>();

  constructor(parts: SharedSessionsParts) {
    this.#parts = parts;
  }

  /**
   * Returns the user's session, and reopens it if it was closed for being idle. Do not keep it or change its zone.
   * Throws UNAUTHENTICATED if this login has ended.
   */
  sessionOf(principal: Principal, dialect: DialectName = "ringtide"): Session {
    const { clock, random, guard, open } = this.#parts;
    guard.requireCurrent(principal);
    const key = `${principal.endpoint} ${dialect} ${principal.token?.hash ?? ""} ${principal.name}`;
    const id = this.#ids.get(key) ?? randomId(random);
    if (this.#ids.size >= MAX_IDS) this.#ids.clear();
    this.#ids.set(key, id);
    const session = open({ session: id, principal, zone: "", dialect });
    session.lastUsedMs = clock.monotonicMs();
    return session;
  }

  /**
   * Runs a write concurrently with the user's other writes, and counts its `bytes` until it ends. While too much is in
   * flight, it waits, and finally throws OVERLOADED. Pass the result to `inTime` if a client waits for it.
   */
  async write<T>(
    principal: Principal,
    { bytes, dialect }: { readonly bytes: number; readonly dialect?: DialectName },
    act: (write: SharedWrite) => Promise<T>,
  ): Promise<T> {
    const { clock, maxBytes } = this.#parts;
    const sizeBytes = bytes + WRITE_BYTES;
    const deadline = new Deadline(clock, MEMORY_WAIT_MS);
    const overloaded = () =>
      new RingtideError("OVERLOADED", `${this.#bytes.total} bytes of writes are in progress on this node: retry later`);
    // One write may exceed the limit. If a large one had to fit, small ones would pass it forever.
    while (this.#bytes.exceeds(principal.name, 1, maxBytes))
      await within(this.#released.promise, clock, deadline.leftMs, overloaded);
    const session = this.sessionOf(principal, dialect);
    const taken: (readonly [WriteNumbers, RequestId])[] = [];
    const nextRequest = (): RequestId => {
      const numbers = this.#sequenceWithRoom();
      const request = numbers.begin();
      taken.push([numbers, request]);
      return request;
    };
    this.#bytes.add(principal.name, sizeBytes);
    try {
      return await act({ session, nextRequest });
    } finally {
      this.#bytes.add(principal.name, -sizeBytes);
      this.#released.resolve();
      this.#released = deferred();
      for (const [numbers, request] of taken) numbers.end(request);
    }
  }

  /** Returns the types of the paths that name a series, according to the leaders. The caller checks privileges. */
  existingSeries(paths: readonly string[]): Promise<ReadonlyMap<string, Typed>> {
    return this.#parts.existing(paths);
  }

  /**
   * Waits for a write, but throws WRITE_TIMEOUT before the client gives up. The write then continues. `waitedMs` is how
   * long the client has waited already.
   */
  inTime<T>(writing: Promise<T>, waitedMs = 0): Promise<T> {
    const late = () => {
      const cause = this.#parts.retryCause(ANSWER_MS);
      const likely = cause === undefined ? "" : ` Likely cause: ${cause}.`;
      return new RingtideError(
        "WRITE_TIMEOUT",
        `the write was not committed within ${msText(ANSWER_MS)}, and may still take effect: send it again.${likely} If this persists, run nodetool doctor`,
      );
    };
    return within(writing, this.#parts.clock, Math.max(0, ANSWER_MS - waitedMs), late);
  }

  /**
   * A group remembers a limited span of each sequence. A write that waits for one group holds its sequence back, so
   * later writes continue in another.
   */
  #sequenceWithRoom(): WriteNumbers {
    const known = this.#sequences.find(({ span }) => span < MAX_OUTCOMES);
    if (known !== undefined) return known;
    if (this.#sequences.length >= MAX_SEQUENCES)
      throw new RingtideError("OVERLOADED", "too many writes are in progress on this node: retry later");
    const numbers = new WriteNumbers(randomId(this.#parts.random));
    this.#sequences.push(numbers);
    return numbers;
  }
}
