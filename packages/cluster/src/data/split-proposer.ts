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
 * One group splits after the other, so that few writes wait at a time. But a group that cannot split, such as one that
 * has lost its majority, holds up each of the others no longer than this.
 */
const MAX_WAIT_MS = 5000;

/** Splits the group when the plan of the cluster says so. Runs at the group's leader. */
export class SplitProposer {
  readonly #parts: SplitProposerParts;
  #isRunning = false;
  /** How many groups are to split before this one. */
  readonly #before: Unchanged;

  constructor(parts: SplitProposerParts) {
    this.#parts = parts;
    this.#before = new Unchanged(parts.clock);
  }

  tick(): void {
    const { raft, agreed, logger } = this.#parts;
    const parts = agreed.partsOf(raft.group);
    if (parts === undefined) this.#before.forMs(0); // while splits are paused, no group holds up the others
    if (parts === undefined || this.#isRunning || !this.#isNext() || !this.#isStable()) return;
    this.#isRunning = true;
    this.#split()
      .catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        logger.warn("a group is to split a little later", { code, group: groupName(raft.group), reason: message });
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

  /** False while members change: the parts would inherit that. */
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
    // Writes wait for the file that the split closes, so most of it is written before. The parts would inherit compactions
    // too, and those begin only when a file is closed.
    await files.flushMemtable(writeTimeoutMs);
    await storage().compacted({ mayUseReserve: true });
    if (!this.#isStable() || storage().pendingCompactions > 0) return;
    // Only now: meanwhile the group may have split by an earlier attempt, and the plan may name other parts or none.
    const parts = agreed.partsOf(raft.group);
    if (parts === undefined) return;
    const { encoderVersion } = agreed;
    const digestVersion = agreedDigestVersion(agreed);
    const payload = encodeSplit({ epoch: storage().epoch, encoderVersion, digestVersion, parts });
    await raft.propose({ kind: EntryKind.SPLIT, session: 0, sequence: 0, payload }, writeTimeoutMs);
  }
}
