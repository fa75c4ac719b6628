import { NEWEST_CLUSTER_VERSION, RestoredMeta } from "@ringtide/cluster";
import { RingtideError, VERSION } from "@ringtide/common";
import { parseWith } from "@ringtide/common/schema";
import { checkManifest, type SlotRun, type SnapshotManifest, STATE_FILE } from "@ringtide/engine";
import { BACKUP_READ_BYTES, type BackedUpCluster, type LinkedGroup, type NamedFile } from "@ringtide/proto";
import * as v from "valibot";

export const FORMAT = 1;
/** The latest time that a `Date` can represent. */
const LAST_MS = 8.64e15;
const MAX_SLOTS = 2 ** 24;
const MAX_FILE_BYTES = 2 ** 42;

function integer(min = 0, max = Number.MAX_SAFE_INTEGER): v.GenericSchema<number> {
  const message = `must be an integer from ${min} to ${max}`;
  return v.pipe(v.number(message), v.integer(message), v.minValue(min, message), v.maxValue(max, message));
}

function listOf<Item>(item: v.GenericSchema<unknown, Item>): v.GenericSchema<unknown, readonly Item[]> {
  return v.array(item);
}

const TICKS = v.pipe(v.string(), v.regex(/^-?\d{1,19}$/));
const DIGEST = v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/));
const FILE = { name: v.string(), sizeBytes: integer(0, MAX_FILE_BYTES), digest: DIGEST };

const SLOT_RUN = v.pipe(
  v.array(integer()),
  v.transform(([from = 0, to = 0]): SlotRun => [from, to]),
  v.check(([from, to]) => from < to, "is not a valid slot range"),
);

const GROUP = v.object({
  group: integer(1, 2 ** 32 - 1),
  epoch: integer(),
  slots: listOf(SLOT_RUN),
  /** The approximate time at which the group was at `index`. */
  takenMs: integer(0, LAST_MS),
  index: integer(1, 2 ** 52),
  groupState: v.string(),
  state: v.object(FILE),
  /** The state file, split into parts. Most parts are unchanged in the next backup. */
  stateParts: listOf(v.object({ ...FILE, sizeBytes: integer(1, BACKUP_READ_BYTES) })),
  files: listOf(v.object({ ...FILE, points: integer(), devices: integer(), from: TICKS, to: TICKS })),
}) satisfies v.GenericSchema<unknown, LinkedGroup>;

/** A data group's contents up to one log position. */
export type BackedUpGroup = Readonly<v.InferOutput<typeof GROUP>>;

const CLUSTER = v.object({
  uuid: v.string(),
  firstUuid: v.string(),
  name: v.string(),
  precision: v.picklist(["ms", "us", "ns"]),
  slotStrategy: v.object({ name: v.literal("device-hash"), slotCount: integer(1, MAX_SLOTS), salt: integer() }),
  version: integer(),
  formedAtVersion: v.optional(integer()),
} satisfies Record<keyof BackedUpCluster, v.GenericSchema>);

const MANIFEST = v.object({
  kind: v.literal("backup"),
  /** A random id. */
  id: v.string(),
  /** The number of the last prune step before this backup, or 0. */
  tidying: integer(),
  /** The Ringtide version that created the backup. */
  release: v.string(),
  cluster: CLUSTER,
  /** The backup contains everything acknowledged before this time. */
  beganMs: integer(0, LAST_MS),
  /** The number of the newest step when the run started. If runs overlap, the last to finish may have older rows. */
  beganAfter: integer(),
  /** When the last group was captured. Data deleted before this time may be missing. */
  takenMs: integer(0, LAST_MS),
  /** The meta group's state after all groups were captured, as JSON. */
  meta: v.string(),
  groups: listOf(GROUP),
});

/** Describes the contents of a backup. The backup exists once its manifest does. */
export type Manifest = Readonly<v.InferOutput<typeof MANIFEST>>;

export interface Backup extends Manifest {
  /** The manifest's step number in the repository. */
  readonly number: number;
}

export type Begun = Pick<Backup, "number" | "beganAfter" | "beganMs">;

const TIDYING = v.object({
  kind: v.literal("tidying"),
  /** A random id. */
  id: v.string(),
  /** The earlier backups that remain. */
  keeps: listOf(integer()),
  /** The uploads that backups must no longer rely on. */
  removes: listOf(v.string()),
});

/** A prune step. It records what will be removed, before anything is. */
export type Tidying = Readonly<v.InferOutput<typeof TIDYING>>;

/** Backups and prunes share one numbered sequence, so the writer of a step knows all earlier steps. */
export type Step = Manifest | Tidying;

/** The fields of the meta state that the backup tools use. */
const META = v.object({
  storageGroups: listOf(v.string()),
  lastPart: v.optional(integer(0, 2 ** 32 - 1)),
  ttls: listOf(v.object({ path: v.string(), ttlMs: integer(1) })),
});

/** Call this before other validation, so that a newer format is not reported as damage. */
export function checkFormat(value: unknown, subject: string): void {
  const { format } = parseWith(v.object({ format: integer() }), value, "FRAME_MALFORMED", subject);
  if (format > FORMAT) throw ofNewerRelease(`it uses format ${format}`);
}

/** Validates a step. Throws FORMAT_UNKNOWN if a newer release wrote it, and FRAME_MALFORMED if it is invalid. */
export function checkStep(value: unknown): Step {
  checkFormat(value, "the step");
  const { kind } = value as Partial<Step>;
  if (kind === "tidying") return parseWith(TIDYING, value, "FRAME_MALFORMED", "the prune step");
  const manifest = parseWith(MANIFEST, value, "FRAME_MALFORMED", "the manifest");
  const { cluster, groups, release } = manifest;
  if (cluster.version > NEWEST_CLUSTER_VERSION) throw ofNewerRelease(`it was written by release ${release}`);
  if (new Set(groups.map(({ group }) => group)).size < groups.length) throw malformed("lists a group twice");
  if (!coversAll(groups, cluster.slotStrategy.slotCount)) throw malformed("does not cover each slot exactly once");
  for (const group of groups) {
    checkManifest(snapshotOf(group), group.group);
    if (group.state.name !== STATE_FILE || bytesOf(group.stateParts) !== group.state.sizeBytes)
      throw malformed(`has an incomplete state file for group ${group.group}`);
  }
  parseWith(META, metaOf(manifest), "FRAME_MALFORMED", "the manifest's meta state");
  return manifest;
}

function malformed(problem: string): RingtideError {
  return new RingtideError("FRAME_MALFORMED", `manifest ${problem}`);
}

function ofNewerRelease(why: string): RingtideError {
  return new RingtideError("FORMAT_UNKNOWN", `${why}, which is newer than this release (${VERSION}): upgrade Ringtide`);
}

/** Sorts backups by start, latest first. Clock times decide only between overlapping runs. */
export function latestFirst(a: Begun, b: Begun): number {
  return b.beganAfter - a.beganAfter || b.beganMs - a.beganMs || b.number - a.number;
}

/** Whether the groups cover each slot exactly once. */
export function coversAll(groups: readonly Pick<BackedUpGroup, "slots">[], slotCount: number): boolean {
  const runs = groups.flatMap(({ slots }) => slots).sort(([a], [b]) => a - b);
  return runs.every(([from], i) => from === (runs[i - 1]?.[1] ?? 0)) && runs.at(-1)?.[1] === slotCount;
}

export function metaOf({ meta }: Pick<Manifest, "meta">, how?: { readonly withoutTtl: boolean }): RestoredMeta {
  return new RestoredMeta(meta, how);
}

/** Describes the group as a Raft snapshot. */
export function snapshotOf({ group, index, groupState, files, state }: BackedUpGroup): SnapshotManifest {
  return { format: 1, group, index, groupState, files: [...files, state] };
}

/** Returns the distinct files that these groups need. The parts of a split group may share files. */
export function filesOf(groups: readonly BackedUpGroup[]): readonly NamedFile[] {
  const all = groups.flatMap(({ files, stateParts }) => [...files, ...stateParts]);
  return Array.from(new Map(all.map((file) => [identityOf(file), file])).values());
}

export function identityOf({ name, sizeBytes, digest }: NamedFile): string {
  return `${name}.${sizeBytes}.${digest}`;
}

export function bytesOf(files: readonly NamedFile[]): number {
  return files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** Returns the size of a backup's files before compression. */
export function sizeOf({ groups }: Pick<Manifest, "groups">): number {
  return bytesOf(filesOf(groups));
}
