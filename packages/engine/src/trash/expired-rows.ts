import {
  type Clock,
  type Disk,
  type Precision,
  readSealedJson,
  sealedJson,
  type Ttl,
  ticksOf,
  ttlFinder,
} from "@ringtide/common";
import { type EncoderVersion, MAX_TIME } from "@ringtide/tsfile";
import type { AppliedMark, DeletionItem, ImportItem, Series, TrashFile } from "../api.ts";
import { STATE_FILE } from "../snapshot/manifest.ts";
import { BlockSieve } from "./block-sieve.ts";
import { readTrash } from "./read-trash.ts";

/*
 * A deletion also removes the expired rows that wait for an archive. The archive's change range therefore has hard links
 * to the trash of such deletions, and a file that lists them.
 */

const LIST_FILE = "trash.json";

/** A deletion, with the time and the TTLs that say which of its rows had expired. */
interface ExpiryMark extends AppliedMark {
  readonly atMs: number;
  readonly ttls: readonly Ttl[];
}

/** The part of a trash folder that an archive needs. */
export interface ArchivedTrash {
  readonly directory: string;
  readonly files: readonly TrashFile[];
  readonly marks: readonly ExpiryMark[];
}

function suffixOf(position: number): string {
  return `.trash${position}`;
}

/** Adds folders, newest first, to the directory of a change range on the same disk. */
export async function linkTrash(disk: Disk, folders: readonly ArchivedTrash[], range: string): Promise<void> {
  if (folders.length === 0) return;
  for (const [position, { directory, files }] of folders.entries())
    for (const name of [STATE_FILE, ...files.map((file) => file.name)])
      await disk.link(`${directory}/${name}`, `${range}/${name}${suffixOf(position)}`);
  await disk.replaceFile(`${range}/${LIST_FILE}`, sealedJson({ folders }));
}

/** A span of visible rows that the log entry at `index` has deleted. */
type VisibleDeletion = DeletionItem & { readonly index: number };

interface ExpiredRowsRead {
  readonly disk: Disk;
  readonly clock: Clock;
  /** The directory of the change range. */
  readonly directory: string;
  readonly precision: Precision;
  readonly encoderVersion: EncoderVersion;
  readonly takes: (device: string) => boolean;
  /** Those of the change range. A table applies them only to the rows that it had before. */
  readonly deletions: AsyncIterable<VisibleDeletion>;
}

async function deletionsByDevice({ deletions, takes }: ExpiredRowsRead): Promise<Map<string, VisibleDeletion[]>> {
  const taken: VisibleDeletion[] = [];
  for await (const deletion of deletions) if (!deletion.dropsSeries && takes(deletion.device)) taken.push(deletion);
  return Map.groupBy(taken, ({ device }) => device);
}

/** Yields the rows that had expired when they were deleted. Of two values for one point, the newer comes first. */
export async function* readExpiredRows(read: ExpiredRowsRead): AsyncGenerator<ImportItem> {
  const listed = await readSealedJson(read.disk, `${read.directory}/${LIST_FILE}`);
  const folders = (listed?.["folders"] ?? []) as readonly ArchivedTrash[];
  if (folders.length === 0) return;
  const deletions = await deletionsByDevice(read);
  for (const [position, { files, marks }] of folders.entries()) {
    const expiries = new Map(marks.map(({ index, atMs, ttls }) => [index, { atMs, ttlMsOf: ttlFinder(ttls) }]));
    const parts = readTrash({ ...read, files, marks, skippedDevices: 0, suffix: suffixOf(position) });
    for await (const { index, device, series, block } of parts) {
      const expiry = expiries.get(index);
      const ttlMs = expiry?.ttlMsOf(device);
      if (block === undefined || expiry === undefined || ttlMs === undefined) continue;
      const visible = { from: ticksOf(expiry.atMs - ttlMs, read.precision), to: MAX_TIME };
      const sieve = new BlockSieve(block);
      const later = deletions.get(device)?.filter((deletion) => deletion.index > index) ?? [];
      for (const [column, { measurement }] of series.entries()) {
        sieve.remove(column, visible);
        for (const deletion of later) if (deletion.measurements.includes(measurement)) sieve.remove(column, deletion);
      }
      const kept = sieve.columns.map((column) => series[column] as Series);
      if (kept.length === 0) continue;
      const measurements = kept.map(({ measurement }) => measurement);
      const meanings = kept.some(({ meaning }) => meaning !== undefined)
        ? kept.map(({ meaning }) => meaning)
        : undefined;
      yield { kind: "rows", place: { major: 0, minor: 0 }, device, measurements, meanings, block: sieve.finish() };
    }
  }
}
