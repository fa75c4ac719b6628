import { asRingtideError, type Clock, type GroupNumber, groupName, type Logger } from "@ringtide/common";
import type { ReplicaStorage, SplitPart } from "@ringtide/engine";
import { EntryKind } from "@ringtide/raft";
import type { EncoderVersion } from "@ringtide/tsfile";
import { Unchanged } from "../base/unchanged.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import type { FileUpkeep } from "./file-upkeep.ts";
import { agreedDigestVersion } from "./flush-entry.ts";
import { encodeSplit } from "./split-entry.ts";

interface SplitProposerParts {
  readonly raft: RaftGroup;
  readonly storage: () => ReplicaStorage;
  readonly files: Pick<FileUpkeep, "flushMemtable">;
  readonly agreed: {
    readonly encoderVersion: EncoderVersion;
    readonly clusterVersion: number;
    epochOf(group: GroupNumber): number;
    partsOf(group: GroupNumber): readonly SplitPart[] | undefined;
    splitsBefore(group: GroupNumber): number;
  };
  readonly clock: Clock;
  readonly writeTimeoutMs: number;
  readonly logger: Logger;
}

/**
 * Groups split one at a time, so that few writes wait at once. A group that cannot split, for example because it has
 * lost its majority, delays each of the others by at most this long.
 */
const MAX_WAIT_MS = 5000;

/** Proposes a split when the cluster plan calls for one. Runs on the group's leader. */
export class SplitProposer {
  readonly #parts: SplitProposerParts;
  #isRunning = false;
  /** Tracks the number of planned splits that precede this group's. */
  readonly #before: Unchanged;

  constructor(parts: SplitProposerParts) {
    this.#parts = parts;
    this.#before = new Unchanged(parts.clock);
  }

  tick(): void {
    const { raft, agreed, logger } = this.#parts;
    const parts = agreed.partsOf(raft.group);
    if (parts === undefined) this.#before.forMs(0); // paused time does not count toward MAX_WAIT_MS
    if (parts === undefined || this.#isRunning || !this.#isNext() || !this.#isStable()) return;
    this.#isRunning = true;
    this.#split()
      .catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        logger.warn("proposing a split failed; retrying", { code, group: groupName(raft.group), reason: message });
      })
      .finally(() => {
        this.#isRunning = false;
      });
  }

  #isNext(): boolean {
    const { raft, agreed } = this.#parts;
    const before = agreed.splitsBefore(raft.group);
    return this.#before.forMs(before) >= before * MAX_WAIT_MS;
  }

  /** False during a membership change, which the parts would inherit. */
  #isStable(): boolean {
    const { raft, storage, agreed } = this.#parts;
    const { leaderReady, configuration, configurationIndex, commit } = raft.status();
    const { epoch } = storage();
    const { votersOutgoing, learners } = configuration;
    const isStable = votersOutgoing.length + learners.length === 0 && configurationIndex <= commit;
    return leaderReady && isStable && epoch === agreed.epochOf(raft.group);
  }

  async #split(): Promise<void> {
    const { raft, storage, files, agreed, writeTimeoutMs } = this.#parts;
    // Writes wait for the split's own flush, so flush most of the data beforehand. This also starts pending
    // compactions, which the parts would otherwise inherit.
    await files.flushMemtable(writeTimeoutMs);
    await storage().compacted({ mayUseReserve: true });
    if (!this.#isStable() || storage().pendingCompactions > 0) return;
    // Read the plan only now: an earlier attempt may have split the group, and the planned parts may have changed.
    const parts = agreed.partsOf(raft.group);
    if (parts === undefined) return;
    const { encoderVersion } = agreed;
    const digestVersion = agreedDigestVersion(agreed);
    const payload = encodeSplit({ epoch: storage().epoch, encoderVersion, digestVersion, parts });
    await raft.propose({ kind: EntryKind.SPLIT, session: 0, sequence: 0, payload }, writeTimeoutMs);
  }
}
