import { NEWEST_CLUSTER_VERSION, RestoredMeta } from "@ringtide/cluster";
import { RingtideError, VERSION } from "@ringtide/common";
import { checkManifest, type SlotRun, type SnapshotManifest, STATE_FILE } from "@ringtide/engine";
import {
  BACKUP_READ_BYTES,
  type BackedUpCluster,
  type LinkedFile,
  type LinkedGroup,
  type NamedFile,
} from "@ringtide/proto";
import { fields, listOf, malformed, optional, type Shape, text, whole } from "./shapes.ts";

/** A data group's contents up to one log position. */
export interface BackedUpGroup extends LinkedGroup {
  readonly group: number;
  readonly epoch: number;
  readonly slots: readonly SlotRun[];
  /** The approximate time at which the group was at that position. */
  readonly takenMs: number;
  /** The state file, split into parts. Most parts are unchanged in the next backup. */
  readonly stateParts: readonly NamedFile[];
}

/** Describes the contents of a backup. The backup exists once its manifest does. */
export interface Manifest {
  readonly kind: "backup";
  /** A random id. */
  readonly id: string;
  /** The number of the last prune step before this backup, or 0. */
  readonly tidying: number;
  /** The Ringtide version that created the backup. */
  readonly release: string;
  readonly cluster: BackedUpCluster;
  /** The backup contains everything acknowledged before this time. */
  readonly beganMs: number;
  /** The number of the newest step when the run started. If runs overlap, the last to finish may have older rows. */
  readonly beganAfter: number;
  /** When the last group was captured. Data deleted before this time may be missing. */
  readonly takenMs: number;
  /** The meta group's state after all groups were captured, as JSON. */
  readonly meta: string;
  readonly groups: readonly BackedUpGroup[];
}

export interface Backup extends Manifest {
  /** The manifest's step number in the repository. */
  readonly number: number;
}

export type Begun = Pick<Backup, "number" | "beganAfter" | "beganMs">;

/** A prune step. It records what will be removed, before anything is. */
export interface Tidying {
  readonly kind: "tidying";
  /** A random id. */
  readonly id: string;
  /** The earlier backups that remain. */
  readonly keeps: readonly number[];
  /** The uploads that backups must no longer rely on. */
  readonly removes: readonly string[];
}

/** Backups and prunes share one numbered sequence, so the writer of a step knows all earlier steps. */
export type Step = Manifest | Tidying;

export const FORMAT = 1;
/** The latest time that a `Date` can represent. */
const LAST_MS = 8.64e15;
const MAX_SLOTS = 2 ** 24;
const MAX_FILE_BYTES = 2 ** 42;

const TICKS = text(/^-?\d{1,19}$/);
const FILE = { name: text(), sizeBytes: whole(0, MAX_FILE_BYTES), digest: text(/^[0-9a-f]{16}$/) };

const slotRun: Shape<SlotRun> = (value, where) => {
  const [from = 0, to = 0] = listOf(whole())(value, where);
  if (from >= to) throw malformed(where, "is not a valid slot range");
  return [from, to];
};

const GROUP = fields<BackedUpGroup>({
  ...{ group: whole(1, 2 ** 32 - 1), epoch: whole(), slots: listOf(slotRun), takenMs: whole(0, LAST_MS) },
  ...{ index: whole(1, 2 ** 52), groupState: text(), state: fields<NamedFile>(FILE) },
  stateParts: listOf(fields<NamedFile>({ ...FILE, sizeBytes: whole(1, BACKUP_READ_BYTES) })),
  files: listOf(fields<LinkedFile>({ ...FILE, points: whole(), devices: whole(), from: TICKS, to: TICKS })),
});

const CLUSTER = fields<BackedUpCluster>({
  ...{ uuid: text(), firstUuid: text(), name: text(), precision: text(/^(ms|us|ns)$/) },
  slotStrategy: fields({ name: text<"device-hash">(/^device-hash$/), slotCount: whole(1, MAX_SLOTS), salt: whole() }),
  ...{ version: whole(), formedAtVersion: optional(whole()) },
});

const MANIFEST = fields<Manifest>({
  ...{ kind: text(/^backup$/), id: text(), tidying: whole(), release: text(), cluster: CLUSTER },
  ...{ beganMs: whole(0, LAST_MS), beganAfter: whole(), takenMs: whole(0, LAST_MS) },
  ...{ meta: text(), groups: listOf(GROUP) },
});

/** The fields of the meta state that the backup tools use. */
const META = fields<Pick<RestoredMeta, "storageGroups" | "ttls" | "lastPart">>({
  ...{ storageGroups: listOf(text()), lastPart: optional(whole(0, 2 ** 32 - 1)) },
  ttls: listOf(fields({ path: text(), ttlMs: whole(1) })),
});

const TIDYING = fields<Tidying>({ kind: text(), id: text(), keeps: listOf(whole()), removes: listOf(text()) });

/** Validates a step. Throws FORMAT_UNKNOWN if a newer release wrote it, and FRAME_MALFORMED if it is invalid. */
export function checkStep(value: unknown): Step {
  const { format } = fields<{ format: number }>({ format: whole() })(value, "step");
  if (format > FORMAT) throw ofNewerRelease(`it uses format ${format}`);
  if ((value as Partial<Step>).kind === "tidying") return TIDYING(value, "tidying");
  const manifest = MANIFEST(value, "manifest");
  const { cluster, groups, release } = manifest;
  if (cluster.version > NEWEST_CLUSTER_VERSION) throw ofNewerRelease(`it was written by release ${release}`);
  if (new Set(groups.map(({ group }) => group)).size < groups.length)
    throw malformed("manifest", "lists a group twice");
  if (!coversAll(groups, cluster.slotStrategy.slotCount))
    throw malformed("manifest", "does not cover each slot exactly once");
  for (const group of groups) {
    checkManifest(snapshotOf(group), group.group);
    if (group.state.name !== STATE_FILE || bytesOf(group.stateParts) !== group.state.sizeBytes)
      throw malformed("manifest", `has an incomplete state file for group ${group.group}`);
  }
  META(metaOf(manifest), "manifest.meta");
  return manifest;
}

export function ofNewerRelease(why: string): RingtideError {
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
