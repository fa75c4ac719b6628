import { ByteReader, ByteWriter, type UnencodedMessage } from "@ringtide/common";
import { bytesOf, type ColumnBatch, DataType } from "@ringtide/tsfile";
import { batchBytes } from "../columns.ts";
import type { SetsMessage } from "../model.ts";
import { readBatch, writeBatch } from "./batch.ts";
import { readList, writeList } from "./lists.ts";
import { MESSAGE_VERSION } from "./rows.ts";

/* The messages of ALIGN BY TAGS. The first kind names the devices of its rows, and the second only the new ones. */

export const SETS = 9;
export const NUMBERED_SETS = 12;

function encodeSets({ sets, ends, devices, deviceOfRow, batch, numbering }: SetsMessage): Uint8Array {
  const out = new ByteWriter(batchBytes(batch) + deviceOfRow.byteLength + 32 * sets.length + 256 * devices.length);
  out.u8(MESSAGE_VERSION).u8(numbering === undefined ? SETS : NUMBERED_SETS);
  if (numbering !== undefined)
    out
      .u32(numbering.known)
      .u53(numbering.tableId ?? 0)
      .bytes(encodedBatch(numbering.tags));
  writeBatch(out, batch, { narrowsIntegers: numbering !== undefined });
  writeTexts(out, sets);
  for (const end of ends) out.u32(end);
  writeTexts(out, devices);
  return out.raw(bytesOf(deviceOfRow)).view();
}

/** The tags get their own bytes, because `readBatch` allocates for all that remain. */
function encodedBatch(batch: ColumnBatch): Uint8Array {
  const out = new ByteWriter(batchBytes(batch));
  writeBatch(out, batch);
  return out.view();
}

/** Spares a coordinator on the same node the copying of all columns and paths. */
export class UnencodedSets implements UnencodedMessage {
  readonly message: SetsMessage;
  readonly length: number;
  readonly #forOtherNode: () => SetsMessage;

  /** `message` refers to the whole selection, and `forOtherNode` returns one that has only the devices of its rows. */
  constructor(message: SetsMessage, length: number, forOtherNode: () => SetsMessage) {
    this.message = message;
    this.length = length;
    this.#forOtherNode = forOtherNode;
  }

  encode(): Uint8Array {
    return encodeSets(this.#forOtherNode());
  }
}

export function readNumberedSets(input: ByteReader): SetsMessage {
  const known = input.u32();
  const tableId = input.u53() || undefined;
  const tags = readBatch(new ByteReader(input.bytes(), "tags of devices"));
  const message = readSetsMessage(input, known);
  const taggedDevices = tableId === undefined ? message.devices.length : 0;
  if (tags.rows !== taggedDevices || tags.columns.some(({ type }) => type !== DataType.TEXT))
    input.fail("tags do not match their devices");
  return { ...message, numbering: { known, tags, tableId } };
}

export function readSetsMessage(input: ByteReader, knownDevices = 0): SetsMessage {
  const { rows, times, columns } = readBatch(input);
  const sets = readTexts(input);
  const ends = sets.map(() => input.u32());
  if (times === undefined || (ends.at(-1) ?? 0) !== rows || ends.some((end, at) => end < (ends[at - 1] ?? 0)))
    input.fail("rows of tag sets lack their times or their sets");
  const devices = readTexts(input);
  const count = knownDevices + devices.length;
  const deviceOfRow = new Uint32Array(new Uint8Array(input.raw(count === 0 ? 0 : 4 * rows)).buffer);
  for (let row = 0; row < deviceOfRow.length; row++)
    if ((deviceOfRow[row] as number) >= count) input.fail("row of an unknown device");
  return { kind: "sets", sets, ends, devices, deviceOfRow, batch: { rows, times, columns } };
}

/** The texts are encoded as one, which is several times faster for thousands of short ones. */
function writeTexts(out: ByteWriter, texts: readonly string[]): void {
  writeList(out.text(texts.join("")), texts, ({ length }) => out.u32(length));
}

function readTexts(input: ByteReader): string[] {
  const joined = input.text();
  let end = 0;
  const texts = readList(input, 4, () => {
    const start = end;
    end += input.u32();
    return joined.slice(start, end);
  });
  if (end !== joined.length) input.fail("the lengths of texts do not add up");
  return texts;
}
