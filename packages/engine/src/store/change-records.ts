/* The records with which a group answers for its changes. Only groups of cluster version 7 have them. */

import { ByteReader, ByteWriter } from "@ringtide/common";

const VERSION = 1;

/** What a group knows about its own log. */
export interface HistoryRecord {
  /** See `LogPosition`. It is 0 until a leader names the history, also after a fork. */
  readonly name: number;
  /** The earlier histories, oldest first, each with the last entry that has survived its fork. */
  readonly forks: readonly { readonly name: number; readonly index: number }[];
  /** The newest deletion that is no longer retained, or whose kind is unknown. 0 if there is none. */
  readonly lostDeletion: number;
  /** The newest entry that has replaced a damaged file, or 0. */
  readonly lostFile: number;
}

export const NO_HISTORY: HistoryRecord = { name: 0, forks: [], lostDeletion: 0, lostFile: 0 };

export function encodeHistory({ name, forks, lostDeletion, lostFile }: HistoryRecord): Uint8Array {
  const writer = new ByteWriter(64).u8(VERSION).u53(name).u53(lostDeletion).u53(lostFile).u32(forks.length);
  for (const fork of forks) writer.u53(fork.name).u53(fork.index);
  return writer.finish();
}

export function decodeHistory(bytes: Uint8Array): HistoryRecord {
  const reader = open(bytes, "history of a group");
  const name = reader.u53();
  const lostDeletion = reader.u53();
  const lostFile = reader.u53();
  const forks = Array.from({ length: reader.count(16) }, () => ({ name: reader.u53(), index: reader.u53() }));
  reader.end();
  return { name, forks, lostDeletion, lostFile };
}

/** Rows before `time` may have been removed. Many devices share one object. */
export interface Edge {
  readonly time: bigint;
  /** No removed row was written after this log index. */
  readonly version: number;
  /** The same for the rows that have expired. */
  readonly expiredVersion: number;
  /** Undefined if it applies to all series. */
  readonly measurements: readonly string[] | undefined;
}

const SUBJECTS = ["device", "removedDevice", "database"] as const;

/** The horizons of a device, or those that removed devices have left to their database. */
export interface HorizonRecord {
  /** The id that the device had at its last removal. A database has that of one of its removed devices. */
  readonly id: number;
  readonly subject: (typeof SUBJECTS)[number];
  readonly path: string;
  /** At most one for all series, and one for some. */
  readonly edges: readonly Edge[];
  /** The newest version of the rows that were removed from earlier devices with this path, or 0. */
  readonly earlierVersion: number;
  /** True if a stored tag has hidden one in the path at any of the removals. */
  readonly hidesPathTags: boolean;
}

/** The numbers of a record's key. */
export type HorizonKey = readonly [id: number, isDatabase: 0 | 1];

export function horizonKeyOf({ id, subject }: HorizonRecord): HorizonKey {
  return [id, subject === "database" ? 1 : 0];
}

/** The changes since the last FLUSH, to be written to the store. */
export interface HistoryChanges {
  /** Undefined if it has not changed. */
  readonly history: HistoryRecord | undefined;
  /** Ordered by key. The record is undefined if it was removed. */
  readonly horizons: readonly (readonly [HorizonKey, HorizonRecord | undefined])[];
}

export function encodeHorizon({ subject, path, edges, earlierVersion, hidesPathTags }: HorizonRecord): Uint8Array {
  const writer = new ByteWriter(64 + path.length).u8(VERSION).u8(SUBJECTS.indexOf(subject));
  writer.text(path).u53(earlierVersion).u8(Number(hidesPathTags)).u8(edges.length);
  for (const { time, version, expiredVersion, measurements = [] } of edges) {
    writer.i64(time).u53(version).u53(expiredVersion).u32(measurements.length);
    for (const name of measurements) writer.text(name);
  }
  return writer.finish();
}

export function decodeHorizon(id: number, bytes: Uint8Array): HorizonRecord {
  const reader = open(bytes, `horizon of device ${id}`);
  const subject = SUBJECTS[reader.u8()] ?? reader.fail("unknown subject");
  const path = reader.text();
  const earlierVersion = reader.u53();
  const hidesPathTags = reader.u8() === 1;
  const edges = Array.from({ length: reader.u8() }, () => readEdge(reader));
  reader.end();
  return { id, subject, path, edges, earlierVersion, hidesPathTags };
}

function readEdge(reader: ByteReader): Edge {
  const time = reader.i64();
  const version = reader.u53();
  const expiredVersion = reader.u53();
  const measurements = Array.from({ length: reader.count(4) }, () => reader.text());
  return { time, version, expiredVersion, measurements: measurements.length === 0 ? undefined : measurements };
}

function open(bytes: Uint8Array, what: string): ByteReader {
  const reader = new ByteReader(bytes, what);
  const version = reader.u8();
  if (version !== VERSION) reader.fail(`unknown version ${version}`);
  return reader;
}
