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

/** A key-value store value is limited to 1 MiB. */
const PART_BYTES = 512 * 1024;
const DIGITS = 6;

function keyOf(name: string, part: number): Uint8Array {
  return utf8Bytes(`${name}/${String(part).padStart(DIGITS, "0")}`);
}

/** Reads a value that `writeParts` wrote, with its number of parts. Returns undefined if there is none. */
export async function readParts(
  kv: Kv,
  name: string,
): Promise<{ readonly value: Uint8Array; readonly count: number } | undefined> {
  const parts: Uint8Array[] = [];
  for await (const [, value] of kv.entries({ from: keyOf(name, 0), to: utf8Bytes(`${name}0`) })) parts.push(value); // "0" follows "/"
  return parts.length === 0 ? undefined : { value: concatBytes(parts), count: parts.length };
}

/**
 * Atomically and durably writes a value of any size in parts, and removes any surplus of the `oldCount` previous parts.
 * Returns the new number of parts.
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
/** A checkpoint is written after this many entries, or after more if each would otherwise cost over `BYTES_PER_ENTRY`. */
const CHECKPOINT_ENTRIES = 256;
const BYTES_PER_ENTRY = 256;
/** A state of up to this size is written after every new user or grant. */
const SMALL_BYTES = 16 * 1024;

/** The meta state and its durable checkpoint. */
export class MetaStore implements StateMachine {
  readonly state: MetaState;
  /** The state is too small to exhaust memory. */
  readonly isFull = false;
  readonly isFullForLeader = false;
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
  /** The size of the last checkpoint that this process has written, and its value of `Access.changes`. */
  #saved: { readonly sizeBytes: number; readonly accessChanges: number };

  private constructor(kv: Kv, disk: Disk, state: MetaState, parts: number, logger: Logger) {
    const groupState = decodeGroupState(state.groupState, "meta checkpoint");
    this.#kv = kv;
    this.#disk = disk;
    this.#parts = parts;
    this.state = state;
    this.#logger = logger;
    this.#saved = { sizeBytes: 0, accessChanges: state.access.changes };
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
   * The position of the in-memory state; `index` is the last applied entry. The term is undefined if the state comes
   * from an old checkpoint without one.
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
    const dueEntries = Math.max(CHECKPOINT_ENTRIES, this.#saved.sizeBytes / BYTES_PER_ENTRY);
    if (entry.index - this.#checkpoint.index >= dueEntries || this.#isUrgent(before)) this.checkpoint();
    return outcome;
  }

  /** True if the checkpoint lacks a user or a grant. In a large state, the caller collects them for a second. */
  get lacksAccess(): boolean {
    return this.state.access.changes !== this.#saved.accessChanges;
  }

  #isUrgent(neededBefore: string): boolean {
    return this.#neededAtStart !== neededBefore || (this.lacksAccess && this.#saved.sizeBytes <= SMALL_BYTES);
  }

  /** Starts to write a checkpoint, unless one is being written or nothing has changed. */
  checkpoint(): void {
    if (this.#saving !== undefined || this.state.appliedIndex === this.#checkpoint.index) return;
    const before = this.#neededAtStart;
    const accessChanges = this.state.access.changes;
    this.#saving = this.#save().finally(() => {
      this.#saving = undefined;
      const hasNewAccess = this.state.access.changes !== accessChanges;
      if (this.#neededAtStart !== before || (hasNewAccess && this.#isUrgent(before))) this.checkpoint();
    });
  }

  /**
   * A fingerprint of the state that a node needs after a crash, before it hears from others: withdrawn access,
   * read-only mode, whether templates exist, and the cluster version. The node may already lead a data group by then,
   * and would otherwise write entries for an older cluster version.
   */
  get #neededAtStart(): string {
    const { access, isReadOnly, clusterVersion, templates } = this.state;
    return `${access.restrictions} ${isReadOnly} ${clusterVersion} ${templates.isEmpty}`;
  }

  async #save(): Promise<void> {
    const index = this.state.appliedIndex;
    const groupState = this.#groupState;
    const accessChanges = this.state.access.changes;
    try {
      const encoded = this.state.encode(encodeGroupState(groupState));
      this.#parts = await writeParts(this.#kv, SNAPSHOT_NAME, encoded, this.#parts);
      this.#checkpoint = { index, groupState };
      this.#saved = { sizeBytes: encoded.length, accessChanges };
    } catch (error) {
      // Any store failure other than a full disk has already terminated the node.
      const { code, message } = asRingtideError(error);
      const then = code === "DISK_FULL" ? "; retrying later" : "";
      this.#logger.error(`could not write the meta checkpoint${then}`, { code, reason: message });
    }
  }

  /** Writes the current state as one file into `directory`. */
  async exportSnapshot(directory: string): Promise<SnapshotManifest> {
    const groupState = encodeGroupState(this.#groupState);
    const index = this.state.appliedIndex;
    const state = this.state.encode(groupState);
    await this.#disk.replaceFile(`${directory}/${SNAPSHOT_FILE}`, state);
    const file = { name: SNAPSHOT_FILE, sizeBytes: state.length, digest: await digestOf(state) };
    return { format: 1, group: META_GROUP, index, groupState: hexText(groupState), files: [file] };
  }

  /**
   * Durably replaces the state with a snapshot. Throws DISK_CORRUPT, and changes nothing, if the file does not match
   * the manifest.
   */
  async install(directory: string, manifest: SnapshotManifest): Promise<void> {
    while (this.#saving !== undefined) await this.#saving;
    // Block checkpoints meanwhile, so that one of the old state cannot overwrite the new state.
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
    this.#saved = { sizeBytes: state.length, accessChanges: this.state.access.changes };
    const groupState = decodeGroupState(this.state.groupState, "meta snapshot");
    this.#checkpoint = { index: this.state.appliedIndex, groupState };
    this.#configuration = groupState?.configuration ?? initialConfiguration(this.state);
    this.#term = groupState?.term;
  }

  async close(): Promise<void> {
    while (this.#saving !== undefined) await this.#saving;
  }
}

/** Gives access to the stored state of the meta group while it is not open. */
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

/** A meta snapshot is one small file. It is always fetched, and is verified in full before anything changes. */
export const SMALL_SNAPSHOT: Pick<SnapshotInstaller, "present" | "check"> = {
  present: async () => new Set(),
  check: async (_, { files }) => files,
};

async function readSnapshot(disk: Disk, directory: string, manifest: SnapshotManifest): Promise<Uint8Array> {
  const path = `${directory}/${SNAPSHOT_FILE}`;
  const state = await disk.readFile(path);
  if ((await digestOf(state)) === manifest.files.find(({ name }) => name === SNAPSHOT_FILE)?.digest) return state;
  throw new RingtideError("DISK_CORRUPT", `${path} does not match the snapshot's manifest`);
}

function initialConfiguration(state: MetaState): Configuration {
  return { voters: state.foundersOf(META_GROUP), votersOutgoing: [], learners: [] };
}

async function digestOf(bytes: Uint8Array): Promise<string> {
  const digest = await createDigest();
  digest.update(bytes);
  return digest.hex();
}
