import {
  asRingtideError,
  type Clock,
  type Deadline,
  type GroupNumber,
  type RingtideError,
  type Timer,
} from "@ringtide/common";
import type { BatchInsert } from "@ringtide/engine";
import type { ClusterOptions } from "../base/options.ts";
import type { Applied } from "../base/request.ts";
import type { TurnQueue } from "../group/turn-queue.ts";
import type { MetaState } from "../meta/state.ts";
import type { Coordinator } from "./coordinator.ts";

interface SharedEntriesParts {
  readonly clock: Clock;
  readonly turns: TurnQueue;
  readonly options: Pick<ClusterOptions, "maxEntryBytes" | "commitDelayMs">;
  readonly metaState: Pick<MetaState, "epochOf">;
  readonly coordinator: Pick<Coordinator, "writeShared" | "writeDeadline">;
}

/** The reason why an insert must be sent again alone, and its deadline. */
export interface Missed {
  /** The error of the entry, or undefined if the group declined the insert. */
  readonly error: RingtideError | undefined;
  readonly deadline: Deadline;
}

/** Receives undefined if the insert took effect. It must not throw. */
type Answer = (missed: Missed | undefined) => void;

/** The inserts of one log entry. */
interface OpenEntry {
  readonly epoch: number;
  readonly inserts: BatchInsert[];
  readonly answers: Answer[];
  sizeBytes: number;
}

/** Space reserved for the entry's header. */
const HEAD_BYTES = 256;
/** An entry of this size takes no more inserts, and does not wait for `commit_delay_ms`. */
const FULL_BYTES = 1024 * 1024;
/** The limit for one insert, which is applied without yielding. */
const MAX_INSERT_BYTES = 16 * 1024 * 1024;

/**
 * Collects the inserts of one event loop iteration, or of one `commit_delay_ms`, and sends them as one log entry per
 * group. All groups send together, because they share the node's log and its sync.
 */
export class SharedEntries {
  readonly #parts: SharedEntriesParts;
  #open = new Map<GroupNumber, OpenEntry>();
  #timer: Timer | undefined;
  #isDue = false;
  #sentMs = Number.NEGATIVE_INFINITY;

  constructor(parts: SharedEntriesParts) {
    this.#parts = parts;
  }

  /** The largest `batchInsertBytes` that `add` takes. */
  get maxInsertBytes(): number {
    return Math.min(MAX_INSERT_BYTES, this.#parts.options.maxEntryBytes - HEAD_BYTES);
  }

  /** How long an insert that is added now would be held. */
  get delayMs(): number {
    const { clock, options } = this.#parts;
    return options.commitDelayMs === 0 ? 0 : Math.max(0, this.#sentMs + options.commitDelayMs - clock.monotonicMs());
  }

  get delayedInserts(): number {
    return this.#isDue ? 0 : this.#open.values().reduce((count, { inserts }) => count + inserts.length, 0);
  }

  /** Makes a single attempt. */
  add(group: GroupNumber, insert: BatchInsert, sizeBytes: number, answer: Answer): void {
    const epoch = this.#parts.metaState.epochOf(group);
    let entry = this.#open.get(group);
    if (entry === undefined || entry.epoch !== epoch || entry.sizeBytes + sizeBytes > this.#fullBytes) {
      if (entry !== undefined) this.#send(group, entry);
      entry = { epoch, inserts: [], answers: [], sizeBytes: 0 };
      this.#open.set(group, entry);
    }
    entry.inserts.push(insert);
    entry.answers.push(answer);
    entry.sizeBytes += sizeBytes;
    const { delayMs } = this;
    if (delayMs === 0 || entry.sizeBytes >= this.#fullBytes) this.sendSoon();
    else this.#timer ??= this.#parts.clock.setTimer(delayMs, () => this.sendSoon());
  }

  get #fullBytes(): number {
    return Math.min(FULL_BYTES, this.maxInsertBytes);
  }

  /** Sends all entries at the end of this iteration of the event loop. */
  sendSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#parts.turns.setProposer(() => this.#sendAll());
  }

  #sendAll(): void {
    const open = this.#open;
    // V8 links a cleared map to its successor, which would keep all later requests alive until a full collection.
    this.#open = new Map();
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isDue = false;
    this.#sentMs = this.#parts.clock.monotonicMs();
    for (const [group, entry] of open) this.#send(group, entry);
  }

  #send(group: GroupNumber, { epoch, inserts, answers }: OpenEntry): void {
    const { coordinator } = this.#parts;
    const deadline = coordinator.writeDeadline();
    coordinator.writeShared(group, { epoch, inserts }, deadline).then(
      ({ declined }: Applied) => {
        const missed = new Set(declined);
        for (const [i, answer] of answers.entries()) answer(missed.has(i) ? { error: undefined, deadline } : undefined);
      },
      (error: unknown) => {
        for (const answer of answers) answer({ error: asRingtideError(error), deadline });
      },
    );
  }
}
