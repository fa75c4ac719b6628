import { ByteReader, ByteWriter, crc32c, type Disk, type GroupNumber, RingtideError } from "@ringtide/common";
import type { GroupLog } from "./group-log.ts";
import { type PositionRange, rangesWithin } from "./position-range.ts";
import type { Segment } from "./segment.ts";

export const TRUNCATION_FILE_NAME = "cuts";
const MAGIC = 0x54435752;
const VERSION = 2;
const GROUP_BYTES = { 1: 20, 2: 22 } as const;

/** One group's record in the file `cuts`. */
interface GroupTruncation {
  /** Entries below `firstIndex` were truncated. The last of them had `termBefore`. */
  readonly firstIndex: number;
  readonly termBefore: number;
  /** True if durable entries of the group were, or may have been, lost. */
  readonly damaged: boolean;
  /** The group's entries at these positions are skipped during replay. */
  readonly ignored: readonly PositionRange[];
}

/** The contents of `cuts`: where the log begins, where each group's log begins, and which ranges to ignore. */
export interface Truncations {
  /** The UUID of the node that owns the log; empty if the log was created without one. */
  readonly identity: string;
  /** Earlier segments are not needed and are unlinked. All segments from this one on should exist. */
  readonly firstSegment: number;
  /** The position of that segment's first byte; undefined when it is not known. */
  readonly firstBase: number | undefined;
  /** The last segment that is known to have been created, or 0 if none is known. */
  readonly lastSegment: number;
  /** The log was durable up to this position when the file was written. */
  readonly durable: number;
  /** The hard states of all groups were rewritten at or after this position. */
  readonly hardStatesFrom: number;
  readonly groups: ReadonlyMap<GroupNumber, GroupTruncation>;
  /** If true, a group that is not listed here has no acknowledged entries. */
  readonly namesAllGroups: boolean;
}

/** Returns undefined if the file does not exist. Throws DISK_CORRUPT if it is damaged. */
export async function readTruncations(disk: Disk, directory: string): Promise<Truncations | undefined> {
  const path = `${directory}/${TRUNCATION_FILE_NAME}`;
  if ((await disk.stat(path)) === undefined) return undefined;
  return decodeTruncations(await disk.readFile(path), path);
}

/** Decodes the file, including version 1, which had only firstSegment, identity and (group, firstIndex, termBefore). */
function decodeTruncations(bytes: Uint8Array, path: string): Truncations {
  const end = bytes.length - 4;
  if (end < 6)
    throw new RingtideError("DISK_CORRUPT", `${path} has only ${bytes.length} bytes`, { details: { file: path } });
  if (new ByteReader(bytes.subarray(end), path).u32() !== crc32c(bytes.subarray(0, end)))
    throw new RingtideError("DISK_CORRUPT", `${path}: checksum mismatch in bytes 0 to ${end}`, {
      details: { file: path, offset: 0 },
    });
  const reader = new ByteReader(bytes.subarray(0, end), path);
  const magic = reader.u32();
  const version = reader.u16();
  if (magic !== MAGIC || (version !== 1 && version !== VERSION))
    throw new RingtideError(
      "FORMAT_UNKNOWN",
      `${path}: format version ${version}; this release reads 1 and ${VERSION}`,
    );
  const firstSegment = reader.u53();
  const firstBase = version === 1 ? undefined : reader.u53();
  const known = () => (version === 1 ? 0 : reader.u53());
  const [lastSegment, durable, hardStatesFrom] = [known(), known(), known()];
  const identity = reader.text();
  const groups = new Map<GroupNumber, GroupTruncation>();
  for (let left = reader.count(GROUP_BYTES[version]); left > 0; left--) {
    const group = reader.u32();
    const start = { firstIndex: reader.u53(), termBefore: reader.u53() };
    if (version === 1) groups.set(group, { ...start, damaged: false, ignored: [] });
    else groups.set(group, { ...start, damaged: reader.u8() === 1, ignored: readRanges(reader) });
  }
  reader.end();
  return {
    identity,
    firstSegment,
    firstBase,
    lastSegment,
    durable,
    hardStatesFrom,
    groups,
    namesAllGroups: version > 1,
  };
}

function readRanges(reader: ByteReader): PositionRange[] {
  const ranges: PositionRange[] = [];
  for (let left = reader.u8(); left > 0; left--) ranges.push({ from: reader.u53(), to: reader.u53() });
  return ranges;
}

/** The file is durable on return. */
export async function writeTruncations(
  disk: Disk,
  directory: string,
  truncations: Omit<Truncations, "namesAllGroups">,
): Promise<void> {
  const out = new ByteWriter();
  out
    .u32(MAGIC)
    .u16(VERSION)
    .u53(truncations.firstSegment)
    .u53(truncations.firstBase ?? 0);
  out.u53(truncations.lastSegment).u53(truncations.durable).u53(truncations.hardStatesFrom);
  out.text(truncations.identity).u32(truncations.groups.size);
  for (const [group, { firstIndex, termBefore, damaged, ignored }] of truncations.groups) {
    out
      .u32(group)
      .u53(firstIndex)
      .u53(termBefore)
      .u8(damaged ? 1 : 0)
      .u8(ignored.length);
    for (const { from, to } of ignored) out.u53(from).u53(to);
  }
  await disk.replaceFile(`${directory}/${TRUNCATION_FILE_NAME}`, out.u32(crc32c(out.view())).finish());
}

export interface TruncationFileOptions {
  readonly disk: Disk;
  readonly directory: string;
  /** The contents that were read at startup. */
  readonly truncations: Truncations;
  /** The first segment that exists. */
  readonly first: Segment;
  readonly groups: ReadonlyMap<GroupNumber, GroupLog>;
}

/**
 * Writes the file `cuts`. Each write replaces the entire file with the current in-memory state. Only one write runs at
 * a time.
 */
export class TruncationFile {
  readonly #options: TruncationFileOptions;
  /** The contents of the next write. Callers update them before calling `write`. */
  #firstSegment: number;
  #firstBase: number;
  lastSegment: number;
  durable: number;
  hardStatesFrom: number;
  #last: Promise<void> = Promise.resolve();

  constructor(options: TruncationFileOptions) {
    this.#options = options;
    const { firstSegment, firstBase, lastSegment, durable, hardStatesFrom } = options.truncations;
    this.#firstSegment = firstSegment;
    this.#firstBase = firstBase ?? (options.first.sequence === firstSegment ? options.first.base : 0);
    this.lastSegment = lastSegment;
    this.durable = durable;
    this.hardStatesFrom = hardStatesFrom;
  }

  /** Makes this segment the first of the log. */
  beginWith({ sequence, base }: Segment): void {
    this.#firstSegment = sequence;
    this.#firstBase = base;
  }

  /** Writes the file durably. An error leaves the old file in place, and the next call writes everything again. */
  write(): Promise<void> {
    const written = this.#last.then(() => this.#write());
    this.#last = written.catch(() => undefined);
    return written;
  }

  #write(): Promise<void> {
    const { disk, directory, truncations } = this.#options;
    const { lastSegment, durable, hardStatesFrom } = this;
    const groups = this.#groupTruncations();
    return writeTruncations(disk, directory, {
      identity: truncations.identity,
      firstSegment: this.#firstSegment,
      firstBase: this.#firstBase,
      lastSegment,
      durable,
      hardStatesFrom,
      groups,
    });
  }

  /** Ranges must not extend past the durable end: after a crash, other records could be written at those positions. */
  #groupTruncations(): ReadonlyMap<GroupNumber, GroupTruncation> {
    return new Map(
      [...this.#options.groups.values()].map((log) => {
        const ignored = rangesWithin(log.ignored, this.#firstBase, this.durable);
        return [log.group, { ...log.logStart, damaged: log.damaged, ignored }];
      }),
    );
  }
}
