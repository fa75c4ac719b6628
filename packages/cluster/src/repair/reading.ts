import {
  ByteRate,
  type Clock,
  type Compute,
  Deadline,
  type Disk,
  type Kv,
  META_GROUP,
  type RingtideError,
  sleep,
} from "@ringtide/common";
import type { RaftLog } from "@ringtide/raftlog";
import { DIGEST_WHOLE_FILE, digestFile } from "@ringtide/tsfile";
import type { Replicas } from "../group/replicas.ts";
import { findDamage, isKnownDamage } from "./file-check.ts";
import type { FileRepair } from "./file-repair.ts";
import { type Finding, isAfter, type Job, type Place, type Work } from "./job.ts";

export interface ReadingParts {
  readonly replicas: Replicas;
  readonly fileRepair: Pick<FileRepair, "troubleWith" | "retry">;
  readonly kv: Pick<Kv, "findDamage">;
  readonly log: Pick<RaftLog, "findDamage" | "sizeBytes">;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly compute: Compute;
}

const LOOK_MS = 200;
/** Long enough for a node that supplies blocks to restart. */
const MAX_WAIT_MS = 60_000;
const BEHIND_ALL_FILES = Number.MAX_SAFE_INTEGER;
const STORE: Place = { group: BEHIND_ALL_FILES, name: "kv" };
const LOG: Place = { group: BEHIND_ALL_FILES, name: "log" };

interface FilePlace extends Place {
  readonly sizeBytes: number;
}

/** This node's data files that a job covers, in the order of processing. */
function filesOf(replicas: Replicas, { groups }: Job): readonly FilePlace[] {
  const meant = Array.from(replicas).filter(({ raft }) => groups?.includes(raft.group) !== false);
  return meant
    .flatMap(({ raft: { group }, storage }) =>
      (storage?.files() ?? []).map(({ name, sizeBytes }) => ({ group, name, sizeBytes })),
    )
    .sort((a, b) => (isAfter(a, b) ? 1 : -1));
}

/**
 * Reads and verifies all of this node's data in the job's groups. Damaged data files are marked, so the node repairs
 * them even if the job is stopped.
 */
export async function readAll(work: Work, parts: ReadingParts): Promise<void> {
  const { job, signal, through } = work;
  const files = filesOf(parts.replicas, job).filter((place) => isAfter(place, through));
  // The store and the log are shared by all groups, so only a job on all groups reads them.
  const logBytes = job.groups === undefined && isAfter(LOG, through) ? parts.log.sizeBytes() : 0;
  let leftBytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, logBytes);
  work.left(leftBytes);
  const rate = job.bytesPerSecond === undefined ? undefined : new ByteRate(parts.clock, job.bytesPerSecond);
  const digestOf = digester(parts, rate, signal);
  for (const { group, name, sizeBytes } of files) {
    signal.throwIfAborted();
    const replica = parts.replicas.get(group);
    const isDamaged = replica !== undefined && (await findDamage(replica, name, digestOf, signal));
    leftBytes -= sizeBytes;
    work.left(leftBytes);
    await work.passed({ group, name }, sizeBytes, isDamaged ? { what: "file", group, text: name } : undefined);
  }
  if (job.groups !== undefined) return;
  const asFinding = (what: Finding["what"], damage: RingtideError | undefined) =>
    damage === undefined ? undefined : { what, text: damage.message };
  if (isAfter(STORE, through)) await work.passed(STORE, 0, asFinding("store", await parts.kv.findDamage()));
  if (!isAfter(LOG, through)) return;
  const passed = (bytes: number) => rate?.passed(bytes, signal) ?? Promise.resolve();
  const damage = await parts.log.findDamage({ compute: parts.compute, signal, passed });
  work.left(0);
  await work.passed(LOG, logBytes, asFinding("log", damage));
}

/** Marks the files among the findings that are still damaged. */
export async function readAgain(found: readonly Finding[], parts: ReadingParts, signal: AbortSignal): Promise<void> {
  const digestOf = digester(parts, undefined, signal);
  for (const { what, group = META_GROUP, text } of found) {
    const replica = parts.replicas.get(group);
    if (what === "file" && replica !== undefined) await findDamage(replica, text, digestOf, signal);
  }
}

/** Digests in the worker thread, unless the rate is limited: pausing that thread would delay compactions. */
function digester({ disk, compute }: ReadingParts, rate: ByteRate | undefined, signal: AbortSignal) {
  if (rate === undefined) return (path: string) => compute.run(DIGEST_WHOLE_FILE, path, { signal });
  const pause = (bytes: number) => rate.passed(bytes, signal);
  return async (path: string) => (await digestFile(disk, path, pause)).digest;
}

/** Waits until every damaged file is repaired or cannot be: without limit for disk space, and 1 min for peers. */
export async function untilRepaired(work: Work, { replicas, fileRepair, clock }: ReadingParts): Promise<void> {
  const waitDeadline = new Deadline(clock, MAX_WAIT_MS);
  const damagedNow = () =>
    filesOf(replicas, work.job).filter(({ group, name }) => isKnownDamage(replicas.require(group), name));
  for (const { group, name } of damagedNow()) fileRepair.retry(group, name);
  for (;;) {
    const damaged = damagedNow();
    const troubles = damaged.map(({ name }) => fileRepair.troubleWith(name));
    const isFinal = (trouble: RingtideError | undefined) =>
      trouble !== undefined && trouble.code !== "DISK_FULL" && (trouble.code === "DISK_CORRUPT" || waitDeadline.isOver);
    if (troubles.every(isFinal)) break;
    work.left(damaged.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
    work.waitsFor(troubles.find((trouble) => trouble !== undefined && !isFinal(trouble))?.message);
    await sleep(clock, LOOK_MS, work.signal);
  }
  work.left(0);
}
