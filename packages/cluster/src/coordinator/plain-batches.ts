import { asRingtideError, type Clock, type Deadline, type GroupNumber, type RingtideError } from "@ringtide/common";
import { encodeCommand, type PlainInsert, plainInsertBytes } from "@ringtide/engine";
import { MAX_PLAIN_BYTES } from "@ringtide/tsfile";
import type { Applied } from "../base/request.ts";
import type { MetaState } from "../meta/state.ts";
import type { Coordinator } from "./coordinator.ts";

interface PlainBatchesParts {
  readonly clock: Clock;
  readonly options: { readonly maxEntryBytes: number };
  readonly metaState: Pick<MetaState, "epochOf">;
  readonly coordinator: Pick<Coordinator, "writeOnce" | "writeDeadline">;
}

/** The reason why an insert must be resent, and its deadline. */
export interface Missed {
  /** The error of the batch, or undefined if the group declined the insert. */
  readonly error: RingtideError | undefined;
  readonly deadline: Deadline;
}

/** The inserts of one log entry. */
interface Batch {
  readonly epoch: number;
  readonly inserts: PlainInsert[];
  readonly answers: ((missed: Missed | undefined) => void)[];
  sizeBytes: number;
}

/** Space reserved for the entry's header. */
const HEAD_BYTES = 256;

/** Collects the plain inserts of one event loop iteration, and sends them as one log entry per group. */
export class PlainBatches {
  readonly #parts: PlainBatchesParts;
  readonly #open = new Map<GroupNumber, Batch>();

  constructor(parts: PlainBatchesParts) {
    this.#parts = parts;
  }

  /** Makes a single attempt. `answer` receives undefined if the insert took effect, and must not throw. */
  add(group: GroupNumber, insert: PlainInsert, answer: (missed: Missed | undefined) => void): void {
    const sizeBytes = plainInsertBytes(insert);
    const epoch = this.#parts.metaState.epochOf(group);
    const maxBytes = Math.min(MAX_PLAIN_BYTES, this.#parts.options.maxEntryBytes) - HEAD_BYTES;
    let batch = this.#open.get(group);
    if (batch === undefined || batch.epoch !== epoch || batch.sizeBytes + sizeBytes > maxBytes) {
      if (this.#open.size === 0) this.#parts.clock.endOfTurn(() => this.#sendAll());
      if (batch !== undefined) this.#send(group, batch);
      batch = { epoch, inserts: [], answers: [], sizeBytes: 0 };
      this.#open.set(group, batch);
    }
    batch.inserts.push(insert);
    batch.answers.push(answer);
    batch.sizeBytes += sizeBytes;
  }

  #sendAll(): void {
    const open = [...this.#open];
    this.#open.clear();
    for (const [group, batch] of open) this.#send(group, batch);
  }

  #send(group: GroupNumber, { epoch, inserts, answers }: Batch): void {
    const { coordinator } = this.#parts;
    const deadline = coordinator.writeDeadline();
    const payload = encodeCommand(undefined, { kind: "insertPlain", inserts }, epoch);
    coordinator.writeOnce(group, payload, deadline).then(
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
