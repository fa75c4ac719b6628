import { RingtideError } from "@ringtide/common";
import { blockBatch, columnAt, columnCountOf, typeAt } from "./block/block-batch.ts";
import { hasBytes, isBytesType } from "./types.ts";

/** An encoded block with the names of its device and of the measurement of each column. */
interface NamedBlock {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly block: Uint8Array;
}

/** A text in a write: its series and its length. */
export interface LargeText {
  readonly series: string;
  readonly sizeBytes: number;
}

/** A block may hold a text three times: among the values, and in the statistics as the first and as the last value. */
const COPIES = 3;

/** The longest text in these blocks; undefined when there is none. */
export function longestText(blocks: readonly NamedBlock[]): LargeText | undefined {
  let longest: LargeText | undefined;
  for (const { device, measurements, block } of blocks) {
    const batch = blockBatch(block);
    for (let i = 0; i < columnCountOf(batch); i++) {
      if (!isBytesType(typeAt(batch, i))) continue;
      const column = columnAt(batch, i);
      if (!hasBytes(column)) continue;
      const { offsets } = column.values;
      for (let row = 1; row < offsets.length; row++) {
        const sizeBytes = (offsets[row] as number) - (offsets[row - 1] as number);
        if (sizeBytes > (longest?.sizeBytes ?? 0)) longest = { series: `${device}.${measurements[i]}`, sizeBytes };
      }
    }
  }
  return longest;
}

/**
 * Returns the TABLET_TOO_LARGE error for a write of `sizeBytes`. It suggests fewer rows, unless one text is too long.
 */
export function writeTooLarge(sizeBytes: number, limitBytes: number, text: LargeText | undefined): RingtideError {
  const longestBytes = Math.floor(limitBytes / COPIES);
  const message =
    text !== undefined && text.sizeBytes > longestBytes
      ? `${text.series}: a text of ${text.sizeBytes} bytes is too long; the limit is ${longestBytes} (a third of raft_log_buffer_size)`
      : `a write of ${sizeBytes} bytes exceeds raft_log_buffer_size (${limitBytes}): send fewer rows per write`;
  return new RingtideError("TABLET_TOO_LARGE", message);
}
