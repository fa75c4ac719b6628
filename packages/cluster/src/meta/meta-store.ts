import {
  asRingtideError,
  concatBytes,
  type Disk,
  hexText,
  type Kv,
  type KvChange,
  type Logger,
  META_GROUP,
  RingtideError,
  utf8Bytes,
} from "@ringtide/common";
import type { ApplyOutcome, SnapshotManifest } from "@ringtide/engine";
import { type Configuration, decodeConfiguration, type Entry, EntryKind } from "@ringtide/raft";
import { createDigest } from "@ringtide/tsfile";
import type { FormationRecord } from "../base/members.ts";
import type { StateMachine } from "../group/applier.ts";
import type { SnapshotInstaller, StoredReplica } from "../group/group-replica.ts";
import { decodeGroupState, encodeGroupState, type GroupState } from "../group/group-state.ts";
import { MetaState } from "./state.ts";

/** A value of a Kv has at most 1 MiB. */
const PART_BYTES = 512 * 1024;
const DIGITS = 6;

function keyOf(name: string, part: number): Uint8Array {
  return utf8Bytes(`${name}/${String(part).padStart(DIGITS, "0")}`);
}

/** Reads the value that `writeParts` wrote, and its number of parts. Undefined when there is none. */
export async function readParts(
  kv: Kv,
  name: string,
): Promise<{ readonly value: Uint8Array; readonly count: number } | undefined> {
  const parts: Uint8Array[] = [];
  for await (const [, value] of kv.entries({ from: keyOf(name, 0), to: utf8Bytes(`${name}0`) })) parts.push(value); // "0" follows "/"
  return parts.length === 0 ? undefined : { value: concatBytes(parts), count: parts.length };
}

/**
 * Writes a value of any size in parts and removes what is left of the `oldCount` parts of the value before. Atomic and
 * durable. Returns the new number of parts.
 */
export async function writeParts(kv: Kv, name: string, value: Uint8Array, oldCount: number): Promise<number> {
  const changes: KvChange[] = [];
  const count = Math.max(1, Math.ceil(value.length / PART_BYTES));
  for (let part = 0; part < count; part++) {
    changes.push({
      op: "put",
      key: keyOf(name, part),
      value: value.subarray(part * PART_BYTES, (part + 1) * PART_BYTES),
    });
  }
  for (let part = count; part < oldCount; part++) changes.push({ op: "delete", key: keyOf(name, part) });
  await kv.write(changes, { sync: true });
  return count;
}

const SNAPSHOT_NAME = "meta/state";
const SNAPSHOT_FILE = "state";
/** A checkpoint is written after at most this many entries. */
const CHECKPOINT_ENTRIES = 256;

/** The meta state and its durable checkpoint. */
export class MetaStore implements StateMachine {
  readonly state: MetaState;
  /** The state is too small to use up memory. */
  readonly isFull = false;
  readonly isSplitting = false;
  readonly #kv: Kv;
  readonly #disk: Disk;
  readonly #logger: Logger;
  /** The members at the last applied entry. Before the first entry, those of the formation record. */
  #configuration: Configuration;
  #term: number | undefined;
  /** The last checkpoint. Its index is 0 before the first one. */
  #checkpoint: { readonly index: number; readonly groupState: GroupState | undefined };
  #saving: Promise<void> | undefined;
  /** Number of parts of the checkpoint in the key-value store. */
  #parts: number;

  private constructor(kv: Kv, disk: Disk, state: MetaState, parts: number, logger: Logger) {
    const groupState = decodeGroupState(state.groupState, "meta checkpoint");
    this.#kv = kv;
    this.#disk = disk;
    this.#parts = parts;
    this.state = state;
    this.#logger = logger;
    this.#checkpoint = { index: state.appliedIndex, groupState };
    this.#configuration = groupState?.configuration ?? initialConfiguration(state);
    this.#term = groupState?.term;
  }

  static async open(kv: Kv, disk: Disk, formation: FormationRecord, logger: Logger): Promise<MetaStore> {
    const saved = await readParts(kv, SNAPSHOT_NAME);
    return new MetaStore(kv, disk, new MetaState(formation, saved?.value), saved?.count ?? 0, logger);
  }

  get checkpointIndex(): number {
    return this.#checkpoint.index;
  }

  get checkpointState(): GroupState | undefined {
    return this.#checkpoint.groupState;
  }

  /**
   * Position of the state in memory: the next entry to apply is the one after `index`. The term is undefined when the
   * state comes from an old checkpoint without a term.
   */
  get applied(): { readonly index: number; readonly term: number | undefined; readonly configuration: Configuration } {
    return { index: this.state.appliedIndex, term: this.#term, configuration: this.#configuration };
  }

  get #groupState(): GroupState {
    return { term: this.#term ?? 0, configuration: this.#configuration };
  }

  apply(entry: Entry): ApplyOutcome {
    if (entry.kind === EntryKind.CONFIG_CHANGE) this.#configuration = decodeConfiguration(entry.payload);
    const before = this.#neededAtStart;
    const outcome = this.state.apply(entry);
    this.#term = entry.term;
    const isDue = entry.index - this.#checkpoint.index >= CHECKPOINT_ENTRIES || this.#neededAtStart !== before;
    if (isDue) this.checkpoint();
    return outcome;
  }

  /** Starts to write a checkpoint, unless one is being written or nothing has changed. */
  checkpoint(): void {
    if (this.#saving !== undefined || this.state.appliedIndex === this.#checkpoint.index) return;
    const before = this.#neededAtStart;
    this.#saving = this.#save().finally(() => {
      this.#saving = undefined;
      if (this.#neededAtStart !== before) this.checkpoint();
    });
  }

  /**
   * What a node has to know after a crash, before it hears of others: users and passwords, that the cluster is read-only
   * or has templates, and what all members know. It may lead a data group by then, and would write entries as for an older
   * cluster.
   */
  get #neededAtStart(): string {
    const { access, isReadOnly, clusterVersion, templates } = this.state;
    return `${access.changes} ${isReadOnly} ${clusterVersion} ${templates.isEmpty}`;
  }

  async #save(): Promise<void> {
    const index = this.state.appliedIndex;
    const groupState = this.#groupState;
    try {
      const encoded = this.state.encode(encodeGroupState(groupState));
      this.#parts = await writeParts(this.#kv, SNAPSHOT_NAME, encoded, this.#parts);
      this.#checkpoint = { index, groupState };
    } catch (error) {
      // A store that failed otherwise than for want of room has ended the node already.
      const { code, message } = asRingtideError(error);
      const then = code === "DISK_FULL" ? "; it is tried again later" : "";
      this.#logger.error(`could not write the meta checkpoint${then}`, { code, reason: message });
    }
  }

  /** Writes the present state as one file into `directory`. */
  async exportSnapshot(directory: string): Promise<SnapshotManifest> {
    const groupState = encodeGroupState(this.#groupState);
    const index = this.state.appliedIndex;
    const state = this.state.encode(groupState);
    await this.#disk.replaceFile(`${directory}/${SNAPSHOT_FILE}`, state);
    const file = { name: SNAPSHOT_FILE, sizeBytes: state.length, digest: await digestOf(state) };
    return { format: 1, group: META_GROUP, index, groupState: hexText(groupState), files: [file] };
  }

  /**
   * Replaces the state by that of a snapshot, durably. DISK_CORRUPT when the file is not what the manifest says: then
   * nothing has changed.
   */
  async install(directory: string, manifest: SnapshotManifest): Promise<void> {
    while (this.#saving !== undefined) await this.#saving;
    // Blocks checkpoints meanwhile: one of the old state must not overwrite the new state.
    const installing = this.#install(directory, manifest).finally(() => {
      this.#saving = undefined;
    });
    this.#saving = installing.catch(() => undefined);
    await installing;
  }

  async #install(directory: string, manifest: SnapshotManifest): Promise<void> {
    const state = await readSnapshot(this.#disk, directory, manifest);
    this.#parts = await writeParts(this.#kv, SNAPSHOT_NAME, state, this.#parts);
    this.state.restore(state);
    const groupState = decodeGroupState(this.state.groupState, "meta snapshot");
    this.#checkpoint = { index: this.state.appliedIndex, groupState };
    this.#configuration = groupState?.configuration ?? initialConfiguration(this.state);
    this.#term = groupState?.term;
  }

  async close(): Promise<void> {
    while (this.#saving !== undefined) await this.#saving;
  }
}

/** What disk and key-value store hold of the meta group while it is not open. */
export function storedMetaGroup(kv: Kv, disk: Disk, formation: FormationRecord): StoredReplica {
  return {
    checkpointIndex: async () => new MetaState(formation, (await readParts(kv, SNAPSHOT_NAME))?.value).appliedIndex,
    ...SMALL_SNAPSHOT,
    install: async (directory, manifest) => writeMetaState(kv, await readSnapshot(disk, directory, manifest)),
  };
}

/** Replaces the checkpoint of a meta group that is not open, durably. */
export async function writeMetaState(kv: Kv, state: Uint8Array): Promise<void> {
  await writeParts(kv, SNAPSHOT_NAME, state, (await readParts(kv, SNAPSHOT_NAME))?.count ?? 0);
}

/**
 * A snapshot of the meta group is one small file. It is always fetched, and read as a whole before anything changes.
 */
export const SMALL_SNAPSHOT: Pick<SnapshotInstaller, "present" | "check"> = {
  present: async () => new Set(),
  check: async (_, { files }) => files,
};

async function readSnapshot(disk: Disk, directory: string, manifest: SnapshotManifest): Promise<Uint8Array> {
  const path = `${directory}/${SNAPSHOT_FILE}`;
  const state = await disk.readFile(path);
  if ((await digestOf(state)) === manifest.files.find(({ name }) => name === SNAPSHOT_FILE)?.digest) return state;
  throw new RingtideError("DISK_CORRUPT", `${path} is not the file of the snapshot's manifest`);
}

function initialConfiguration(state: MetaState): Configuration {
  return { voters: state.foundersOf(META_GROUP), votersOutgoing: [], learners: [] };
}

async function digestOf(bytes: Uint8Array): Promise<string> {
  const digest = await createDigest();
  digest.update(bytes);
  return digest.hex();
}
