import type { Session } from "@ringtide/client";
import { holdingClock } from "@ringtide/common/node";
import {
  type Consistency,
  HistoryRecorder,
  KeySpace,
  type Operation,
  prepareWorkload,
  readEveryPoint,
  runWorkload,
  type SeededRandom,
  type Tally,
} from "@ringtide/testkit";
import { GROUPS, SLOTS } from "./load.ts";
import { connectPinned } from "./pinned-session.ts";

const CLIENTS = 4;
const PREPARE_MS = 30_000;
const REQUEST_TIMEOUT_MS = 10_000;
/** Short, so that a client soon moves to another node when one is down. */
const RETRY_MS = 1000;
/** Long, because after the faults only a busy machine can delay a read. */
const FINAL_TIMEOUT_MS = 30_000;
const THINK_MS = 15;
/** Few points, so that several clients use each point within a minute. */
const KEYS = new KeySpace({
  groups: GROUPS,
  slotStrategy: SLOTS,
  devicesPerGroup: 2,
  hotTimes: 3,
  coldTimes: 20,
  hotShare: 0.6,
});

export interface HistoryOptions {
  readonly addresses: readonly string[];
  readonly consistency: Consistency;
  readonly random: SeededRandom;
}

/** Clients that read, write and delete the same points through all nodes, and record what they see. */
export class HistoryClients {
  readonly #options: HistoryOptions;
  readonly #recorder: HistoryRecorder;
  readonly #stop = new AbortController();
  readonly #clients: readonly (readonly Session[])[];
  readonly #done: Promise<Tally>;

  private constructor(options: HistoryOptions, clients: readonly (readonly Session[])[]) {
    this.#options = options;
    this.#clients = clients;
    const startedMs = performance.now();
    this.#recorder = new HistoryRecorder(() => (performance.now() - startedMs) * 1e6);
    this.#done = runWorkload({
      clients,
      keys: KEYS,
      recorder: this.#recorder,
      clock: holdingClock,
      random: options.random,
      stop: this.#stop.signal,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      thinkMs: THINK_MS,
      consistency: options.consistency,
    });
    // `stop` reports a failure. Until then the rejection must not count as unhandled.
    this.#done.catch(() => undefined);
  }

  static async start(options: HistoryOptions): Promise<HistoryClients> {
    const clients = await Promise.all(Array.from({ length: CLIENTS }, () => sessionsAt(options.addresses, RETRY_MS)));
    const [first] = clients[0] ?? [];
    if (first === undefined) throw new Error("no client");
    await prepareWorkload(first, KEYS, holdingClock, PREPARE_MS);
    return new HistoryClients(options, clients);
  }

  operations(): Operation[] {
    return this.#recorder.operations();
  }

  /** Stops the clients after their current requests. */
  async stop(): Promise<Tally> {
    this.#stop.abort();
    try {
      return await this.#done;
    } finally {
      await Promise.all(this.#clients.flat().map((session) => session.close()));
    }
  }

  /** Reads every point once more through each node. All nodes must be up. */
  async readEveryPoint(): Promise<void> {
    const { addresses, consistency } = this.#options;
    const sessions = await sessionsAt(addresses, FINAL_TIMEOUT_MS);
    try {
      await readEveryPoint({
        sessions,
        firstClient: CLIENTS,
        keys: KEYS,
        recorder: this.#recorder,
        clock: holdingClock,
        consistency,
        requestTimeoutMs: FINAL_TIMEOUT_MS,
      });
    } finally {
      await Promise.all(sessions.map((session) => session.close()));
    }
  }
}

/** Opens one pinned session per node. */
function sessionsAt(addresses: readonly string[], retryTimeoutMs: number): Promise<Session[]> {
  return Promise.all(addresses.map((address) => connectPinned(address, retryTimeoutMs)));
}
