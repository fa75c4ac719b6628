import { type ByteReader, ByteWriter, type UnencodedMessage } from "@ringtide/common";
import { bytesOf } from "@ringtide/tsfile";
import { batchBytes } from "../columns.ts";
import type { SetsMessage } from "../model.ts";
import { readBatch, writeBatch } from "./batch.ts";
import { readList, writeList } from "./lists.ts";
import { MESSAGE_VERSION } from "./rows.ts";

/* The message of ALIGN BY TAGS. */

export const SETS = 9;

export function encodeSets({ sets, ends, devices, deviceOfRow, batch }: Omit<SetsMessage, "kind">): Uint8Array {
  const out = new ByteWriter(batchBytes(batch) + deviceOfRow.byteLength + 32 * sets.length + 256 * devices.length);
  writeBatch(out.u8(MESSAGE_VERSION).u8(SETS), batch);
  writeTexts(out, sets);
  for (const end of ends) out.u32(end);
  writeTexts(out, devices);
  return out.raw(bytesOf(deviceOfRow)).view();
}

/** Spares a coordinator on the same node the copying of all columns and paths. */
export class UnencodedSets implements UnencodedMessage {
  readonly message: SetsMessage;
  readonly length: number;

  constructor(message: SetsMessage, length: number) {
    this.message = message;
    this.length = length;
  }

  encode(): Uint8Array {
    return encodeSets(this.message);
  }
}

export function readSetsMessage(input: ByteReader): SetsMessage {
  const { rows, times, columns } = readBatch(input);
  const sets = readTexts(input);
  const ends = sets.map(() => input.u32());
  if (times === undefined || ends.at(-1) !== rows || ends.some((end, at) => end < (ends[at - 1] ?? 0)))
    input.fail("rows of tag sets lack their times or their sets");
  const devices = readTexts(input);
  const deviceOfRow = new Uint32Array(new Uint8Array(input.raw(devices.length === 0 ? 0 : 4 * rows)).buffer);
  for (let row = 0; row < deviceOfRow.length; row++)
    if ((deviceOfRow[row] as number) >= devices.length) input.fail("row of an unknown device");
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
