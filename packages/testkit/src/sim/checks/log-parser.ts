import type { GroupNumber } from "@ringtide/common";
import { crc32c } from "@ringtide/common";
import { decodeConfiguration, EntryKind, type HardState } from "@ringtide/raft";
import type { LoggedEntry } from "./log-image.ts";

/** Layout of a log record. packages/raftlog/src/record.ts describes it. */
const HEADER_BYTES = 48;
const CRC_BYTES = 4;
const MAGIC = 0x5752;
const HARD_STATE = 128;
const MARK = 129;
const FIRST_OWN_KIND = 128;

/**
 * Layout of a slot in the hard state file: the offset of the states, the offset of their count, and the size of a
 * state. packages/raftlog/src/hard-state-file.ts describes it.
 */
const SLOT_HEADER_BYTES = 20;
const SLOT_COUNT_AT = 16;
const SLOT_STATE_BYTES = 20;

/** Receives the content of a log. */
export interface LogReader {
  entry(group: GroupNumber, entry: LoggedEntry): void;
  hardState(path: string, group: GroupNumber, state: HardState, position: number): void;
  mark(path: string, position: number): void;
}

function u53(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) * 4294967296 + view.getUint32(at, true);
}

/** Length of the undamaged record at `at`. 0 when there is none. */
function soundRecord(bytes: Uint8Array, view: DataView, at: number): number {
  if (view.getUint16(at + 4, true) !== MAGIC) return 0;
  const length = HEADER_BYTES + view.getUint32(at + 8, true);
  if (at + length > bytes.length) return 0;
  return crc32c(bytes.subarray(at + CRC_BYTES, at + length)) === view.getUint32(at, true) ? length : 0;
}

/** Passes every intact record in `bytes` to `reader` and skips damage. `position` is the file offset of `bytes`. */
export function readRecords(bytes: Uint8Array, path: string, position: number, reader: LogReader): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0; at + HEADER_BYTES <= bytes.length; ) {
    const length = soundRecord(bytes, view, at);
    if (length > 0) readRecord(bytes.subarray(at, at + length), path, position + at, reader);
    at += Math.max(length, 1);
  }
}

function readRecord(record: Uint8Array, path: string, position: number, reader: LogReader): void {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  const kind = view.getUint8(7);
  const group = view.getUint32(12, true);
  const term = u53(view, 16);
  const index = u53(view, 24);
  if (kind < FIRST_OWN_KIND) {
    const isChange = kind === EntryKind.CONFIG_CHANGE;
    const configuration = isChange ? decodeConfiguration(record.subarray(HEADER_BYTES)) : undefined;
    const crc = view.getUint32(0, true);
    reader.entry(group, { index, term, crc, configuration, path, position, length: record.length });
  } else if (kind === HARD_STATE) reader.hardState(path, group, { term, vote: index }, position);
  else if (kind === MARK) reader.mark(path, position);
}

/** Passes the states in a slot of the hard state file to `reader`. `position` is the file offset of the slot. */
export function readSlot(slot: Uint8Array, path: string, position: number, reader: LogReader): void {
  const view = new DataView(slot.buffer, slot.byteOffset, slot.byteLength);
  const end = SLOT_HEADER_BYTES + view.getUint32(SLOT_COUNT_AT, true) * SLOT_STATE_BYTES;
  for (let at = SLOT_HEADER_BYTES; at < end; at += SLOT_STATE_BYTES)
    reader.hardState(
      path,
      view.getUint32(at, true),
      { term: u53(view, at + 4), vote: u53(view, at + 12) },
      position + at,
    );
}
