import { type Disk, type DiskFile, type GroupNumber, groupName, makeDirectory, RingtideError } from "@ringtide/common";
import { type GroupLog, laterHardState, NO_HARD_STATE } from "./group-log.ts";
import { HardStateFile, type HardStates } from "./hard-state-file.ts";
import type { RaftLogOptions } from "./options.ts";
import { Replay } from "./replay.ts";
import { Segment, SegmentList, segmentName, segmentSequence } from "./segment.ts";
import { damage, type Gap, openSegmentFiles, SegmentWalk, type Walked } from "./segment-walk.ts";
import {
  readTruncations,
  TRUNCATION_FILE_NAME,
  TruncationFile,
  type Truncations,
  writeTruncations,
} from "./truncation-file.ts";

const COPY_BYTES = 1024 * 1024;

/**
 * Makes the end of the log durable before anything depends on it, by rewriting everything after the last mark. If an
 * fdatasync failed before the restart, the kernel may hold pages that it considers clean but that never reached the
 * disk.
 */
async function secureTail(disk: Disk, directory: string, segment: Segment, durableUpTo: number): Promise<void> {
  const { file, base, end } = segment;
  const size = end - base;
  if ((await file.sizeBytes()) > size) await file.truncate(size);
  await rewrite(file, Math.max(durableUpTo - base, 0), size);
  await file.datasync();
  await disk.syncDir(directory);
}

async function rewrite(file: DiskFile, from: number, to: number): Promise<void> {
  const bytes = new Uint8Array(Math.min(COPY_BYTES, to - from));
  for (let offset = from; offset < to; ) {
    const part = bytes.subarray(0, Math.min(bytes.length, to - offset));
    const count = await file.read(part, offset);
    if (count === 0) return;
    await file.write([part.subarray(0, count)], offset);
    offset += count;
  }
}

interface SideFiles {
  readonly truncations: Truncations;
  readonly hardStateFile: HardStateFile;
  readonly hardStates: HardStates;
  /** How many of the two slots are valid. */
  readonly validSlots: number;
}

/**
 * Opens `cuts` and `hardstate`. A new log creates its files in this order: `hardstate`, `cuts`, first segment. So a
 * file that is missing while a later one exists was lost, and without it the node could violate Raft's guarantees.
 */
async function openSideFiles(options: RaftLogOptions, hasSegments: boolean): Promise<SideFiles> {
  const { disk, directory, logger, identity = "" } = options;
  const found = await readTruncations(disk, directory);
  if (found === undefined && hasSegments) throw missingFile(`${directory}/${TRUNCATION_FILE_NAME}`);
  if (!(await HardStateFile.exists(disk, directory))) {
    if (found !== undefined) throw missingFile(`${directory}/hardstate`);
    await HardStateFile.create(disk, directory);
  }
  const { file, states, validSlots } = await HardStateFile.open(disk, directory);
  try {
    if (validSlots < 2) logger.warn("one hard state slot is damaged; using the other", { code: "DISK_CORRUPT" });
    if (found === undefined && states.size > 0) throw missingFile(`${directory}/${TRUNCATION_FILE_NAME}`);
    if (found !== undefined && found.identity !== "" && identity !== "" && found.identity !== identity)
      throw new RingtideError(
        "DATA_DIR_FOREIGN",
        `${directory} belongs to node '${found.identity}', not '${identity}'`,
      );
    const truncations = found ?? newTruncations(identity);
    if (found === undefined) await writeTruncations(disk, directory, truncations);
    return { truncations, hardStateFile: file, hardStates: states, validSlots };
  } catch (error) {
    await file.close();
    throw error;
  }
}

function newTruncations(identity: string): Truncations {
  return {
    identity,
    firstSegment: 1,
    firstBase: 0,
    lastSegment: 0,
    durable: 0,
    hardStatesFrom: 0,
    groups: new Map(),
    namesAllGroups: true,
  };
}

function missingFile(path: string): RingtideError {
  return damage(path, 0, "the file is missing; without it the log cannot be trusted");
}

export interface Recovered {
  readonly identity: string;
  readonly segments: SegmentList;
  readonly groups: Map<GroupNumber, GroupLog>;
  readonly truncationFile: TruncationFile;
  readonly hardStateFile: HardStateFile;
  /** The groups whose hard state must be rewritten, because it may be missing from the log or from `hardstate`. */
  readonly groupsToRestate: readonly GroupNumber[];
  /** Set if damage may have destroyed hard state records. The rewritten records all follow this position. */
  readonly restatedFrom: number | undefined;
  /** True if `cuts` already names the last segment and every group. */
  readonly isRegistered: boolean;
  /** The lost ranges of the log. Groups that needed them have caught up, or will. */
  readonly gaps: readonly Gap[];
}

/** Reads the log of a directory, or creates a new one. For the errors see RaftLog.open. */
export async function recover(options: RaftLogOptions): Promise<Recovered> {
  const { disk, directory, mustExist = false } = options;
  if (mustExist && (await disk.stat(`${directory}/cuts`)) === undefined) throw missingFile(`${directory}/cuts`);
  await makeDirectory(disk, directory);
  const sequences = (await disk.list(directory)).map(segmentSequence).filter((sequence) => sequence !== undefined);
  const side = await openSideFiles(options, sequences.length > 0);
  try {
    const kept = await unlinkUnneeded(options, side.truncations, sequences);
    checkAnyLeft(directory, side, kept);
    return await recoverSegments(options, side, kept);
  } catch (error) {
    await side.hardStateFile.close();
    throw error;
  }
}

/** Unlinks segments that a truncation had declared unneeded before a crash. */
async function unlinkUnneeded(
  { disk, directory }: RaftLogOptions,
  { firstSegment }: Truncations,
  sequences: readonly number[],
) {
  const unneeded = sequences.filter((sequence) => sequence < firstSegment);
  for (const sequence of unneeded) await disk.unlink(`${directory}/${segmentName(sequence)}`);
  if (unneeded.length > 0) await disk.syncDir(directory);
  return sequences.filter((sequence) => sequence >= firstSegment).sort((a, b) => a - b);
}

/** The log survives the loss of some segments, but not of all of them. */
function checkAnyLeft(directory: string, { truncations, hardStates }: SideFiles, kept: readonly number[]): void {
  const { firstSegment, lastSegment } = truncations;
  if (kept.length === 0 && (hardStates.size > 0 || firstSegment > 1 || lastSegment > 0))
    throw missingFile(`${directory}/${segmentName(firstSegment)}`);
}

async function recoverSegments(options: RaftLogOptions, side: SideFiles, kept: readonly number[]): Promise<Recovered> {
  const { disk, directory } = options;
  const { truncations, hardStates, hardStateFile, validSlots } = side;
  const replay = new Replay(truncations, hardStates.keys());
  const walked = await replaySegments(options, side, replay, kept);
  try {
    const affected = replay.finish(walked.end);
    warnOfDamage(options, walked, affected);
    const isMissing = affected.length > 0 && walked.gaps.length === 0;
    const needsRestating = isMissing || walked.gaps.some(({ to }) => to > truncations.hardStatesFrom);
    if (needsRestating && validSlots < 2) throw votesLost(directory, walked);
    const tail = walked.segments.at(-1);
    if (tail !== undefined) await secureTail(disk, directory, tail, replay.durableUpTo);
    const segments = segmentsOf(directory, truncations, kept, walked);
    const truncationFile = new TruncationFile({
      disk,
      directory,
      truncations,
      first: segments.first,
      groups: replay.groups,
    });
    truncationFile.durable = walked.end;
    // This must precede any other change to the log, so that no restart can forget that these groups lost entries.
    if (affected.length > 0) await truncationFile.write();
    const differing = mergeHardStates(replay.groups, hardStates);
    const withHardState = [...replay.groups.values()].filter(({ hardState }) => hardState.term > 0);
    const groupsToRestate = needsRestating || validSlots < 2 ? withHardState.map(({ group }) => group) : differing;
    return {
      identity: truncations.identity,
      segments,
      groups: replay.groups,
      truncationFile,
      hardStateFile,
      groupsToRestate,
      restatedFrom: needsRestating ? walked.end : undefined,
      isRegistered: isRegistered(truncations, segments, replay),
      gaps: walked.gaps,
    };
  } catch (error) {
    for (const segment of walked.segments) await segment.drop();
    throw error;
  }
}

function isRegistered({ lastSegment, groups }: Truncations, segments: SegmentList, replay: Replay): boolean {
  return lastSegment === segments.last.sequence && [...replay.groups.keys()].every((group) => groups.has(group));
}

function votesLost(directory: string, { gaps }: Walked): RingtideError {
  const { path, offset } = gaps[0] ?? { path: directory, offset: 0 };
  return damage(
    path,
    offset,
    "a vote may be lost, because both the log and one of the two hardstate slots are damaged",
  );
}

async function replaySegments(
  { disk, directory, clock, logger }: RaftLogOptions,
  { truncations, hardStates }: SideFiles,
  replay: Replay,
  kept: readonly number[],
): Promise<Walked> {
  const startedMs = clock.monotonicMs();
  const found = await openSegmentFiles(disk, directory, truncations, kept);
  const isNew = hardStates.size === 0 && truncations.groups.size === 0;
  let walked: Walked;
  try {
    walked = await new SegmentWalk({ disk, directory, logger, truncations, replay, isNew }, found).run();
  } catch (error) {
    for (const { file } of found) await file.close().catch(() => undefined);
    throw error;
  }
  const ms = clock.monotonicMs() - startedMs;
  const bytes = walked.end - (walked.segments[0]?.base ?? 0);
  const megabytesPerSecond = Math.round(bytes / 1000 / Math.max(ms, 0.001));
  logger.info("log recovered", {
    segments: walked.segments.length,
    entries: replay.entries,
    bytes,
    ms: Math.round(ms),
    megabytesPerSecond,
  });
  return walked;
}

/** Lists the segments to continue with. A damaged file is never appended to: the log continues in a new one. */
function segmentsOf(
  directory: string,
  { firstSegment, lastSegment }: Truncations,
  kept: readonly number[],
  { segments, end, canContinueLast }: Walked,
): SegmentList {
  if (segments.length === 0) return new SegmentList([new Segment(directory, firstSegment, end)]);
  if (canContinueLast) return new SegmentList(segments);
  const highest = Math.max(lastSegment, kept.at(-1) ?? firstSegment);
  return new SegmentList([...segments, new Segment(directory, highest + 1, end)]);
}

function warnOfDamage({ logger }: RaftLogOptions, { gaps, end }: Walked, affected: readonly GroupNumber[]): void {
  const groups = affected.map(groupName);
  for (const { path: file, offset, from, to } of gaps)
    logger.warn("part of the log is damaged or missing", {
      code: "DISK_CORRUPT",
      file,
      offset,
      bytes: Math.min(to, end) - from,
      groups,
    });
  if (gaps.length === 0 && groups.length > 0)
    logger.warn("entries are missing from the log", { code: "DISK_CORRUPT", groups });
}

/** Gives each group the later of its hard states in the log and in `hardstate`. Returns the groups that differed. */
function mergeHardStates(groups: ReadonlyMap<GroupNumber, GroupLog>, inFile: HardStates): GroupNumber[] {
  const differing: GroupNumber[] = [];
  for (const log of groups.values()) {
    const inLog = log.hardState;
    const other = inFile.get(log.group) ?? NO_HARD_STATE;
    log.hardState = laterHardState(inLog, other);
    if (inLog.term !== other.term || inLog.vote !== other.vote) differing.push(log.group);
  }
  return differing;
}
