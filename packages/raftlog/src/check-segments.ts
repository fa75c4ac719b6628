import { type Compute, type ComputeTask, hasCode, type RingtideError, type TaskPorts } from "@ringtide/common";
import type { SegmentList } from "./segment.ts";
import { damage, type Gap, scanRecords } from "./segment-walk.ts";

/** A byte range of a segment file that starts at a record boundary. */
interface RecordRange {
  readonly path: string;
  readonly from: number;
  readonly to: number;
}

interface CheckedRecords {
  readonly offset: number;
  /** False if the record at `offset` is damaged or incomplete. */
  readonly isSound: boolean;
}

/** A worker thread reads this much per task, so that other tasks can run in between. */
const STEP_BYTES = 32 * 1024 * 1024;

export const CHECK_RECORDS: ComputeTask<RecordRange, CheckedRecords> = {
  module: import.meta.url,
  name: "checkRecords",
};

/** Verifies record checksums, up to `to` or for STEP_BYTES, whichever comes first. */
export async function checkRecords(
  { path, from, to }: RecordRange,
  { disk }: Pick<TaskPorts, "disk">,
): Promise<CheckedRecords> {
  const file = await disk.open(path, "read");
  try {
    let isStep = false;
    const isWithinStep = (_view: DataView, _at: number, place: number) => {
      isStep = place - from >= STEP_BYTES;
      return !isStep;
    };
    const offset = await scanRecords(file, from, to, isWithinStep);
    return { offset, isSound: isStep || offset === to };
  } finally {
    await file.close();
  }
}

export interface SegmentCheck {
  readonly compute: Compute;
  readonly signal: AbortSignal;
  /** Called after each step. The caller can delay it to limit the rate. */
  readonly passed: (bytes: number) => Promise<void>;
}

/** Rereads all segments up to `durable`, skipping the known `gaps`. Returns the first new damage. */
export async function findDamage(
  segments: SegmentList,
  gaps: readonly Gap[],
  durable: () => number,
  { compute, signal, passed }: SegmentCheck,
): Promise<RingtideError | undefined> {
  for (const segment of [...segments]) {
    const { path, base } = segment;
    const to = Math.min(segment.end, durable()) - base;
    for (let from = 0; from < to; ) {
      signal.throwIfAborted();
      const gap = gaps.find((one) => one.from <= base + from && base + from < one.to);
      if (gap !== undefined) {
        from = gap.to - base;
        continue;
      }
      const checked = await compute.run(CHECK_RECORDS, { path, from, to }, { signal }).catch((error: unknown) => {
        // The segment was unlinked by a truncation in the meantime.
        if (hasCode(error, "DISK_NOT_FOUND") && segments.first.base > base) return undefined;
        throw error;
      });
      if (checked === undefined) break;
      await passed(checked.offset - from);
      const isKnown = gaps.some((one) => one.from === base + checked.offset);
      if (!checked.isSound && !isKnown) return damage(path, checked.offset, "a record is damaged");
      from = checked.offset;
    }
  }
  return undefined;
}
