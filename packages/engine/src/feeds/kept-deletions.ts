import { ByteReader, ByteWriter } from "@ringtide/common";
import type { VisibleRows } from "./visible-rows.ts";

/** The series of one device that a deletion matched. */
interface HitDevice {
  readonly path: string;
  readonly measurements: readonly string[];
}

/**
 * A deletion retained for the change feeds, and for readers of the changes since a position. It lists the matched series by path, because they may be gone by the time
 * it is sent, and a pattern would match different series at the consumer.
 */
export interface KeptDeletion {
  readonly index: number;
  /** True when the series themselves were deleted. */
  readonly dropsSeries: boolean;
  /** Set if it is a trim; see `Removal`. */
  readonly isTrim?: true;
  readonly from: bigint;
  readonly to: bigint;
  readonly devices: readonly HitDevice[];
  /**
   * `limited`: the deletion as issued; `visible` records of the same entry list the rows that it removed. `unlimited`:
   * there are no such records, because the release of the leader did not record them for this kind of feed.
   */
  readonly role: (typeof ROLES)[number];
}

/** A role's position in this list, plus one, is the record's version. */
const ROLES = ["unlimited", "limited", "visible"] as const;
/** Replaces the measurement count if the measurements equal the previous device's, which is common in a fleet. */
const SAME = 0xffffffff;
const DROPS_SERIES = 1;
const IS_TRIM = 2;

interface Device {
  readonly path: string;
  readonly seriesCount: number;
  idAt(position: number): number;
  nameAt(position: number): string;
}

type Matched = readonly { readonly device: Device; readonly ids: Pick<ReadonlySet<number>, "has"> }[];
type Ordered = Pick<KeptDeletion, "from" | "to" | "dropsSeries" | "isTrim">;

/** Returns the encoded records for a deletion that matches these series now. */
export function keptRecords(matched: Matched, what: Ordered, visible: VisibleRows | undefined): readonly Uint8Array[] {
  const devices = matched.map(({ device, ids }) => {
    const measurements: string[] = [];
    for (let at = 0; at < device.seriesCount; at++) if (ids.has(device.idAt(at))) measurements.push(device.nameAt(at));
    return { path: device.path, measurements };
  });
  if (visible === undefined) return [encodeKeptDeletion({ ...what, devices, role: "unlimited" })];
  return [...visibleParts(matched, what, visible), { ...what, devices, role: "limited" as const }].map(
    encodeKeptDeletion,
  );
}

type Span = Pick<KeptDeletion, "from" | "to">;

interface Part extends Span {
  readonly devices: { readonly path: string; readonly measurements: string[] }[];
}

/** One record for each distinct time span. */
function visibleParts(matched: Matched, what: Ordered, { bySeries, byDevice }: VisibleRows) {
  const parts = new Map<string, Part>();
  /** Series with equal spans share their objects, so the key of a span is built once. Null: nothing of it is deleted. */
  const bySpan = new Map<Span, Part | null>();
  const partOf = (span: Span): Part | null => {
    let { from, to } = span;
    if (from < what.from) from = what.from;
    if (to > what.to) to = what.to;
    const key = `${from} ${to}`;
    const part = from > to ? null : (parts.get(key) ?? { from, to, devices: [] });
    if (part !== null) parts.set(key, part);
    bySpan.set(span, part);
    return part;
  };
  const add = (span: Span, path: string, measurement: string): void => {
    const known = bySpan.get(span);
    const part = known === undefined ? partOf(span) : known;
    if (part === null) return;
    const last = part.devices.at(-1);
    if (last?.path !== path) part.devices.push({ path, measurements: [measurement] });
    else if (last.measurements.at(-1) !== measurement) last.measurements.push(measurement);
  };
  for (const { device, ids } of matched) {
    const { path, seriesCount } = device;
    const written = byDevice.get(path);
    for (let position = 0; position < seriesCount; position++) {
      const id = device.idAt(position);
      const measurement = device.nameAt(position);
      if (!ids.has(id)) continue;
      for (const span of bySeries.get(id) ?? []) add(span, path, measurement);
      if (written !== undefined) add(written, path, measurement);
    }
  }
  return Array.from(parts.values(), (part) => ({ ...part, dropsSeries: false, role: "visible" as const }));
}

/** The log index is in the key of the record. */
export function encodeKeptDeletion(deletion: Omit<KeptDeletion, "index">): Uint8Array {
  const { dropsSeries, isTrim, from, to, devices, role } = deletion;
  const writer = new ByteWriter(64 + devices.length * 64);
  writer
    .u8(ROLES.indexOf(role) + 1)
    .u8((dropsSeries ? DROPS_SERIES : 0) | (isTrim ? IS_TRIM : 0))
    .i64(from)
    .i64(to)
    .u32(devices.length);
  let before: readonly string[] | undefined;
  for (const { path, measurements } of devices) {
    writer.text(path);
    if (before !== undefined && areEqual(before, measurements)) {
      writer.u32(SAME);
      continue;
    }
    writer.u32(measurements.length);
    for (const name of measurements) writer.text(name);
    before = measurements;
  }
  return writer.finish();
}

/** Decodes the record of one log entry, which is the concatenation of all its deletions. */
export function decodeKeptDeletions(index: number, bytes: Uint8Array): readonly KeptDeletion[] {
  const reader = new ByteReader(bytes, `retained deletions of entry ${index}`);
  const all: KeptDeletion[] = [];
  while (reader.remaining > 0) all.push(readKeptDeletion(index, reader));
  return all;
}

/**
 * Decodes the deletions that keep their series: their `visible` records, which precede the deletion as issued, or else
 * their `unlimited` one.
 */
export function decodeVisibleDeletions(index: number, bytes: Uint8Array): readonly KeptDeletion[] {
  const visible: KeptDeletion[] = [];
  let isOfDrop = false;
  for (const record of decodeKeptDeletions(index, bytes).toReversed()) {
    if (record.role !== "visible") isOfDrop = record.dropsSeries;
    else if (!isOfDrop) visible.push(record);
    if (record.role === "unlimited" && !isOfDrop) visible.push(record);
  }
  return visible;
}

function readKeptDeletion(index: number, reader: ByteReader): KeptDeletion {
  const version = reader.u8();
  const role = ROLES[version - 1] ?? reader.fail(`unknown version ${version}`);
  const flags = reader.u8();
  const dropsSeries = (flags & DROPS_SERIES) !== 0;
  const [from, to] = [reader.i64(), reader.i64()];
  let measurements: readonly string[] = [];
  const devices = Array.from({ length: reader.count(8) }, (): HitDevice => {
    const path = reader.text();
    const count = reader.u32();
    if (count !== SAME) {
      if (count * 4 > reader.remaining) reader.fail(`invalid measurement count ${count}`);
      measurements = Array.from({ length: count }, () => reader.text());
    }
    return { path, measurements };
  });
  return { index, dropsSeries, from, to, devices, role, ...((flags & IS_TRIM) !== 0 && { isTrim: true }) };
}

function areEqual(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name, i) => name === b[i]);
}
