import { ByteReader, ByteWriter, crc32c, type Disk, type GroupNumber, RingtideError } from "@ringtide/common";
import type { GroupLog } from "./group-log.ts";
import { type PositionRange, rangesWithin } from "./position-range.ts";
import type { Segment } from "./segment.ts";

export const TRUNCATION_FILE_NAME = "cuts";
const MAGIC = 0x54435752;
const VERSION = 2;
const GROUP_BYTES = { 1: 20, 2: 22 } as const;

/** What the file `cuts` says of one group. */
interface GroupTruncation {
  /** Entries below `firstIndex` were cut. The last of them had `termBefore`. */
  readonly firstIndex: number;
  readonly termBefore: number;
  /** Durable entries of the group were lost. */
  readonly damaged: boolean;
  /** Entries of the group at these positions do not count. */
  readonly ignored: readonly PositionRange[];
}

/** Where the log begins, where each group's part of it begins, and which parts do not count. */
export interface Truncations {
  /** The UUID of the node that the log belongs to; empty when the log was made without one. */
  readonly identity: string;
  /** Earlier segments are not needed and are unlinked. All segments from this one on should exist. */
  readonly firstSegment: number;
  /** The position of that segment's first byte; undefined when it is not known. */
  readonly firstBase: number | undefined;
  /** The last segment that is known to have been made; 0: none is known. */
  readonly lastSegment: number;
  /** The log was durable up to this position when the file was written. */
  readonly durable: number;
  /** The hard states of all groups were written again at or after this position. */
  readonly hardStatesFrom: number;
  readonly groups: ReadonlyMap<GroupNumber, GroupTruncation>;
  /** True: no entry of a group that is missing here was ever acknowledged. */
  readonly namesAllGroups: boolean;
}

/** Undefined when the file does not exist. DISK_CORRUPT when it is damaged. */
export async function readTruncations(disk: Disk, directory: string): Promise<Truncations | undefined> {
  const path = `${directory}/${TRUNCATION_FILE_NAME}`;
  if ((await disk.stat(path)) === undefined) return undefined;
  return decodeTruncations(await disk.readFile(path), path);
}

/** Also reads version 1, which had only firstSegment, identity and (group, firstIndex, termBefore). */
function decodeTruncations(bytes: Uint8Array, path: string): Truncations {
  const end = bytes.length - 4;
  if (end < 6)
    throw new RingtideError("DISK_CORRUPT", `${path} has only ${bytes.length} bytes`, { details: { file: path } });
  if (new ByteReader(bytes.subarray(end), path).u32() !== crc32c(bytes.subarray(0, end)))
    throw new RingtideError("DISK_CORRUPT", `${path}: the checksum over bytes 0 to ${end} fails`, {
      details: { file: path, offset: 0 },
    });
  const reader = new ByteReader(bytes.subarray(0, end), path);
  const magic = reader.u32();
  const version = reader.u16();
  if (magic !== MAGIC || (version !== 1 && version !== VERSION))
    throw new RingtideError("FORMAT_UNKNOWN", `${path}: format version ${version}; this one reads 1 and ${VERSION}`);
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
  /** The contents that were read at the start. */
  readonly truncations: Truncations;
  /** The first segment that exists. */
  readonly first: Segment;
  readonly groups: ReadonlyMap<GroupNumber, GroupLog>;
}

/**
 * The file `cuts`. Each write replaces the whole file with what memory has at that moment. Only one write runs at a
 * time.
 */
export class TruncationFile {
  readonly #options: TruncationFileOptions;
  /** The contents of the next write. A caller changes them before it calls `write`. */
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

  /** The log begins with this segment. */
  beginWith({ sequence, base }: Segment): void {
    this.#firstSegment = sequence;
    this.#firstBase = base;
  }

  /**
   * The file is durable on return. After an error the old file is still there, and the next call writes everything
   * again.
   */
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

  /** No range may reach beyond what is durable: after a crash, other records could be written at those positions. */
  #groupTruncations(): ReadonlyMap<GroupNumber, GroupTruncation> {
    return new Map(
      [...this.#options.groups.values()].map((log) => {
        const ignored = rangesWithin(log.ignored, this.#firstBase, this.durable);
        return [log.group, { ...log.logStart, damaged: log.damaged, ignored }];
      }),
    );
  }
}
