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

/** What a backup has of a data group: all up to one position of its log. */
export interface BackedUpGroup extends LinkedGroup {
  readonly group: number;
  readonly epoch: number;
  readonly slots: readonly SlotRun[];
  /** About when it was at that position. */
  readonly takenMs: number;
  /** The state file in parts. Most of them are the same in the next backup. */
  readonly stateParts: readonly NamedFile[];
}

/** Says what a backup has. Without it there is no backup. */
export interface Manifest {
  readonly kind: "backup";
  /** Random. */
  readonly id: string;
  /** The number of the last tidying before it. 0: there was none. */
  readonly tidying: number;
  /** Of the program that has made it. */
  readonly release: string;
  readonly cluster: BackedUpCluster;
  /** It has all that was acknowledged before this time. */
  readonly beganMs: number;
  /** The number of the last step when it began. Of runs that overlap, the one that ends last may have the older rows. */
  readonly beganAfter: number;
  /** When all groups were taken. What was deleted until then may be missing. */
  readonly takenMs: number;
  /** The state of the meta group after all groups were taken, as JSON. */
  readonly meta: string;
  readonly groups: readonly BackedUpGroup[];
}

export interface Backup extends Manifest {
  /** Its place among the steps of its repository. */
  readonly number: number;
}

export type Begun = Pick<Backup, "number" | "beganAfter" | "beganMs">;

/** Says what goes, before anything is removed. */
export interface Tidying {
  readonly kind: "tidying";
  /** Random. */
  readonly id: string;
  /** Of the backups before it, only these are left. */
  readonly keeps: readonly number[];
  /** Uploads on which no backup may count any more. */
  readonly removes: readonly string[];
}

/** Backups and tidyings take the numbers of one sequence. So each knows all that came before it. */
export type Step = Manifest | Tidying;

export const FORMAT = 1;
/** The latest time that a `Date` takes. */
const LAST_MS = 8.64e15;
const MAX_SLOTS = 2 ** 24;
const MAX_FILE_BYTES = 2 ** 42;

const TICKS = text(/^-?\d{1,19}$/);
const FILE = { name: text(), sizeBytes: whole(0, MAX_FILE_BYTES), digest: text(/^[0-9a-f]{16}$/) };

const slotRun: Shape<SlotRun> = (value, where) => {
  const [from = 0, to = 0] = listOf(whole())(value, where);
  if (from >= to) throw malformed(where, "is no run of slots");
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

/** What the programs use of it. */
const META = fields<Pick<RestoredMeta, "storageGroups" | "ttls" | "lastPart">>({
  ...{ storageGroups: listOf(text()), lastPart: optional(whole(0, 2 ** 32 - 1)) },
  ttls: listOf(fields({ path: text(), ttlMs: whole(1) })),
});

const TIDYING = fields<Tidying>({ kind: text(), id: text(), keeps: listOf(whole()), removes: listOf(text()) });

/** FORMAT_UNKNOWN for what a newer release has written, FRAME_MALFORMED for what is no step. */
export function checkStep(value: unknown): Step {
  const { format } = fields<{ format: number }>({ format: whole() })(value, "step");
  if (format > FORMAT) throw ofNewerRelease(`it has format ${format}`);
  if ((value as Partial<Step>).kind === "tidying") return TIDYING(value, "tidying");
  const manifest = MANIFEST(value, "manifest");
  const { cluster, groups, release } = manifest;
  if (cluster.version > NEWEST_CLUSTER_VERSION) throw ofNewerRelease(`it is of release ${release}`);
  if (new Set(groups.map(({ group }) => group)).size < groups.length) throw malformed("manifest", "has a group twice");
  if (!coversAll(groups, cluster.slotStrategy.slotCount)) throw malformed("manifest", "has not each slot once");
  for (const group of groups) {
    checkManifest(snapshotOf(group), group.group);
    if (group.state.name !== STATE_FILE || bytesOf(group.stateParts) !== group.state.sizeBytes)
      throw malformed("manifest", `has not all of the state of group ${group.group}`);
  }
  META(metaOf(manifest), "manifest.meta");
  return manifest;
}

export function ofNewerRelease(why: string): RingtideError {
  return new RingtideError("FORMAT_UNKNOWN", `${why}, which is newer than this release ${VERSION}: use the newer one`);
}

/** Sorts backups by their beginning, the latest first. Clocks are asked only about runs that overlap. */
export function latestFirst(a: Begun, b: Begun): number {
  return b.beganAfter - a.beganAfter || b.beganMs - a.beganMs || b.number - a.number;
}

/** True when the groups have each slot once. */
export function coversAll(groups: readonly Pick<BackedUpGroup, "slots">[], slotCount: number): boolean {
  const runs = groups.flatMap(({ slots }) => slots).sort(([a], [b]) => a - b);
  return runs.every(([from], i) => from === (runs[i - 1]?.[1] ?? 0)) && runs.at(-1)?.[1] === slotCount;
}

export function metaOf({ meta }: Pick<Manifest, "meta">, how?: { readonly withoutTtl: boolean }): RestoredMeta {
  return new RestoredMeta(meta, how);
}

/** The group as a replica would have sent it to another. */
export function snapshotOf({ group, index, groupState, files, state }: BackedUpGroup): SnapshotManifest {
  return { format: 1, group, index, groupState, files: [...files, state] };
}

/** All that has to be in the store for these groups. Groups that have split off from one another may share files. */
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

/** Size of the files of a backup, before they are compressed. */
export function sizeOf({ groups }: Pick<Manifest, "groups">): number {
  return bytesOf(filesOf(groups));
}
