import { type GroupNumber, groupName } from "@ringtide/common";
import type { ReplicaStorage, SplitPart } from "@ringtide/engine";
import { NEWEST_DIGEST_VERSION } from "@ringtide/engine";
import { EntryKind } from "@ringtide/raft";
import type { EncoderVersion } from "@ringtide/tsfile";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { Unchanged } from "../base/unchanged.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import type { FileMaintenance } from "./file-maintenance.ts";
import { encodeSplit } from "./split-entry.ts";

interface SplitProposerParts extends TaskPorts {
  readonly raft: RaftGroup;
  readonly storage: () => ReplicaStorage;
  readonly files: Pick<FileMaintenance, "flushMemtable">;
  readonly metaState: {
    readonly encoderVersion: EncoderVersion;
    epochOf(group: GroupNumber): number;
    partsOf(group: GroupNumber): readonly SplitPart[] | undefined;
    splitsBefore(group: GroupNumber): number;
  };
  readonly writeTimeoutMs: number;
}

/**
 * Groups split one at a time, so that few writes wait at once. A group that cannot split, for example because it has
 * lost its majority, delays each of the others by at most this long.
 */
const MAX_WAIT_MS = 5000;

/** Proposes a split when the cluster plan calls for one. Runs on the group's leader. */
export class SplitProposer {
  readonly #parts: SplitProposerParts;
  readonly #task: PeriodicTask;
  /** Tracks the number of planned splits that precede this group's. */
  readonly #before: Unchanged;

  constructor(parts: SplitProposerParts) {
    this.#parts = parts;
    this.#before = new Unchanged(parts.clock);
    this.#task = new PeriodicTask(parts, {
      name: "propose_split",
      failureMessage: "proposing a split failed; retrying",
      logFields: () => ({ group: groupName(parts.raft.group) }),
      isWanted: () => this.#isNext() && this.#isStable(),
      run: () => this.#split(),
    });
  }

  tick(): void {
    const { raft, metaState } = this.#parts;
    // Paused time does not count toward MAX_WAIT_MS.
    if (metaState.partsOf(raft.group) === undefined) this.#before.forMs(0);
    else this.#task.tick();
  }

  #isNext(): boolean {
    const { raft, metaState } = this.#parts;
    const before = metaState.splitsBefore(raft.group);
    return this.#before.forMs(before) >= before * MAX_WAIT_MS;
  }

  /** False during a membership change, which the parts would inherit. */
  #isStable(): boolean {
    const { raft, storage, metaState } = this.#parts;
    const { leaderReady, configuration, configurationIndex, commit } = raft.status();
    const { epoch } = storage();
    const { votersOutgoing, learners } = configuration;
    const isStable = votersOutgoing.length + learners.length === 0 && configurationIndex <= commit;
    return leaderReady && isStable && epoch === metaState.epochOf(raft.group);
  }

  async #split(): Promise<void> {
    const { raft, storage, files, metaState, writeTimeoutMs } = this.#parts;
    // Writes wait for the split's own flush, so flush most of the data beforehand. This also starts pending
    // compactions, which the parts would otherwise inherit.
    await files.flushMemtable(writeTimeoutMs);
    await storage().compacted({ mayUseReserve: true });
    if (!this.#isStable() || storage().pendingCompactions > 0) return;
    // Read the plan only now: an earlier attempt may have split the group, and the planned parts may have changed.
    const parts = metaState.partsOf(raft.group);
    if (parts === undefined) return;
    const { encoderVersion } = metaState;
    const digestVersion = NEWEST_DIGEST_VERSION;
    const payload = encodeSplit({ epoch: storage().epoch, encoderVersion, digestVersion, parts });
    await raft.propose({ kind: EntryKind.SPLIT, session: 0, sequence: 0, payload }, writeTimeoutMs);
  }
}
